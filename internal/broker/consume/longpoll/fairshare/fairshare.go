// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package fairshare divides a capacity among connections, so that none can use it up for the others.
package fairshare

import "sync/atomic"

// counters is the number of counters by connection. Connections whose ids differ by a multiple of it share one, and so their
// part of the capacity.
const counters = 4096

// Share counts the places that connections use. The zero value is ready for use. It is safe for concurrent use.
type Share struct {
	used   atomic.Int64
	byConn [counters]atomic.Int32
}

// Take takes a place for the connection with this id and reports whether it succeeded. A connection may use as many places as
// are left of the capacity: one alone half of it, two a third each.
func (s *Share) Take(connID uint64, capacity int) bool {
	own := s.byConn[connID%counters].Add(1)
	left := capacity - int(s.used.Add(1)) + 1
	if int(own) > left {
		s.Release(connID)
		return false
	}
	return true
}

// Release releases a place that Take reserved.
func (s *Share) Release(connID uint64) {
	s.used.Add(-1)
	s.byConn[connID%counters].Add(-1)
}

// Used returns the number of places in use.
func (s *Share) Used() int { return int(s.used.Load()) }
