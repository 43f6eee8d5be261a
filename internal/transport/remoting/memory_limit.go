// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
)

// MemoryLimit limits the number of bytes on connections that wait for slow peers, or belong to frames that have not arrived completely.
// Above it, connections are closed, first those with the most. It applies to all servers together that have it in their Config.
type MemoryLimit struct {
	bytes int64

	mu   sync.Mutex
	used map[*watchdogRun]int64 // at its last check
}

// NewMemoryLimit returns a limit. If bytes is 0, it is 512 MiB, or an eighth of the memory limit of the runtime if that is lower.
func NewMemoryLimit(bytes int64) *MemoryLimit {
	if bytes <= 0 {
		bytes = min(512<<20, debug.SetMemoryLimit(-1)/8)
	}
	return &MemoryLimit{bytes: bytes, used: map[*watchdogRun]int64{}}
}

// check returns the number of bytes in memory. If it is above the limit, it closes the connections with the most, until half of the limit
// remains. conns are the connections of w.
func (m *MemoryLimit) check(w *watchdogRun, conns []*Conn) (total int64) {
	used := int64(0)
	for _, c := range conns {
		used += c.memory()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used[w] = used
	for _, used := range m.used {
		total += used
	}
	if total <= m.bytes {
		return total
	}
	type load struct {
		c    *Conn
		of   *watchdogRun
		used int64
	}
	var loads []load
	total = 0
	for w := range m.used {
		m.used[w] = 0
		for _, c := range w.list(nil) {
			l := load{c, w, c.memory()}
			loads = append(loads, l)
			m.used[w] += l.used
			total += l.used
		}
	}
	if total <= m.bytes {
		return total
	}
	slices.SortFunc(loads, func(a, b load) int { return cmp.Compare(b.used, a.used) })
	for _, l := range loads {
		if total <= m.bytes/2 {
			break
		}
		total -= l.used
		m.used[l.of] -= l.used
		l.c.shut(fmt.Errorf("%w: its unsent responses and incomplete requests have %d bytes, and those of all clients more than %d", ErrPeerSlow, l.used, m.bytes))
	}
	return total
}

// leave removes a watchdog that has no connections any more.
func (m *MemoryLimit) leave(w *watchdogRun) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.used, w)
}
