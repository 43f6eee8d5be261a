// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"cmp"
	"fmt"
	"math"

	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

// MovedEnd returns the physical offset before which all entries are obsolete, because their messages are delivered or were moved.
func (x *Index) MovedEnd() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.check.Mark.MovedEnd
}

// Retire raises MovedEnd. It blocks until the copies are on disk, so MovedEnd stays true after a power failure.
func (x *Index) Retire(end int64) error {
	if end <= x.MovedEnd() {
		return nil
	}
	if err := x.cfg.Store.Sync(); err != nil {
		return fmt.Errorf("sync the commit log: %w", err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.check.Mark.MovedEnd = max(x.check.Mark.MovedEnd, end)
	return nil
}

// scanCount is the number of units that are read while the index is locked.
const scanCount = 4096

// entriesBefore returns the next entries of all slots that lie before a physical offset, from a position of the timer log on. next is the position
// at which to continue, or noUnit after the last entry. Entries that were postponed can be missing.
func (x *Index) entriesBefore(from, end int64) (entries []Entry, next int64, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if from = max(from, x.wheel.firstUnit()); from >= x.log.end {
		return nil, noUnit, nil
	}
	if err := x.log.flush(); err != nil {
		return nil, noUnit, err
	}
	to, passed := min(from+scanCount*timerfile.UnitSize, x.log.end), false
	next, err = x.log.scan(from, to, func(u *timerfile.Unit) {
		passed = passed || u.Physical >= end
		if s, ok := x.wheel.get(u.Slot); ok && u.Position >= s.First && !passed {
			entries = append(entries, u.Entry)
		}
	})
	switch {
	case passed:
		return entries, noUnit, nil
	case err == nil && next < to:
		err = x.log.damaged(next)
		x.reportDamage(err)
	}
	return entries, next, err
}

// eachBefore calls use for all results of entriesBefore.
func (x *Index) eachBefore(end int64, use func(e *Entry)) error {
	for from := int64(0); from != noUnit; {
		entries, next, err := x.entriesBefore(from, end)
		if err != nil {
			return err
		}
		for i := range entries {
			use(&entries[i])
		}
		from = next
	}
	return nil
}

// Prune takes the entries before MovedEnd out of their slots. Then they are not counted, their files of the timer log are removed, and a Java
// broker, which does not know MovedEnd, does not deliver them.
func (x *Index) Prune() error {
	end := x.MovedEnd()
	if end == 0 {
		return nil
	}
	slots := map[int64]bool{}
	if err := x.eachBefore(end, func(e *Entry) { slots[e.Slot] = true }); err != nil || len(slots) == 0 {
		return err
	}
	return cmp.Or(x.pruneSlots(slots), x.Sync())
}

func (x *Index) pruneSlots(slots map[int64]bool) error {
	x.syncing.Lock() // the wheel is not written, and no file removed, before the changed units are on disk
	defer x.syncing.Unlock()
	from, to := int64(math.MaxInt64), int64(0)
	for slot := range slots {
		changed, err := x.pruneSlot(slot)
		if err != nil {
			x.reportDamage(err)
			return err
		}
		if changed != noUnit {
			from, to = min(from, changed), max(to, changed+timerfile.UnitSize)
		}
	}
	if to == 0 {
		return nil
	}
	return x.log.sync(from, to)
}

// pruneSlot ends the chain of a slot at its oldest unit that is not obsolete, and returns the position of that unit, or noUnit.
func (x *Index) pruneSlot(slot int64) (changed int64, err error) {
	x.links.Lock()
	defer x.links.Unlock()
	x.mu.Lock()
	defer x.mu.Unlock()
	s, ok := x.wheel.get(slot)
	if _, late := x.late[slot]; !ok || late { // the scheduler must pass a slot with late messages, and does so in a moment
		return noUnit, nil
	}
	if err := x.log.flush(); err != nil {
		return noUnit, err
	}
	var oldest timerfile.Unit
	seen, kept := timerfile.Slot{Last: s.Last}, timerfile.Slot{First: noUnit}
	if err := x.log.chain(s.Last, func(u *timerfile.Unit) {
		if seen.First = u.Position; u.Delete {
			seen.Count--
		} else {
			seen.Count++
		}
		if u.Physical >= x.check.Mark.MovedEnd {
			oldest, kept = *u, seen
		}
	}); err != nil {
		return noUnit, err
	}
	x.counts = nil // counted again
	if kept.First == noUnit {
		x.wheel.clear(slot)
		return noUnit, nil
	}
	oldest.Previous = noUnit
	if err := x.log.files.WriteAt(timerfile.AppendUnit(nil, &oldest, x.cfg.Now().UnixMilli()), oldest.Position); err != nil {
		return noUnit, fmt.Errorf("write the timer log: %w", err)
	}
	x.wheel.clear(slot) // forgets the first unit of all slots
	x.wheel.put(slot, kept)
	return oldest.Position, nil
}
