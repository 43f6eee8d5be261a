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
	// lossy is set while this broker is the master, and has lacked a majority rule for leaseWarningAfter.
	lossy atomic.Pointer[LossyFailover]

	// leasedSince is the time since which the master has lacked a majority rule. It is zero while it has one. The field
	// belongs to failover.watch.
	leasedSince time.Time
}

// LossyFailover describes a master whose settings let a failover lose acknowledged messages.
type LossyFailover struct {
	// Copies is the setting inSyncReplicas.
	Copies int
	// Size is the number of the group's replicas. It is 0 until the upgrade of the cluster is finished.
	Size int
}

// LossyFailover returns nil unless this broker is a master with controllers, and a failover can lose its acknowledged
// messages.
func (r *Role) LossyFailover() *LossyFailover {
	if f, ok := r.mode.(*failover); ok {
		return f.majority.lossy.Load()
	}
	return nil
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

// warnOfLeases logs and records that the settings of a master let a failover lose acknowledged messages. size is
// replication.Decision.Size. A group with one replica has no failover.
func (f *failover) warnOfLeases(size int) {
	switch m := &f.majority; {
	case !f.partialAcks || m.applies.Load() || size == 1:
		m.forgetLeases()
	case m.leasedSince.IsZero():
		m.leasedSince = time.Now()
	case time.Since(m.leasedSince) > leaseWarningAfter:
		lossy := &LossyFailover{Copies: int(f.d.Config().Replicas), Size: size}
		if m.lossy.Swap(lossy) == nil {
			f.log.Warn("allAckInSyncStateSet=false: a failover can lose the last acknowledged messages, because "+
				"inSyncReplicas is no majority of the group's replicas, or the upgrade is not finished",
				"inSyncReplicas", lossy.Copies)
		}
	}
}

// forgetLeases ends the warning of warnOfLeases.
func (m *majority) forgetLeases() {
	m.leasedSince = time.Time{}
	m.lossy.Store(nil)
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
