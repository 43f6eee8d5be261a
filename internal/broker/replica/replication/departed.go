// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

// This file remembers the slaves that a master with a fixed role has lost. Name servers forget a slave that is down, and
// no controller lists it.

import (
	"net"
	"slices"
	"time"
)

// departureMemory is how long a master misses a slave. The slave may have been removed on purpose.
const departureMemory = 24 * time.Hour

// Departure describes a slave that has disconnected, and in whose place none has connected.
type Departure struct {
	Host string
	At   time.Time
}

// departures lists the departures, the oldest first. It has at most as many entries as slaves were connected at once.
type departures []Departure

// arrived removes the departure of the given host, or else the oldest one, because a slave can return at another address.
func (d *departures) arrived(host string) {
	if len(*d) > 0 {
		i := max(slices.IndexFunc(*d, func(old Departure) bool { return old.Host == host }), 0)
		*d = slices.Delete(*d, i, i+1)
	}
}

// Departed returns the slaves that have left within the last day. There are none if the group has a controller.
func (m *Master) Departed() []Departure {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.departed = slices.DeleteFunc(m.departed, func(d Departure) bool { return time.Since(d.At) > departureMemory })
	return slices.Clone(m.departed)
}

// noteDepartureLocked remembers a follower whose connection has ended. later lists those that have connected after it.
// A slave can reconnect before the master notices the end of its old connection, so one at the same host replaces it.
func (m *Master) noteDepartureLocked(f *follower, later []*follower) {
	replaced := slices.ContainsFunc(later, func(other *follower) bool { return other.host() == f.host() })
	if m.o.Group == nil && !replaced {
		m.departed = append(m.departed, Departure{Host: f.host(), At: time.Now()})
	}
}

// host returns the host from which the follower has connected.
func (f *follower) host() string {
	host, _, _ := net.SplitHostPort(f.addr)
	return host
}
