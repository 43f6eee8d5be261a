// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"sync"
	"time"
)

// summaryEvery is the interval of the log message with the numbers of clients that joined and left. Single clients are
// logged at debug level: short-lived clients would fill the log.
const summaryEvery = time.Minute

// memberChanges counts joins and leaves since the last summary.
type memberChanges struct {
	mu           sync.Mutex
	joined, left int
	summarized   time.Time
}

func (m *Members) joined(kind, group string, c Client, members int) {
	m.o.Logger.Debug(kind+" joined", "group", group, "client", c.ID, "addr", c.Conn.RemoteAddr(), "members", members)
	m.changes.mu.Lock()
	m.changes.joined++
	m.changes.mu.Unlock()
}

func (m *Members) left(kind, group string, c Client, members int) {
	m.o.Logger.Debug(kind+" left", "group", group, "client", c.ID, "addr", c.Conn.RemoteAddr(), "members", members)
	m.changes.mu.Lock()
	m.changes.left++
	m.changes.mu.Unlock()
}

// summarize logs the number of joins and leaves, at most once in summaryEvery.
func (m *Members) summarize(now time.Time) {
	m.changes.mu.Lock()
	joined, left := m.changes.joined, m.changes.left
	if joined+left == 0 || now.Sub(m.changes.summarized) < summaryEvery {
		m.changes.mu.Unlock()
		return
	}
	m.changes.joined, m.changes.left, m.changes.summarized = 0, 0, now
	m.changes.mu.Unlock()
	m.mu.Lock()
	connected := len(m.conns)
	m.mu.Unlock()
	m.o.Logger.Info("clients joined or left producer and consumer groups", "joined", joined, "left", left, "connected_clients", connected)
}
