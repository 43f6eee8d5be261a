// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

// A moved half message is a new pending transaction, and an op message ends the old one. Producers go on naming the first record, also in
// their answers to checks: Locate finds the copy.

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrMoving is returned by Begin while the half message is being moved. Locate finds its copy in a moment.
var ErrMoving = &protocol.Error{Code: protocol.SystemError, Remark: "the message of the transaction is being moved in the log: try again"}

// position is where a half message is stored.
type position struct{ queueOffset, physicalOffset int64 }

// Locate returns the physical offset of the newest copy of the half message that was first stored at a physical offset. Any other offset
// is returned unchanged.
func (m *Manager) Locate(physicalOffset int64) int64 {
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.locateLocked(position{physicalOffset: physicalOffset}).physicalOffset
}

func (p *pending) locateLocked(first position) position {
	if at, moved := p.moved[first.physicalOffset]; moved {
		return at
	}
	return first
}

// noteCopyLocked is called for each half message that was added. If it is a copy, it continues the transaction of the record that it replaces.
func (p *pending) noteCopyLocked(r *message.Record) {
	origin, moved := relocate.OriginOf(r)
	if !moved {
		return
	}
	h, old := p.halves[r.QueueOffset], p.halves[p.locateLocked(position{origin.QueueOffset, origin.PhysicalOffset}).queueOffset]
	p.moved[origin.PhysicalOffset] = position{r.QueueOffset, r.PhysicalOffset}
	if h != nil {
		h.storeTime = origin.StoreTimestamp
	}
	if old == nil || old.physicalOffset != origin.Previous {
		return
	}
	if old.copied = true; old.ending == 0 {
		old.ending, old.endFrom = Replaced, p.opEnd
	}
	if h != nil {
		h.checks, h.lastCheck, h.unknown = old.checks, old.lastCheck, old.unknown
	}
}

// endCopiedHalves finds the half messages whose copy a crash has separated from the op message.
func (m *Manager) endCopiedHalves() {
	m.pending.each(func(h *half) {
		if h.copied && !h.moving && !slices.Contains(m.unrecorded, h.queueOffset) {
			m.unrecorded = append(m.unrecorded, h.queueOffset)
		}
	})
}

// forgetRemovedCopies forgets the copies that are not in the log any more. Until then, a repeated commit finds out that it has succeeded.
func (m *Manager) forgetRemovedCopies() {
	begin, _ := m.store.LogRange()
	m.pending.mu.Lock()
	defer m.pending.mu.Unlock()
	maps.DeleteFunc(m.pending.moved, func(_ int64, at position) bool { return at.physicalOffset < begin })
	maps.DeleteFunc(m.pending.javaCopies, func(_ identity, at position) bool { return at.physicalOffset < begin })
}

// pendingBefore returns the pending half messages before a physical offset that are still in the log.
func (m *Manager) pendingBefore(end int64) (list []position) {
	begin, _ := m.store.LogRange()
	m.pending.each(func(h *half) {
		if begin <= h.physicalOffset && h.physicalOffset < end {
			list = append(list, position{h.queueOffset, h.physicalOffset})
		}
	})
	return list
}

// Waiting returns the size of the pending half messages before a physical offset.
func (m *Manager) Waiting(end int64) (bytes int64, err error) {
	var r record
	for _, at := range m.pendingBefore(end) {
		if r.memory, err = m.store.ReadProperties(r.memory, at.physicalOffset, &r.Record); err == nil {
			bytes += int64(r.Size)
		} else if !errors.Is(err, store.ErrNoMessage) {
			return 0, err
		}
	}
	return bytes, nil
}

// Move writes the pending half messages of a job again.
func (m *Manager) Move(ctx context.Context, j *relocate.Job) (failed error) {
	var batch []store.Message
	var replaced []int64 // queue offsets
	size := 0
	flush := func() error {
		err := j.Append(ctx, batch)
		if err == nil || ctx.Err() == nil { // otherwise the copies may be in the log, and the next start decides
			for _, queueOffset := range replaced {
				m.Finish(queueOffset, err == nil)
			}
		}
		batch, replaced, size = nil, nil, 0
		return errors.Join(err, ctx.Err())
	}
	for _, at := range m.pendingBefore(j.End) {
		var r record
		var copied store.Message
		_, err := m.read(&r, at.physicalOffset)
		if err == nil {
			copied, err = j.Copy(&r.Record)
		}
		if err != nil {
			failed = err
			continue
		}
		for !j.Fits(&size, r.Size) {
			if err := flush(); err != nil {
				return err
			}
		}
		if !m.pending.beginMove(at.queueOffset) {
			failed = relocate.ErrBusy // its end is being stored, which can fail
			continue
		}
		batch, replaced = append(batch, copied, Op(at.queueOffset, m.cfg.Host, nil)), append(replaced, at.queueOffset)
	}
	return errors.Join(failed, flush())
}

// beginMove is like begin for a move. It returns false if the transaction has ended, or is ending.
func (p *pending) beginMove(queueOffset int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.halves[queueOffset]
	if h == nil || h.ending != 0 {
		return false
	}
	h.ending, h.endFrom, h.moving = Replaced, p.opEnd, true
	return true
}
