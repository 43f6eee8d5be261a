// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package keyindex

// The slots of a file follow from its entries, and the entries follow from the log. So the index repairs both in place.
// Queries and Add wait meanwhile. A repair may read all entries of the file, but reads only a small part of the log.

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Log is the commit log from which the index was built.
type Log interface {
	// Min returns the physical offset at which the log begins.
	Min() int64
	// EachRecord calls use for the records from the physical offset first to the record at last, which is included. It
	// returns ErrDamaged if a record is damaged.
	EachRecord(first, last int64, use func(*message.Record)) error
}

// ErrDamaged is wrapped by the errors for damage that the index cannot repair. See Index.Damaged.
var ErrDamaged = errors.New("the key index is damaged")

// Damaged reports whether a file has damage that the index could not repair. The caller must then call RemoveFrom with
// the returned physical offset, and add the records again.
func (x *Index) Damaged() (from int64, damaged bool) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, f := range x.files {
		if f.unrepairable {
			return min(f.head.BeginPhysical, f.head.EndPhysical), true
		}
	}
	return 0, false
}

// giveUp returns ErrDamaged and marks the file, if err shows that the file is still damaged after a repair. Otherwise
// it returns err.
func (f *file) giveUp(err error) error {
	if !blocksum.Damaged(err) && !errors.Is(err, ErrDamaged) {
		return err
	}
	f.unrepairable = true
	return fmt.Errorf("%s: %w", f.path, ErrDamaged)
}

func (x *Index) repairedLocked(f *file, part string) {
	x.repairs++
	if x.cfg.Repaired != nil {
		x.cfg.Repaired(f.path, part)
	}
}

// slotLocked is like file.slot, but repairs the slots if they are damaged.
func (x *Index) slotLocked(f *file, slot int32) (int32, error) {
	n, err := f.slot(slot)
	if err == nil || !blocksum.Damaged(err) {
		return n, err
	}
	if err := x.repairSlotsLocked(f); err != nil {
		return 0, err
	}
	n, err = f.slot(slot)
	return n, f.giveUp(err)
}

// entryLocked is like file.entry, but repairs the entry if it is damaged. It keeps the block of the entry in cache.
func (x *Index) entryLocked(f *file, n int32, cache *entryBlock) (Entry, error) {
	if n <= 0 || n >= f.head.Count {
		return Entry{}, nil
	}
	if n >= f.from {
		return f.entry(n)
	}
	if cache.has(f, n) {
		return cache.entry(n), nil
	}
	err := cache.read(f, n)
	if blocksum.Damaged(err) {
		if err = x.repairEntriesLocked(f, n); err == nil {
			err = f.giveUp(cache.read(f, n))
		}
	}
	if err != nil {
		return Entry{}, fmt.Errorf("read an entry of index %s: %w", f.path, err)
	}
	return cache.entry(n), nil
}

func (x *Index) repairSlotsLocked(f *file) error {
	if err := x.rebuildSlotsLocked(f); err != nil {
		return err
	}
	x.repairedLocked(f, "slots")
	return nil
}

// rebuildSlotsLocked computes all slots of a file from its entries.
func (x *Index) rebuildSlotsLocked(f *file) error {
	pages := (int(f.slots) + pageSlots - 1) / pageSlots
	table := make([]int32, pages*pageSlots)
	var cache entryBlock
	for n := int32(1); n < f.head.Count; n++ {
		e, err := x.entryLocked(f, n, &cache)
		if err != nil {
			return err
		}
		table[positive(e.Hash)%f.slots] = n
	}
	full := f.slotPages == nil // The current file keeps its slots in memory until the next Checkpoint.
	if full {
		f.startWriting(false)
	}
	for i := range pages {
		f.slotPages[i] = (*slotPage)(table[i*pageSlots:])
		f.dirty[i/64] |= 1 << (i % 64)
	}
	x.needsCheckpoint = true // That also makes the new checksums durable.
	if full {
		return x.finishLocked(f)
	}
	return nil
}

// damagedRun is a range of entries that consists of damaged blocks.
type damagedRun struct {
	first, end    int32
	before, after *Entry // are the entries around the run; nil at the start and at the end of the file
}

// findRun returns the damaged blocks around entry n.
func (f *file) findRun(n int32) (run damagedRun, err error) {
	var block entryBlock
	for run.first = firstOfBlock(n); run.first > 1; run.first -= blockEntries {
		if err := block.read(f, run.first-1); err == nil {
			run.before = new(block.entry(run.first - 1))
			break
		} else if !blocksum.Damaged(err) {
			return run, err
		}
	}
	for run.end = firstOfBlock(n) + blockEntries; run.end < f.from; run.end += blockEntries {
		if err := block.read(f, run.end); err == nil {
			run.after = new(block.entry(run.end))
			return run, nil
		} else if !blocksum.Damaged(err) {
			return run, err
		}
	}
	run.end = f.from
	if len(f.entries) > 0 {
		run.after = new(DecodeEntry(f.entries))
	}
	return run, nil
}

