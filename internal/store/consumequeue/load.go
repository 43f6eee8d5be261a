// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consumequeue

import (
	"fmt"
	"slices"
)

// Trust is what Load may assume about the files.
type Trust uint8

// Levels of trust.
const (
	// CleanShutdown: the store was closed properly. Load finds the end by binary search and expects nothing after it.
	CleanShutdown Trust = iota
	// DurableBelowLimit: units of messages below the limit are durable. Load zeroes everything after them.
	DurableBelowLimit
	// Unknown: any unit may be wrong. Load reads the last three files unit by unit.
	Unknown
)

// Load finds the end of the queue in its files: the first unit that is invalid, or whose message is at limit or above.
// Unless trust is CleanShutdown, it removes everything after the end.
func (q *Queue) Load(limit int64, trust Trust) error {
	starts := q.files.Starts()
	if holes := q.files.Gaps(); len(holes) > 0 { // units after a missing file are put again from the log
		if _, err := q.files.RemoveFrom(holes[0]); err != nil {
			return q.loadError(err)
		}
		starts = q.files.Starts()
	}
	good := func(u Unit) bool { return q.set.layout.Valid(u) && (u.Filler() || u.PhysicalOffset < limit) }
	end, more := int64(0), trust != CleanShutdown
	if len(starts) > 0 {
		q.mu.Lock()
		q.first = starts[0] / q.set.unitSize
		q.saved = starts[len(starts)-1]/q.set.unitSize + q.set.UnitsPerFile() // so that all can be read
		q.mu.Unlock()
		var err error
		if trust == Unknown {
			end, err = q.scanEnd(starts, good)
		} else {
			end, err = q.findEnd(starts, q.findKnownEnd(limit), good)
		}
		if err != nil {
			return q.loadError(err)
		}
		if u, err := q.rawUnit(end); err == nil && u != (Unit{}) {
			more = true
		}
		// If the last block is damaged, the search may have found a wrong end, and the last unit cannot be trusted.
		if at := end * q.set.unitSize; !q.checked().Cut(at) {
			end = q.set.blocks().At(at).Start / q.set.unitSize
			more = true
			q.set.shortened.Store(true)
		}
	}
	if err := q.truncateFiles(end, more); err != nil {
		return err
	}
	if q.Packed() && len(starts) == 1 {
		q.numbers(0) // while the page is cached; otherwise the first lag, list or backup reads a page for each queue
	}
	return nil
}

func (q *Queue) loadError(err error) error {
	return fmt.Errorf("load queue %d of topic %s: %w", q.name.ID, q.name.Topic, err)
}

// findEnd finds the end by binary search. All units from the known end to the end must be valid, and none after it.
func (q *Queue) findEnd(starts []int64, known knownEnd, valid func(Unit) bool) (int64, error) {
	good := func(u Unit) bool { return valid(u) && (u.Filler() || u.PhysicalOffset >= known.note[notePhysicalEnd]) }
	if known.number > 0 {
		u, err := q.rawUnit(known.number)
		if endsHere(err) || (err == nil && !good(u)) {
			return known.number, nil
		}
	}
	for _, start := range slices.Backward(starts) {
		low := max(start/q.set.unitSize, known.number)
		u, err := q.rawUnit(low)
		if err != nil {
			return 0, err
		}
		if good(u) {
			return q.findEndInFile(start, low+1, good)
		}
	}
	return starts[0] / q.set.unitSize, nil
}

// endBlock is the number of units read at once near the end: about one disk block.
const endBlock = 4096/UnitSize + 2

// findEndInFile finds the end in one file. The units below low are valid. The end is usually in the last block of the file
// that contains data.
func (q *Queue) findEndInFile(start, low int64, good func(Unit) bool) (int64, error) {
	dataEnd, err := q.files.DataEnd(start)
	if err != nil {
		return 0, err
	}
	high := max((dataEnd+q.set.unitSize-1)/q.set.unitSize, low) // later units were never written
	for probe := max(high-endBlock, low); low < high; probe = low + (high-low)/2 {
		u, err := q.rawUnit(probe)
		if err != nil {
			return 0, err
		}
		if !good(u) {
			high = probe
			continue
		}
		low = probe + 1
		if high-low > endBlock {
			continue
		}
		b, err := q.read(nil, low, int(high-low), false)
		if err != nil && low < high {
			return 0, err
		}
		for size := int(q.set.unitSize); len(b) >= size && good(q.set.layout.Decode(b)); b = b[size:] {
			low++
		}
		return low, nil
	}
	return low, nil
}

