// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

// This file lets a master acknowledge a message as soon as a majority of its group has it. It implements the master's
// side of the rules R12 to R17 in test/model. controller/majority.go has the other side.
//
// The controllers store a quorum with each in-sync set. It is the master's promise that so many members have each
// acknowledged message. An election relies on that promise, so the master keeps it for the set in force and for the one
// that it has requested.

import (
	"slices"
	"time"
)

// Require sets the number of copies, the master's included, after which a message may be acknowledged. The value 0
// stands for the whole in-sync set.
func (r *Replica) Require(copies int) { r.copies = copies }

// ByMajority reports whether the required copies are a majority of the group, so that a failover keeps all acknowledged
// messages.
func (r *Replica) ByMajority() bool {
	size := r.decision.Size
	return r.copies >= 2 && r.copies <= size && 2*r.copies > size
}

// mayUseLease reports whether a lease can replace the promise of a quorum. It cannot while the controllers may rely on
// that promise.
func (r *Replica) mayUseLease() bool {
	return !r.ByMajority() && r.decision.Quorum == 0 && (r.requested == nil || r.requested.Quorum == 0)
}

// quorumFor returns the quorum that the master wants for a set of members.
func (r *Replica) quorumFor(members []int64) int {
	switch {
	case !r.ByMajority():
		return 0
	case r.handsOver || r.decision.Shrinks:
		return max(r.copies, len(members))
	}
	return r.copies
}

// heldBy returns the offset below which a quorum of the members has the log. All members count if the quorum is 0, or
// if there are too few of them.
func (r *Replica) heldBy(members []int64, quorum int) int64 {
	if quorum == 0 || quorum > len(members) {
		quorum = len(members)
	}
	return r.copiedBy(members, quorum)
}

// Agreed returns the offset below which a majority has the log, so that these messages may be acknowledged even if they
// are not below Confirmed. The master keeps them on a quorum from then on. stored is the offset below which the
// master's own log is as durable as its settings require. It only matters whether that is beyond the start of the
// epoch.
func (r *Replica) Agreed(stored int64) int64 {
	if !r.ByMajority() || r.decision.Quorum == 0 {
		return 0
	}
	// The wanted set counts, too. Otherwise a member that is to leave could keep it behind forever.
	at := min(r.CopiedTo(max(r.decision.Quorum, r.copies)), r.heldBy(r.wanted, r.quorumFor(r.wanted)))
	if r.requested != nil {
		at = min(at, r.heldBy(r.requested.InSync, r.requested.Quorum))
	}
	// An election prefers the log whose last record has the highest epoch. So a record of an older epoch is safe on a
	// majority only if a record of this epoch follows it there.
	if min(at, stored) <= r.joinLength {
		return 0
	}
	r.promised = max(r.promised, at)
	return at
}

// reachesQuorum reports whether enough followers respond for Agreed to advance.
func (r *Replica) reachesQuorum(now time.Duration) bool {
	responding := func(members []int64) int {
		return len(slices.DeleteFunc(slices.Clone(members), func(id int64) bool {
			f := r.followers[id]
			return id != r.id && (f == nil || f.failed(now))
		}))
	}
	d, q := &r.decision, r.requested
	if !r.ByMajority() || d.Quorum == 0 || responding(d.InSync) < max(d.Quorum, r.copies) {
		return false
	}
	return q == nil || responding(q.InSync) == len(q.InSync) || (q.Quorum > 0 && responding(q.InSync) >= q.Quorum)
}

// HandOver begins or ends the preparation of a planned switch. During it, the master asks for a quorum of all members,
// so that the controllers can elect any of them at once.
func (r *Replica) HandOver(prepare bool) { r.handsOver = prepare }

// Partial reports whether the controllers have to assume that a member lacks acknowledged messages.
func (d *Decision) Partial() bool { return d.Quorum > 0 && d.Quorum < len(d.InSync) }

// Fenced returns the newest epoch if that has no master, and the replica has ended its role. Otherwise it returns 0.
// The replica never copies or acknowledges in such an epoch again, because only an election gives a group a master.
func (r *Replica) Fenced() int32 {
	if r.decision.Master != 0 || r.changing {
		return 0
	}
	return r.decision.Epoch
}
