// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consumequeue

import (
	"errors"
	"fmt"
	"io"

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Queue is one consume queue. Units are numbered by their position in the files. In a simple queue the number of a unit is
// the queue offset of its message. In a batch queue each unit contains its queue offset. Only one goroutine at a time may
// put units; all other methods are safe for concurrent use.
type Queue struct {
	name  Name
	set   *Set
	files unitFiles
	ext   *extFiles      // nil: no ext units
	sums  blocksum.Table // is empty in a packed queue, whose pages have their own checksums

	remembered vsync.Pointer[rememberedUnits]

	mu       vsync.Mutex
	first    int64  // number of the first unit, fillers included
	base     int64  // queue offset of the first unit; only for batch queues, like next
	next     int64  // queue offset of the next message
	saved    int64  // units below this number are in the files
	units    []byte // encoded units from saved on
	physical int64  // physical end of the last message: the log was dispatched to this queue up to there
	counted  int64  // what Set.Units contains of this queue

	// Number and queue offset of the first unit whose message is still in the log, if the log begins at minFor or before.
	min, minOffset, minFor int64

	// Units below synced are durable. newNames: files or directories were created since the last sync.
	synced   int64
	newNames bool

	// rebuilt holds repaired blocks that the disk does not return correctly, by the number of their first unit.
	rebuilt map[int64][]byte

	saving  bool // units are being written to the files: their memory must not be reused
	removed bool // nothing may be written
}

// New returns a queue without units. Load reads existing units from its files.
func (s *Set) New(name Name) (*Queue, error) {
	files, err := s.openFiles(name)
	if err != nil {
		return nil, err
	}
	extras, err := s.openExt(name)
	if err == nil && files.Len() == 0 {
		err = extras.removeAll()
	}
	if err != nil {
		return nil, err
	}
	q := &Queue{name: name, set: s, files: files, ext: extras, minFor: -1}
	if s.pack == nil {
		q.sums = s.sums.Table(name.Topic, name.ID)
	}
	if files.Len() == 0 {
		q.sums.RemoveFrom(0)
	}
	return q, nil
}

// Name returns the name of the queue.
func (q *Queue) Name() Name { return q.name }

// End returns the queue offset of the next message.
func (q *Queue) End() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.nextLocked()
}

func (q *Queue) nextLocked() int64 {
	if q.set.layout == Batch {
		return q.next
	}
	return q.endLocked()
}

func (q *Queue) startLocked() int64 {
	if q.set.layout == Batch {
		return q.base
	}
	return q.first
}

// Layout returns the layout of the queue's units.
func (q *Queue) Layout() Layout { return q.set.layout }

// UnitsPerFile returns the number of units in a file.
func (q *Queue) UnitsPerFile() int64 { return q.set.UnitsPerFile() }

// EndNumber returns the number of the next unit.
func (q *Queue) EndNumber() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.endLocked()
}

func (q *Queue) endLocked() int64 { return q.saved + int64(len(q.units))/q.set.unitSize }

// Len returns the number of units, including fillers and units whose messages are no longer in the log.
func (q *Queue) Len() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lenLocked()
}

func (q *Queue) lenLocked() int64 {
	if end := q.endLocked(); end > 0 && !q.removed {
		return end - q.firstInFileLocked()
	}
	return 0
}

// recountLocked updates the totals of the set. It follows each change of Len.
func (q *Queue) recountLocked() {
	n := q.lenLocked()
	q.set.units.Add(n - q.counted)
	if change := min(n, 1) - min(q.counted, 1); change != 0 {
		q.set.queues.Add(change)
	}
	q.counted = n
}

// firstInFileLocked returns the number of the first unit of the first file.
func (q *Queue) firstInFileLocked() int64 {
	return q.first - q.first%q.set.UnitsPerFile()
}

// PhysicalEnd returns the physical offset after the last message, or 0 if there is none.
func (q *Queue) PhysicalEnd() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.physical
}

// PutResult is the result of a Put. The unit is added only if it is Appended.
type PutResult uint8

// Results of a Put.
const (
	Appended    PutResult = iota // the unit was added at the end
	Duplicate                    // the unit, or that of a later message, is already in the queue
	Gap                          // units before it are missing
	Conflict                     // units of earlier messages have this queue offset and higher ones
	BeforeStart                  // the queue begins at a later offset
)

