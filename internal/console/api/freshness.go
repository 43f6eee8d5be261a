// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"time"

	"github.com/goddard-mq/goddard/internal/console/watch"
)

// freshRounds is the number of rounds for which a reading counts as the present state.
const freshRounds = 3

// FreshnessNotice returns a warning if the part of the snapshot that a page shows is old or incomplete, and otherwise "".
func (c *Call) FreshnessNotice(page string) string {
	s := c.Snap
	switch page {
	case "servers", "brokers", "broker", "backups":
		return c.ageNotice(s.At)
	case "overview", "search", "topics", "topic", "groups", "group", "deadletters", "deadletter":
		if notice := c.ageNotice(s.GroupsAt); notice != "" {
			return notice
		}
		// An outage and absent brokers have their own warnings.
		if s.Incomplete && s.Outage == nil && len(s.Masters()) > 0 && len(s.Absent(c.Admin.Silent)) == 0 {
			return c.Say("The last reading of the consumer groups was incomplete. Lag, dead letters and faults may be missing.")
		}
	}
	return ""
}

// ageNotice returns a warning with the age of a reading, or "" if the reading is fresh.
func (c *Call) ageNotice(read time.Time) string {
	if read.IsZero() || time.Since(read) <= freshRounds*max(c.Interval, watch.DefaultInterval) {
		return ""
	}
	return c.Say("Some data is %s old. The state of the cluster may have changed since then.", c.Since(read))
}
