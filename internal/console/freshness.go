// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import "time"

// freshRounds is the number of rounds for which a reading counts as the present state.
const freshRounds = 3

// freshnessNotice returns a warning if the part of the snapshot that a page shows is old or incomplete, and otherwise "".
func (c *call) freshnessNotice(page string) string {
	s := c.snap
	switch page {
	case "servers", "brokers", "broker", "backups":
		return c.ageNotice(s.At)
	case "overview", "search", "topics", "topic", "groups", "group", "deadletters", "deadletter":
		if notice := c.ageNotice(s.GroupsAt); notice != "" {
			return notice
		}
		// An outage and absent brokers have their own warnings.
		if s.Incomplete && s.Outage == nil && len(s.masters()) > 0 && len(s.absent(c.admin.Silent)) == 0 {
			return c.say("The last reading of the consumer groups was incomplete. Lag, dead letters and faults may be missing.")
		}
	}
	return ""
}

// ageNotice returns a warning with the age of a reading, or "" if the reading is fresh.
func (c *call) ageNotice(read time.Time) string {
	if read.IsZero() || time.Since(read) <= freshRounds*max(c.cfg.Interval, defaultInterval) {
		return ""
	}
	return c.say("Some data is %s old. The state of the cluster may have changed since then.", c.since(read))
}
