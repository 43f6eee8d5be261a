// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// These are the bounds for ReadRequest.MaxBytes. If a positive MaxBytes is outside them, a read uses the nearer bound.
const (
	minReadBytes = 100
	maxReadBytes = MaxDeliverableBody // so that the result fits into a response
)

// readStats holds statistics on the reads since the store was opened.
type readStats struct {
	gets, found, miss, transferred atomic.Int64
	longest                        atomic.Int64 // is the duration of the slowest read, in nanoseconds
}

func (t *readStats) count(r *ReadResult, inspection bool, took time.Duration) {
	t.gets.Add(1)
	if r.Status == Found {
		t.found.Add(1)
		if !inspection {
			t.transferred.Add(int64(r.Count))
		}
	} else {
		t.miss.Add(1)
	}
	for old := t.longest.Load(); int64(took) > old; old = t.longest.Load() {
		if t.longest.CompareAndSwap(old, int64(took)) {
			break
		}
	}
}

// Read reads messages of a queue and appends their records to dst. The status and the next offset in the result are the
// same as those of RocketMQ's DefaultMessageStore.getMessage.
func (t *tieredReader) Read(dst []byte, r *ReadRequest) ([]byte, ReadResult) {
	began := time.Now()
	dst, res := t.read(dst, r)
	t.stats.count(&res, r.Inspection, time.Since(began))
	return dst, res
}

// checkOffset reports whether a requested queue offset lies in the readable range [res.Min, res.Max). If it does not,
// checkOffset sets res.Status to the reason, and res.Next to the offset at which the reader should continue.
func checkOffset(res *ReadResult, offset int64) bool {
	switch {
	case res.Max == 0:
		res.Status, res.Next = NoMessageInQueue, 0
	case offset < res.Min:
		res.Status, res.Next = OffsetTooSmall, res.Min
	case offset == res.Max:
		res.Status, res.Next = OffsetOverflowOne, offset
	case offset > res.Max:
		res.Status, res.Next = OffsetOverflowBadly, res.Max
	default:
		return true
	}
	return false
}

// unitBatch is the number of units (queue entries) that are read from the queue at a time.
const unitBatch = 64

// reading holds the state of one call of Local.readQueue, which reads consecutive messages from a queue.
type reading struct {
	local    *Local
	cfg      *LimitsConfig
	q        *queue
	layout   consumequeue.Layout
	r        *ReadRequest
	res      *ReadResult
	dst      []byte
	maxBytes int
	reserved int // is the number of bytes that this read has reserved in ReadRequest.Memory
	// recentFrom is the physical offset from which records are probably in memory. It selects the limits on the count
	// and size of the result. For example, maxTransferBytesOnMessageInMemory applies to a record at or above
	// recentFrom, and maxTransferBytesOnMessageInDisk to an older record.
	recentFrom int64
	firstAt    int64 // is the physical offset of the first record of the result
	// skipBelow is a physical offset below which records are skipped. When a log file turns out to be missing,
	// skipBelow is set to the offset at which the next file starts.
	skipBelow int64
	limit     int64 // is a queue offset; the read returns only messages below it
	// lastRecordMissing is true if the last record that this read tried to load was missing or damaged.
	lastRecordMissing bool
	// fault is the temporary error that has ended this read early, or nil. The message that could not be read is not
	// skipped, so the next read tries it again.
	fault error
	// filtering is the time spent in the message filter. It is measured only if ReadRequest.FilterTime is set.
	filtering time.Duration
	record    message.Record // is the record that the filter examines; as a field, it needs no allocation
	ahead     readAhead
	fromFile  bool // is true if a record had to be read from a file instead of from memory
	// extBlock caches 4 KiB of the queue's ConsumeQueueExt files, so that filtering does not need one file read for
	// each message. These files hold the data that filters check, such as the hash code of each message's tag.
	extBlock []byte
	extStart int64 // the position in the ConsumeQueueExt files at which extBlock starts
	head     [message.PosPhysicalOffset + 8]byte
	units    [unitBatch * consumequeue.BatchUnitSize]byte
}