// Start returns the queue offset of the first unit, also if its message has expired.
func (q *Queue) Start() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.startLocked()
}

// Put adds the unit of the message with queue offset n, if it is the next one. In a batch queue, u.Base must be n. A queue
// without units may begin at any offset. pending is the number of bytes that are not saved.
//
// The following units belong to the next messages of the queue, and their records must be later in the log. They are
// added if u is added.
func (q *Queue) Put(n int64, u Unit, following ...Unit) (place PutResult, pending int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if place = q.placeLocked(n, u); place == Appended {
		q.appendLocked(n, u)
		if len(following) > 0 {
			q.appendLocked(q.next, following...)
		}
	}
	return place, q.pendingLocked()
}

// placeLocked checks whether a unit is the next one. If the queue has no units, it makes the queue begin at n.
func (q *Queue) placeLocked(n int64, u Unit) PutResult {
	end := q.nextLocked()
	switch {
	case q.removed:
		return Duplicate
	case n < q.startLocked() && u.end() <= q.physical:
		return BeforeStart
	case u.end() <= q.physical:
		return Duplicate
	case q.set.layout == Batch && q.endLocked() == 0:
		q.base, q.minFor = n, -1
	case end == 0 && n > 0:
		q.first, q.saved, q.synced = n, n, n
		q.minFor = -1
	case n > end:
		return Gap
	case n < end:
		return Conflict
	}
	return Appended
}

// appendLocked adds the units of consecutive messages, from queue offset n on.
func (q *Queue) appendLocked(n int64, units ...Unit) {
	q.putLocked(units...)
	for i := range units {
		n += int64(units[i].Messages())
	}
	q.physical = units[len(units)-1].end()
	q.next = n
}

// pendingLocked returns the number of bytes that are not saved.
func (q *Queue) pendingLocked() int {
	switch {
	case q.removed:
		return 0
	case q.ext == nil:
		return len(q.units)
	}
	return len(q.units) + len(q.ext.buf)
}

func (q *Queue) putLocked(units ...Unit) {
	count := int64(len(units))
	size := int(q.set.unitSize * count)
	if len(q.units)+size > cap(q.units) {
		grown := append(q.set.buffers.get(2*len(q.units)+size), q.units...)
		if !q.saving {
			q.set.buffers.put(q.units)
		}
		q.units = grown
	}
	for i := range units {
		q.units = q.set.layout.Append(q.units, units[i])
	}
	q.set.unsaved.Add(int64(size))
	if q.counted == 0 {
		q.recountLocked()
		return
	}
	// This has the same result as recountLocked, whose divisions would cost more than the rest of Put.
	q.counted += count
	q.set.units.Add(count)
}

// Fill adds fillers in place of lost messages, up to but not including offset n. A batch queue needs no fillers, because its
// units contain their queue offsets.
func (q *Queue) Fill(n int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.set.layout == Batch {
		q.next = max(q.next, n)
		return
	}
	for q.endLocked() < n {
		q.putLocked(filler)
	}
}

// Range returns the lowest queue offset whose message is still in a log that begins at logMin, and the end of the queue.
// Both are equal if there is no such message.
func (q *Queue) Range(logMin int64) (low, end int64) {
	q.mu.Lock()
	if q.knowsMinLocked(logMin) {
		low, end = q.minOffset, q.nextLocked()
		q.mu.Unlock()
		return min(low, end), end
	}
	q.mu.Unlock()
	number, _ := q.numbers(logMin)
	low = q.firstOffset(number)
	end = q.End()
	return min(low, end), end
}

// OffsetAt returns the first queue offset whose message lies at or behind a physical offset, in a log that begins at
// logMin. Unlike Range, it remembers nothing of that physical offset, and fails if the queue cannot be read.
func (q *Queue) OffsetAt(logMin, physicalOffset int64) (int64, error) {
	low, end := q.numbers(logMin)
	number, err := q.search(low, end, func(u Unit) bool { return u.PhysicalOffset >= physicalOffset })
	if err != nil {
		return 0, err
	}
	return q.OffsetOf(number), nil
}

