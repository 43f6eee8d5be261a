// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// attrLocalTime is the time in hours for which the messages of a tiered topic stay in the log at least; -1: the topic is not tiered.
// The attribute reserve.time is then the time for which they stay in the tiered store. Goddard's own.
const attrLocalTime = "tiered.local.time"

// retentionTimes has the retention times of topics by name, after a number of changes of the table. It is immutable.
type retentionTimes struct {
	changes          uint64
	reserved, tiered map[string]time.Duration
	compacted        []string
}

// Reserved returns the topics that have their own retention time.
func (t *Table) Reserved() map[string]time.Duration { return maps.Clone(t.retentionTimes().reserved) }

// Tiered returns the tiered topics with their local retention time. That includes the deduplication window, which is read from the log.
func (t *Table) Tiered() map[string]time.Duration { return maps.Clone(t.retentionTimes().tiered) }

// IsTiered reports whether the messages of the topic are uploaded to the tiered store.
func (c *Config) IsTiered() bool {
	_, tiered := c.localHours()
	return tiered
}

// localHours returns the local retention time of a tiered topic, or false for another topic.
func (c *Config) localHours() (int64, bool) {
	text, ok := c.Attributes[attrLocalTime]
	if !ok || c.IsSystem() {
		return 0, false
	}
	hours, err := strconv.ParseInt(text, 10, 64)
	return hours, err == nil && hours >= 0
}

// hasOwnRetention reports whether retentionTimes may have to list a topic.
func hasOwnRetention(c *Config) bool {
	return c.CleanupPolicy == Compaction || c.Reserved > 0 || c.Attributes[attrLocalTime] != ""
}

// retentionTimes reads the topics with their own retention only after one of them has changed, because periodic tasks call it.
func (t *Table) retentionTimes() *retentionTimes {
	changes := t.names.Selected().Changes()
	if r := t.retention.Load(); r != nil && r.changes == changes {
		return r
	}
	r := &retentionTimes{changes: changes, reserved: map[string]time.Duration{}, tiered: map[string]time.Duration{}}
	t.names.Selected().Each(func(name string, c *Config) bool {
		if c.CleanupPolicy == Compaction {
			r.compacted = append(r.compacted, name)
		}
		if c.Reserved > 0 {
			r.reserved[name] = c.Reserved
		}
		if hours, ok := c.localHours(); ok {
			r.tiered[name] = max(time.Duration(min(hours, mostHours))*time.Hour, c.Dedup.Window)
		}
		return true
	})
	t.retention.Store(r)
	return r
}

// checkTieredTimes returns an error if messages would expire before their local time has passed.
func checkTieredTimes(c *protocol.TopicConfig) error {
	local, _ := strconv.ParseInt(attribute(c, attrLocalTime), 10, 64)
	if total := int64(reserved(c) / time.Hour); total > 0 && min(local, mostHours) > total {
		return fmt.Errorf("%s is %d hours, but messages are kept for only %d in total: raise %s", attrLocalTime, local, total, attrReserveTime)
	}
	return nil
}