var readings = sync.Pool{New: func() any { return new(reading) }}

// readQueue reads messages of a queue from this machine's log (not from tiered storage), appends their records to dst,
// and fills in res. The caller has set res.Min and res.Max, and has checked that the requested offset lies between
// them.
func (l *Local) readQueue(dst []byte, q *queue, r *ReadRequest, res *ReadResult) []byte {
	limits := &l.cfg.Load().Limits
	x := readings.Get().(*reading)
	*x = reading{
		extBlock:   x.extBlock,
		local:      l,
		cfg:        limits,
		q:          q,
		layout:     q.Layout(),
		r:          r,
		res:        res,
		dst:        dst,
		maxBytes:   maxReadBytes,
		recentFrom: recentStart(l.log, limits),
	}
	if r.MaxBytes > 0 {
		x.maxBytes = min(max(r.MaxBytes, minReadBytes), maxReadBytes)
	}
	began := time.Now()
	x.run()
	r.Memory.Shrink(x.reserved - res.Bytes)
	if x.fromFile && !r.Urgent {
		l.log.YieldToSyncs(time.Since(began) - x.filtering)
	}
	dst = x.dst
	*x = reading{extBlock: x.extBlock[:0]}
	readings.Put(x)
	return dst
}

// run reads the queue, starting at the requested offset.
func (x *reading) run() {
	res := x.res
	res.Status, res.Next = NoMatchedMessage, x.r.Offset
	per := x.q.UnitsPerFile()
	x.limit = x.r.Offset + max(int64(x.cfg.FilterBytes)/consumequeue.UnitSize, int64(x.r.MaxCount))
	if int64(x.cfg.FilterBytes)%consumequeue.UnitSize != 0 {
		x.limit++
	}
	x.limit = min(x.limit, res.Max)
	// Convert the queue offsets to indexes of units (consume queue entries). In an ordinary queue, a unit is one
	// message, so the two numbers are equal. In a batch queue, one unit covers the queue offsets of a whole batch.
	first := x.q.UnitNumber(x.r.Offset)
	end := x.limit
	if x.layout == consumequeue.Batch {
		end = x.q.EndNumber()
	}
	files := int32(0)
	// A consume queue is stored in several files. fileEnd is the index of the first entry after the file being read.
	fileEnd := int64(0)
	for n := first; n < end; {
		if n >= fileEnd {
			files++
			if files > x.cfg.TravelFiles || res.Count > 0 {
				break
			}
			fileEnd = (n/per + 1) * per
		}
		count := int(min(unitBatch, end-n, fileEnd-n))
		if left := max(x.r.MaxCount, 1) - res.Count; x.r.Filter == nil && left < count {
			count = max(left, 1)
		}
		b, err := x.readBlock(n, count)
		if errors.Is(err, consumequeue.ErrNoUnit) {
			if n == first {
				res.Status, res.Next = OffsetFoundNull, x.q.OffsetOf(fileEnd)
				return
			}
			break
		}
		if err != nil {
			x.fault = err
			break
		}
		done, stop := x.readUnits(n, b)
		n += int64(done)
		if stop || x.fault != nil {
			break
		}
	}
	switch {
	case res.Count > 0:
		res.Status = Found
	case x.fault != nil:
		res.Status, res.Err = Unreadable, x.fault
	case x.lastRecordMissing:
		res.Status = MessageWasRemoving
	}
}

