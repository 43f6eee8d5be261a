// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagefile

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Newest has the newest line of each key that was read so far. An export is sorted by queue. If a key was in several queues, an old value
// or tombstone can follow a newer value, and would replace that value in a compacted topic.
type Newest map[string]version

type version struct {
	broker string
	queue  int32
	stored time.Time
}

// Outdated reports whether an earlier line has a newer message of the same key from another queue. It must get the lines in their order.
func (n Newest) Outdated(m *Message) bool {
	key := m.Properties[message.PropKeys]
	if key == "" || m.Stored.IsZero() {
		return false
	}
	if last := n[key]; m.Stored.Before(last.stored) && (last.broker != m.Broker || last.queue != m.Queue) {
		return true
	}
	n[key] = version{m.Broker, m.Queue, m.Stored}
	return false
}
