// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// This file connects a broker with the rules for acknowledgements by majority, which are in replication/majority.go.

import (
	"sync/atomic"
	"time"
)

// majority holds the facts about acknowledgements by majority that are read without failover.mu.
type majority struct {
	// applies is the last result of replication.Replica.ByMajority.
	applies atomic.Bool
	// inherited is true if the group had a quorum when this broker took its role.
	inherited atomic.Bool

	// The next two fields belong to failover.watch.

	// leasedSince is the time since which the master has lacked a majority rule. It is zero while it has one.
	leasedSince time.Time
	warned      bool
}

// ByMajority reports whether this master acknowledges a message when a majority of its group has it.
func (r *Role) ByMajority() bool {
	f, ok := r.mode.(*failover)
	return ok && f.majority.applies.Load()
}

// ElectedWithQuorum reports whether the previous master acknowledged by majority, so that the election has lost nothing.
func (r *Role) ElectedWithQuorum() bool {
	f, ok := r.mode.(*failover)
	return ok && f.majority.inherited.Load()
}

// requireCopiesLocked passes the present settings to the replica.
func (f *failover) requireCopiesLocked() {
	if f.partialAcks {
		f.replica.Require(f.leastCopiesLocked())
		f.majority.applies.Store(f.replica.ByMajority())
	}
}

// storedEnd returns the argument for replication.Replica.Agreed. The caller must not hold f.mu.
func (f *failover) storedEnd() int64 {
	switch {
	case !f.partialAcks:
		return 0
	case f.asyncFlush:
		return f.store.LogEnd()
	}
	return f.store.LogSynced()
}

// leaseWarningAfter is how long a master acknowledges with a lease before it warns. A new group needs a moment to form.
const leaseWarningAfter = 10 * time.Second

// warnOfLeases logs when the settings of a master let a failover lose acknowledged messages.
func (f *failover) warnOfLeases() {
	switch m := &f.majority; {
	case !f.partialAcks || m.applies.Load():
		m.leasedSince, m.warned = time.Time{}, false
	case m.leasedSince.IsZero():
		m.leasedSince = time.Now()
	case !m.warned && time.Since(m.leasedSince) > leaseWarningAfter:
		m.warned = true
		f.log.Warn("allAckInSyncStateSet=false: a failover can lose the last acknowledged messages, because "+
			"inSyncReplicas is no majority of the group's replicas, or the upgrade is not finished",
			"inSyncReplicas", f.d.Config().Replicas)
	}
}

// fencedLog returns the end of the log, and the fields FencedEpoch and LogEpoch of a heartbeat.
func (f *failover) fencedLog() (end int64, fenced, last int32) {
	f.mu.Lock()
	fenced = f.replica.Fenced()
	f.mu.Unlock()
	_, end = f.store.LogRange() // Read earlier, it could lack a record that was reported to the old master.
	if fenced != 0 {
		last = f.epochs.All().Last(end)
	}
	return end, fenced, last
}