// readUnits decodes consecutive units (queue entries), and reads the messages to which they point. n is the index of
// the first of these units in the queue. It returns how many units it has processed, and whether the read must stop.
func (x *reading) readUnits(n int64, units []byte) (done int, stop bool) {
	res := x.res
	for size := x.layout.UnitSize(); len(units) >= size; units = units[size:] {
		u := x.layout.Decode(units)
		if !u.Filler() && !x.plausible(u) {
			if x.repairUnit(u, n+int64(done)) {
				return done, false
			}
			x.local.damage.unit(x.q.Queue, n+int64(done), errNoUnit)
			x.local.damage.skipped(x.q, res.Next, res.Next+1)
			res.Next++
			done++
			continue
		}
		offset, next := u.Offsets(n + int64(done))
		if next <= x.r.Offset {
			// Skip this entry, because its messages come before the requested offset. This can happen in a batch queue:
			// if a read error keeps UnitNumber from finding the right entry, it returns the queue's first entry.
			done++
			continue
		}
		if offset >= x.limit && res.Next == x.r.Offset {
			// The whole range from the requested offset to x.limit has no message, which is possible in a batch queue
			// with gaps in its offsets. Let the next read start at x.limit. Otherwise the consumer would request the
			// same empty range forever.
			res.Next = x.limit
		}
		if offset >= x.limit || x.full(u, res.Count, res.Bytes) {
			return done, true
		}
		done++
		before := res.Next
		res.Next = next
		if u.Filler() {
			continue
		}
		if u.PhysicalOffset < x.skipBelow {
			x.noteSkipped(u, n+int64(done-1))
			continue
		}
		res.SuggestSlave = u.PhysicalOffset < x.recentFrom
		if res.Count == 0 {
			x.firstAt = u.PhysicalOffset
		}
		may, checkTags := x.matchesUnit(u)
		if !may {
			continue
		}
		if !x.reserve(int(u.Size)) {
			res.Next = max(before, offset)
			x.fault = budget.ErrNoMemory
			return done - 1, true
		}
		if x.leaveInPlace(u, n+int64(done-1), checkTags) {
			x.fromFile = true
			continue
		}
		if x.r.InPlace.Len() > 0 {
			// The earlier records of this result stay in the log files, from where the kernel sends them to the socket
			// (InPlace). This record must be read into memory instead. One result cannot mix the two kinds, so stop
			// here. The next read begins with this record.
			res.Next = max(before, offset)
			return done - 1, true
		}
		again := x.readRecord(u, n+int64(done-1), units, checkTags)
		if again || x.fault != nil {
			res.Next = max(before, offset)
			return done - 1, false
		}
		if x.r.FilterTime > 0 && x.filtering >= x.r.FilterTime {
			return done, true
		}
	}
	return done, false
}

// reserve takes the given number of bytes from the memory budget ReadRequest.Memory, before the next record is read. It
// reports whether the budget had enough bytes left.
//
// It first gives back the memory that was reserved for records that did not get into the result, for example because
// the filter rejected them.
func (x *reading) reserve(size int) bool {
	x.r.Memory.Shrink(x.reserved - x.res.Bytes)
	x.reserved = x.res.Bytes
	if !x.r.Memory.Grow(size) {
		return false
	}
	x.reserved += size
	return true
}

// full reports whether adding the message of queue entry u would exceed a limit of the read. The result so far has
// count messages, with a total size of resultBytes.
//
// The first message always fits. Otherwise a consumer could never get past a message that is larger than a limit.
func (x *reading) full(u consumequeue.Unit, count, resultBytes int) bool {
	if count == 0 {
		return false
	}
	after := resultBytes + int(u.Size)
	if resultBytes >= x.maxBytes || count+u.Messages() > x.r.MaxCount || after > x.maxBytes {
		return true
	}
	if u.PhysicalOffset >= x.recentFrom {
		return after > int(x.cfg.MemoryBytes) || count >= x.cfg.memoryCount(x.r)
	}
	near := u.PhysicalOffset+int64(u.Size) <= x.firstAt+maxColdBlock
	return after > int(x.cfg.DiskBytes) || count >= x.cfg.diskCount(x.r, near)
}