// repairEntriesLocked computes the entries of the damaged blocks around entry n from the log, and writes them.
func (x *Index) repairEntriesLocked(f *file, n int32) error {
	if f.unrepairable || x.cfg.Log == nil {
		return f.giveUp(ErrDamaged)
	}
	run, err := f.findRun(n)
	if err != nil {
		return err
	}
	entries, err := x.entriesFromLog(f, &run)
	if err != nil {
		return f.giveUp(err)
	}
	if err := x.linkLocked(f, run.first, entries); err != nil {
		return err
	}
	var content []byte
	for _, e := range entries {
		content = e.Append(content)
	}
	old := make([]byte, len(content))
	if _, err := f.f.ReadAt(old, f.entryAt(run.first)); err != nil || !bytes.Equal(old, content) {
		if _, err := f.f.WriteAt(content, f.entryAt(run.first)); err != nil {
			return f.giveUp(err)
		}
		if err := f.sync(); err != nil {
			return f.giveUp(err)
		}
		x.repairedLocked(f, fmt.Sprintf("entries %d to %d", run.first, run.end-1))
	}
	f.entrySums.Appended(entryPosition(run.first), content) // It begins a block, so the checksums are replaced.
	x.needsCheckpoint = true
	return nil
}

// entriesFromLog returns the entries of a run, without their links. The error is ErrDamaged if the keys in the log do not
// fit between the entries around the run, for example because the setting tagsIndexEnable was changed.
func (x *Index) entriesFromLog(f *file, run *damagedRun) ([]Entry, error) {
	first, last := f.head.BeginPhysical, f.head.EndPhysical
	if run.before != nil {
		first = run.before.Physical
	}
	if run.after != nil {
		last = run.after.Physical
	}
	count, logMin := int(run.end-run.first), x.cfg.Log.Min()
	// An entry of an expired message only has to end its chain, because all older messages have expired, too.
	expired := func(n int) []Entry { return slices.Repeat([]Entry{{Hash: -1, Physical: first}}, n) }
	if last < logMin {
		return expired(count), nil
	}
	var all []Entry
	err := x.cfg.Log.EachRecord(max(first, logMin), last, func(r *message.Record) {
		unique, keys, tags := x.keysOf(r)
		for _, hash := range appendHashes(nil, r.Topic, unique, keys, tags) {
			all = append(all, Entry{Hash: hash, Physical: r.PhysicalOffset, Seconds: f.seconds(r.StoreTimestamp)})
		}
	})
	if err != nil {
		return nil, err
	}
	// The records at first and last can have entries both inside and outside the run. Try each place where it may end.
	same := func(i int, e *Entry) bool {
		return e == nil || (i >= 0 && i < len(all) && all[i].Hash == e.Hash && all[i].Physical == e.Physical)
	}
	for end := len(all); end >= 0 && (end == len(all) || all[end].Physical == last); end-- {
		begin := end - count
		switch {
		case !same(end, run.after):
		case first < logMin && begin <= 0:
			return append(expired(-begin), all[:end]...), nil
		case begin >= 0 && same(begin-1, run.before) && all[max(begin-1, 0)].Physical == first:
			// If all entries of a full file are damaged, nothing tells how it shares keys with its neighbours.
			if run.before == nil && run.after == nil && f.head.Count == x.cfg.Entries && len(all) > count {
				return nil, ErrDamaged
			}
			return all[begin:end], nil
		}
	}
	return nil, ErrDamaged
}

// linkLocked sets Entry.Before in the entries with the numbers from first on. Entries with the hash -1 belong to expired
// messages. They get the hash 0 and no link.
func (x *Index) linkLocked(f *file, first int32, entries []Entry) error {
	newest := map[int32]int32{} // holds the number of the last entry of each slot
	open := map[int32]*Entry{}  // holds the first entry of each slot, until the entry before that one is found
	for i := range entries {
		e := &entries[i]
		if e.Hash < 0 {
			e.Hash = 0
			continue
		}
		slot := e.Hash % f.slots
		e.Before = newest[slot]
		if e.Before == 0 {
			open[slot] = e
		}
		newest[slot] = first + int32(i)
	}
	var cache entryBlock
	for n := first - 1; n > 0 && len(open) > 0; n-- {
		older, err := x.entryLocked(f, n, &cache)
		if err != nil {
			return err
		}
		if e := open[older.Hash%f.slots]; e != nil {
			e.Before = n
			delete(open, older.Hash%f.slots)
		}
	}
	return nil
}