// scanEnd finds the end by reading unit by unit, starting with the third last file. A physical offset that does not increase
// also ends the queue.
func (q *Queue) scanEnd(starts []int64, good func(Unit) bool) (int64, error) {
	size := int(q.set.unitSize)
	from := starts[max(len(starts)-3, 0)] / q.set.unitSize
	end := starts[len(starts)-1]/q.set.unitSize + q.set.UnitsPerFile()
	var block []byte
	last := int64(-1)
	for n := from; n < end; {
		var err error
		if block, err = q.read(block[:0], n, 4096, false); err != nil {
			return 0, err
		}
		for b := block; len(b) >= size; b = b[size:] {
			u := q.set.layout.Decode(b)
			if !good(u) || !u.Filler() && u.PhysicalOffset <= last {
				return n, nil
			}
			if !u.Filler() {
				last = u.PhysicalOffset
			}
			n++
		}
	}
	return end, nil
}

// truncateFiles sets the end of the queue. If more is true, it removes everything after the end.
func (q *Queue) truncateFiles(end int64, more bool) error {
	defer q.set.DropCache()
	var physical, base, next int64
	q.checked().Cut(end * q.set.unitSize)
	if note, ok := q.noteAt(end); ok {
		physical, next = note[notePhysicalEnd], note[noteNextOffset]
	} else if end > 0 {
		if u, err := q.rawUnit(end - 1); err == nil {
			if _, next = u.Offsets(end - 1); !u.Filler() {
				physical = u.end()
			}
		}
	}
	q.mu.Lock()
	first := q.first
	q.mu.Unlock()
	if end > first {
		if u, err := q.rawUnit(first); err == nil {
			base, _ = u.Offsets(first)
		}
	}
	q.mu.Lock()
	q.saved, q.synced, q.physical, q.base, q.next = end, end, physical, base, next
	if end <= q.first {
		q.first, q.saved, q.synced, q.physical, q.base, q.next = 0, 0, 0, 0, 0, 0
		end = 0
	}
	q.min, q.minOffset, q.minFor = 0, 0, -1
	q.rebuilt = nil
	q.recountLocked()
	q.mu.Unlock()
	if err := q.truncateExt(end, more); err != nil {
		return err
	}
	if end == 0 { // no unit: the queue begins again at the offset of the next Put
		q.sums.RemoveFrom(0)
		if _, err := q.files.RemoveFrom(0); err != nil {
			return q.loadError(err)
		}
		return nil
	}
	if !more {
		return nil
	}
	if _, err := q.files.RemoveFrom(end * q.set.unitSize); err != nil {
		return q.loadError(err)
	}
	at := end * q.set.unitSize
	if !q.files.Has(at) {
		return nil
	}
	if err := q.files.Zero(at, q.files.Start(at)+q.set.fileSize-at); err != nil {
		return q.loadError(err)
	}
	q.mu.Lock()
	q.newNames = true // the zeros must be durable before new units
	q.mu.Unlock()
	return nil
}

// Reset removes all units. The next Put may begin at any offset.
func (q *Queue) Reset() error {
	q.mu.Lock()
	q.set.unsaved.Add(-int64(len(q.units)))
	q.set.buffers.put(q.units)
	q.units = nil
	q.mu.Unlock()
	return q.truncateFiles(0, true)
}

// Truncate removes all units from an offset on, because their messages were replaced. The next message gets this offset.
func (q *Queue) Truncate(offset int64) error {
	n := q.UnitNumber(offset)
	q.mu.Lock()
	keep := len(q.units)
	switch {
	case n <= q.first:
		q.mu.Unlock()
		return q.Reset()
	case n >= q.saved:
		keep = min(int((n-q.saved)*q.set.unitSize), keep)
	default:
		keep = 0
	}
	q.set.unsaved.Add(-int64(len(q.units) - keep))
	q.units = q.units[:keep]
	q.recountLocked()
	q.next = offset
	q.min, q.minOffset, q.minFor = 0, 0, -1
	saved := q.saved
	q.mu.Unlock()
	if n >= saved {
		return nil
	}
	if err := q.truncateFiles(n, true); err != nil {
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.endLocked() > 0 {
		q.next = offset
	}
	return nil
}