// readRecord reads the record to which the unit (queue entry) u points, and appends it to the result if it matches the
// filter. It tries to repair an unreadable record, and skips a record that is permanently lost.
//
// n is the index of u in its queue. remainingUnits holds u and the units after it, in encoded form, so that one disk
// read can fetch their records too.
//
// readRecord returns true if u itself may be damaged. The caller must then load u from the queue again.
func (x *reading) readRecord(u consumequeue.Unit, n int64, remainingUnits []byte, checkTags bool) (again bool) {
	log := x.local.log
	had := len(x.dst)
	var err error
	if b, inMemory := log.ReadTail(x.dst, u.PhysicalOffset, int(u.Size)); inMemory {
		x.ahead = readAhead{}
		x.dst = b
		err = checkRecord(x.dst[had:], u, false)
	} else {
		x.fromFile = true
		x.dst, err = x.readCold(u, remainingUnits)
		if err == nil {
			err = checkFromFile(log, x.dst[had:], u)
		}
	}
	// The queue entry u may be damaged, and point to the wrong place in the log. Try to repair u after a read error, or
	// if the record should contain its position in this queue but has another one. If repairUnit finds nothing wrong
	// with u, the code below looks for damage in the record itself.
	if (err != nil || (!x.q.isAt(x.dst[had:], n) && x.q.recordsHavePosition())) && x.repairUnit(u, n) {
		// The bytes in x.dst[had:] came from the place in the log to which u pointed, and that place may be wrong. So
		// discard them. If repairUnit has corrected u in the queue, the caller reads from the right place next. If the
		// repair has failed, x.fault holds the error and ends the read.
		x.dst = x.dst[:had]
		return true
	}
	if err != nil {
		err = x.local.repairer.repairForClient(u.PhysicalOffset, err)
		if err == nil {
			// Discard the read-ahead buffer, because it may still hold the damaged bytes from before the repair.
			x.ahead = readAhead{}
			x.dst, err = log.Read(x.dst[:had], u.PhysicalOffset, int(u.Size))
			if err == nil {
				err = checkFromFile(log, x.dst[had:], u)
			}
		}
	}
	if errors.Is(err, errFieldsChanged) && x.restorePosition(x.dst[had:], u, n) {
		err = nil
	}
	if err != nil {
		x.dst = x.dst[:had]
		x.recordFailed(u, n, err)
		return false
	}
	x.lastRecordMissing = false
	if !x.q.isAt(x.dst[had:], n) && x.q.recordsHavePosition() {
		x.q.setPosition(x.dst[had:], n)
	}
	if checkTags && x.filterInner(had, u) {
		return false
	}
	if checkTags && !x.matchesTags(x.dst[had:]) {
		x.dst = x.dst[:had]
		return false
	}
	if !x.matchesProperties(x.dst[had:]) {
		x.dst = x.dst[:had]
		return false
	}
	x.res.Count += u.Messages()
	x.res.Bytes += int(u.Size)
	return false
}

// longFilter keeps a slow filter from delaying other goroutines. If filtering one message takes at least this long,
// matchesProperties calls runtime.Gosched. This applies only to reads that set ReadRequest.FilterTime.
const longFilter = 50 * time.Microsecond

// filtersRecords reports whether the filter has to see the properties of each record.
func (x *reading) filtersRecords() bool { return x.r.Filter != nil && x.r.Filter.NeedsProperties() }

// matchesProperties reports whether the properties of record b match the filter.
func (x *reading) matchesProperties(b []byte) bool {
	if !x.filtersRecords() {
		return true
	}
	f := x.r.Filter
	if _, err := message.DecodeRecord(b, &x.record, false); err != nil {
		x.record = message.Record{}
	}
	if x.r.FilterTime == 0 {
		return matchRecord(f, &x.record)
	}
	began := time.Now()
	match := matchRecord(f, &x.record)
	took := time.Since(began)
	x.filtering += took
	if took >= longFilter {
		runtime.Gosched()
	}
	return match
}
