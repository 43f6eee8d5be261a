// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lease separates the masters of two epochs in groups that wait neither for all brokers of the in-sync set nor for a majority
// (allAckInSyncStateSet=false). A master acknowledges such messages only while it has a lease, and the controllers elect another one
// only when it has ended:
//
//	master      sends a heartbeat ── Held ──────────> the lease ends
//	leader           └──> answers ────────── Granted ────────> another master may be elected
//
// So it does not matter how long the heartbeat and its response take. The clocks of both may run at different rates, up to a fifth.
package lease

import "time"

// How long a lease lasts.
const (
	Held    = 1000 * time.Millisecond // for the master, after it has sent the heartbeat
	Granted = 1250 * time.Millisecond // for the controller leader, after it has answered
)

// Lease is one side's view of a lease. The zero value has ended. Times are those since a moment that the caller chooses.
type Lease struct{ end time.Duration }

// Extend sets the end of the lease to d after a time, unless it ends later already.
func (l *Lease) Extend(from, d time.Duration) { l.end = max(l.end, from+d) }

// End returns when the lease ends or has ended.
func (l Lease) End() time.Duration { return l.end }

// Valid reports whether the lease has not ended.
func (l Lease) Valid(now time.Duration) bool { return now < l.end }