// ForgetRange makes the next call of Range search again. Without it, Range assumes that logMin never decreases.
func (q *Queue) ForgetRange() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.min, q.minOffset, q.minFor = 0, 0, -1
}

// firstOffset is like OffsetOf. If the unit cannot be read now, it returns the start of the queue, so that nothing is skipped.
func (q *Queue) firstOffset(number int64) int64 {
	if q.set.layout == Simple {
		return number
	}
	u, err := q.unit(number)
	switch {
	case err == nil:
		return u.Base
	case errors.Is(err, ErrNoUnit):
		return q.End()
	}
	return q.Start()
}

func (q *Queue) knowsMinLocked(logMin int64) bool { return logMin <= q.minFor && q.min >= q.first }

// numbers is like Range, but returns unit numbers.
func (q *Queue) numbers(logMin int64) (low, end int64) {
	q.mu.Lock()
	end = q.endLocked()
	if q.knowsMinLocked(logMin) {
		low = q.min
		q.mu.Unlock()
		return min(low, end), end
	}
	low = max(q.first, q.min)
	q.mu.Unlock()

	first, err := q.search(low, end, func(u Unit) bool { return u.PhysicalOffset >= logMin })
	if err != nil { // the first message in the log is unknown now; skip nothing
		return low, end
	}
	low = first
	u, err := q.unit(low)
	if err != nil && !errors.Is(err, ErrNoUnit) { // the unit is damaged, so the result is not exact
		return low, end
	}
	offset, validUpTo := q.OffsetOf(low), logMin
	if q.Packed() && q.usable(u) { // in files, the unit may have no checksum
		validUpTo = max(logMin, u.PhysicalOffset)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	// If the queue had no message in the log and has got one since, that one is at end. So the result is still correct.
	if q.minFor < logMin {
		q.min, q.minOffset, q.minFor = low, offset, validUpTo
	}
	return low, end
}

// OffsetOf returns the queue offset of a unit, or the end of the queue if there is no such unit.
func (q *Queue) OffsetOf(number int64) int64 {
	if q.set.layout == Simple {
		return number
	}
	u, err := q.unit(number)
	if err != nil {
		return q.End()
	}
	return u.Base
}

// UnitNumber returns the number of the unit for a queue offset. If the message is missing, it is that of the next one.
func (q *Queue) UnitNumber(offset int64) int64 {
	if q.set.layout == Simple {
		return offset
	}
	q.mu.Lock()
	low, end, next := q.first, q.endLocked(), q.next
	q.mu.Unlock()
	if offset >= next {
		return end
	}
	n, err := q.search(low, end, func(u Unit) bool { return u.Base+int64(u.Count) > offset })
	if err != nil {
		return low
	}
	return n
}

// search returns the first number in [low, end) whose unit matches, or end. All later units must match, too. Units in
// removed files count as not matching. Lost or damaged units and fillers are skipped; the next usable unit decides for them.
// The result is never a filler. After an error nothing is known.
func (q *Queue) search(low, end int64, match func(Unit) bool) (int64, error) {
	if u, err := q.unit(low); low < end && err == nil && q.usable(u) && match(u) {
		return low, nil // the common case
	}
	last := end
	for low < end {
		mid := low + (end-low)/2
		n, u, err := q.firstOf(mid, end, q.usable)
		switch {
		case errors.Is(err, ErrNoUnit), err == nil && n < end && !match(u):
			low = n + 1
		case err != nil:
			return 0, err
		default:
			end = mid
		}
	}
	n, _, err := q.firstOf(low, last, func(u Unit) bool { return !u.Filler() })
	if errors.Is(err, ErrNoUnit) {
		return low, nil
	}
	return n, err
}

// firstOf returns the first unit in [n, end) that is wanted, and its number. It returns end if there is none. Units that
// are damaged and cannot be repaired now count as zeros.
func (q *Queue) firstOf(n, end int64, wanted func(Unit) bool) (number int64, u Unit, err error) {
	var block []byte
	size := int(q.set.unitSize)
	for count := 1; n < end; count = firstOfUnits {
		b, err := q.Read(block[:0], n, int(min(int64(count), end-n)))
		if errors.Is(err, ErrDamaged) {
			b, err = append(block[:0], make([]byte, q.bytesInBlock(n))...), nil
		}
		if err != nil {
			return n, u, err
		}
		for block = b; len(b) >= size && n < end; b = b[size:] {
			if u = q.set.layout.Decode(b); wanted(u) {
				return n, u, nil
			}
			n++
		}
	}
	return end, u, nil
}

// firstOfUnits is the number of units that firstOf reads at once after the first one.
const firstOfUnits = 200

// usable reports whether a unit is valid and not a filler.
func (q *Queue) usable(u Unit) bool { return !u.Filler() && q.set.layout.Valid(u) }

// ErrNoUnit is returned if the queue has no such unit, or if it was removed.
var ErrNoUnit = errors.New("no unit of this number")

// Unit returns the unit of the message with a queue offset.
func (q *Queue) Unit(offset int64) (Unit, error) {
	u, err := q.unitToRemember(q.UnitNumber(offset))
	if err == nil && u.Count > 0 && offset < u.Base {
		return Unit{}, ErrNoUnit
	}
	return u, err
}

// UnitWithNumber returns the unit with a number.
func (q *Queue) UnitWithNumber(n int64) (Unit, error) { return q.unit(n) }

func (q *Queue) unit(n int64) (Unit, error) { return q.readUnit(n, true) }

// rawUnit is like unit, but does not verify or repair the unit.
func (q *Queue) rawUnit(n int64) (Unit, error) { return q.readUnit(n, false) }

func (q *Queue) readUnit(n int64, verify bool) (Unit, error) {
	if u, ok := q.packedUnit(n); ok && (!verify || Simple.Valid(u)) {
		return u, nil
	}
	var one [BatchUnitSize]byte
	b, err := q.read(one[:0], n, 1, verify)
	if err != nil {
		return Unit{}, err
	}
	return q.set.layout.Decode(b), nil
}

// Read appends encoded units to dst, from number n on: at least one and at most count. They come from one block or from
// memory, so there may be more. If the block is damaged, Read waits for its repair (see Set.RepairWith).
func (q *Queue) Read(dst []byte, n int64, count int) ([]byte, error) {
	return q.read(dst, n, count, true)
}

func (q *Queue) read(dst []byte, n int64, count int, verify bool) ([]byte, error) {
	q.mu.Lock()
	end := q.endLocked()
	if n < q.first || n >= end || count <= 0 {
		q.mu.Unlock()
		return dst, ErrNoUnit
	}
	if n >= q.saved {
		b := q.units[(n-q.saved)*q.set.unitSize:]
		dst = append(dst, b[:min(len(b), count*int(q.set.unitSize))]...)
		q.mu.Unlock()
		return dst, nil
	}
	count = int(min(int64(count), q.saved-n))
	q.mu.Unlock()
	if verify {
		return q.readOrRepair(dst, n, count)
	}
	return q.readFile(dst, n, count, false)
}

// readFile reads saved units.
func (q *Queue) readFile(dst []byte, n int64, count int, verify bool) ([]byte, error) {
	had := len(dst)
	at := n * q.set.unitSize
	want := int(min(int64(count)*q.set.unitSize, q.set.fileSize-at%q.set.fileSize))
	if cap(dst)-had < want {
		dst = append(make([]byte, 0, had+want), dst...)
	}
	dst = dst[:had+want]
	var err error
	if verify && !q.Packed() {
		_, err = q.checked().ReadAt(dst[had:], at)
	} else {
		_, err = q.files.ReadAt(dst[had:], at)
	}
	if errors.Is(err, segment.ErrGone) {
		return dst[:had], ErrNoUnit
	} else if err != nil && !errors.Is(err, io.EOF) {
		return dst[:had], fmt.Errorf("read queue %d of topic %s: %w", q.name.ID, q.name.Topic, err)
	}
	return dst, nil
}

// FilePosition returns the file and the byte offset in it where unit n is or will be.
func (q *Queue) FilePosition(n int64) (path string, at int64) {
	at = n * q.set.unitSize
	return q.files.Path(at), at - q.files.Start(at)
}

// Recent reports whether unit n is in memory.
func (q *Queue) Recent(n int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return n >= q.saved && n < q.endLocked()
}
