// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// A gRPC endpoint renews the leases of its push consumers, and forgets them when it restarts. So a renewal also stores the id of the client,
// the holder. The endpoint that the client reaches next has the leases renewed by that id.
//
// The pop itself stores no holder. Its response may be lost, and the lease would then be renewed for a client that does not have the message.

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxHolder is the longest client id, bytes.
const maxHolder = 1 << 10

func heldBy(offset int64, client string) change {
	return change{op: opHolder, offset: offset, holder: client}
}

// applyToHolders updates the holders after a change. Each change of a lease removes its holder.
func (t *table) applyToHolders(q *queue, c *change) {
	switch c.op {
	case opHolder:
		if _, leased := q.leases.get(c.offset); !leased {
			return
		}
		if q.holders == nil {
			q.holders = map[int64]string{}
		}
		if t.held[q.base()] == nil {
			t.held[q.base()] = map[*queue]struct{}{}
		}
		q.holders[c.offset], t.held[q.base()][q] = c.holder, struct{}{}
	case opLease, opRemove:
		delete(q.holders, c.offset)
	case opDrop:
		clear(q.holders)
	}
	if len(q.holders) == 0 {
		q.holders = nil
		if delete(t.held[q.base()], q); len(t.held[q.base()]) == 0 {
			delete(t.held, q.base())
		}
	}
}

// StartRenewHeld renews the leases of some holders that are about to end. Otherwise it is like StartAck.
func (s *Service) StartRenewHeld(b *protocol.RenewHeldBody, w Waiter) error {
	if err := checkInvisible(b.InvisibleTime); err != nil {
		return err
	}
	clients := slices.Sorted(slices.Values(b.Clients))
	if err := s.lockForChange(); err != nil {
		return err
	}
	now := s.d.Now()
	for _, q := range slices.Collect(maps.Keys(s.table.held[b.Group])) {
		if s.currentLocked(q.key) != q {
			continue
		}
		for offset, client := range maps.Clone(q.holders) {
			l, _ := q.leases.get(offset)
			_, connected := slices.BinarySearch(clients, client)
			if connected && l.visibleAt-now <= b.Within && now-l.popTime <= b.MaxAge && s.changeableLocked() == nil {
				r := renewal{invisible: b.InvisibleTime, keepHandle: true, holder: client, worker: s.holderOf(q.name, client)}
				s.table.renew(q, offset, l.popTime, r, now)
			}
		}
	}
	s.commitAndUnlock(w)
	return nil
}
