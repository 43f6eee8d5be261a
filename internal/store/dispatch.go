// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"log/slog"
	"slices"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// dispatched tracks how far the log's records have been added to their queues, and which queues have entries that are
// not written to their files yet.
type dispatched struct {
	mu vsync.Mutex // is held while a batch of records is added to the queues

	end        int64 // is a physical offset; all records below it are in their queues, at least in memory
	lastRecord int64 // is the physical offset of the last dispatched record
	lastTime   int64 // is the store time of the last dispatched record, in milliseconds
	// scanStarts lists the physical offsets of some record boundaries, in ascending order. Recovery can start to read
	// the log only at such a boundary. scanFrom chooses one of them for each checkpoint.
	scanStarts []int64
	bits       []byte // is a reusable buffer for the result of Deps.FilterBits

	unsaved []*queue // lists the queues with entries that are not written to their files yet
	// dueForSave lists the queues that buffer at least saveBytes of entries, and so should write them to their files
	// now.
	dueForSave []*queue
	// saveBytes is how many bytes of new entries a queue buffers in memory before they are written to its file.
	saveBytes int
}

// A queue buffers its new entries in memory until they reach dispatched.saveBytes. That size is 8 MiB (maxUnsavedBytes)
// divided by the number of queues that buffer entries, for example 4 KiB with 2,048 queues. These constants are its
// upper and lower bound.
const (
	maxSaveBytes = 8 << 10
	minSaveBytes = 24 * consumequeue.UnitSize
)

// scanBack is the approximate number of bytes before the last checkpoint that recovery also scans. The records in that
// range are already in their queues. Recovery reads them again to detect damage.
const scanBack = 16 << 20

// dispatcher adds records that have become readable to their queues, and reports the new messages to the broker.
type dispatcher struct {
	cfg         *vsync.Pointer[Config]
	logger      *slog.Logger
	state       State
	units       *unitBuilder
	dispatched  *dispatched
	checkpoints *checkpointer
	index       *indexer // nil if the key index is disabled
	// superseded holds one bool for each record of the current batch. True means that the record need not wake waiting
	// consumers, because a later record in the batch wakes the same ones. findSuperseded fills the slice, and reuses
	// its memory for the next batch.
	superseded []bool
	following  []consumequeue.Unit // is the buffer of followingUnits
}

// dispatch adds each message in entries to its queue, and reports the message to the broker with State.Arrived. The
// entries are a batch of log records that have just become readable, and end is the physical offset after that batch.
// The commit log calls dispatch for one batch at a time, in the order of the log.
func (d *dispatcher) dispatch(entries []commitlog.Entry, end int64) {
	lmqs := d.cfg.Load().dispatchesLMQs()
	p := d.dispatched
	p.mu.Lock()
	for rest := entries; len(rest) > 0; {
		rest = rest[d.putRunLocked(rest, lmqs):]
	}
	begin := p.end
	p.end = end
	// Remember the position and the store time of the newest record, for the next checkpoint.
	//
	// An entry without a store time has no record, so ignore it. A follower creates such an entry for a message that is
	// damaged in the master's log, so that no new message gets the same queue offset (see Copier.AppendDamaged).
	if n := len(entries); n > 0 && entries[n-1].StoreTimestamp > 0 {
		p.lastRecord = entries[n-1].PhysicalOffset
		p.lastTime = entries[n-1].StoreTimestamp
	}
	if n := len(p.scanStarts); n == 0 || end-p.scanStarts[n-1] >= scanBack/2 {
		p.scanStarts = append(p.scanStarts, end)
	}
	p.mu.Unlock()

	d.checkpoints.dispatched(end)
	if d.index != nil {
		d.index.dispatched(end, end-begin)
	}
	superseded := d.findSuperseded(entries)
	for i := range entries {
		e := &entries[i]
		if !e.Queued {
			d.reportState(e)
			continue
		}
		q := e.Counter.Owner.(*queue)
		d.state.Arrived(Arrival{
			Topic:          q.name().Topic,
			QueueID:        q.name().QueueID,
			Next:           e.QueueOffset + int64(e.Messages),
			PhysicalOffset: e.PhysicalOffset,
			TagsCode:       e.TagsCode,
			StoreTimestamp: e.StoreTimestamp,
			Record:         e.Record,
			Superseded:     superseded[i],
		})
		if e.LMQs != nil && lmqs {
			d.reportLMQArrivals(e)
		}
	}
}

// putRunLocked adds the first of the entries to its queues, together with the next entries if they continue the same
// queue. It returns the number of entries that it has handled.
func (d *dispatcher) putRunLocked(entries []commitlog.Entry, lmqs bool) int {
	e := &entries[0]
	if !e.Queued {
		return 1
	}
	q := e.Counter.Owner.(*queue)
	r := queueRecordOfEntry(e)
	var following []consumequeue.Unit
	if q.HasExt() {
		d.dispatched.bits = d.units.addExt(q, &r, e.Properties(), d.dispatched.bits)
	} else {
		following = d.followingUnits(q, entries)
	}
	added := d.putLocked(q, &r, following...)
	if e.LMQs != nil && lmqs {
		d.dispatchLMQsLocked(e)
	}
	if !added {
		return 1
	}
	return 1 + len(following)
}

// maxFollowing limits the result of followingUnits, and so the time for which readers of a queue wait for its lock.
const maxFollowing = 255

// followingUnits returns the units of the entries after the first one, as long as each is the next record of the log
// and the next message of q, and is in no other queue. The result is valid until the next call.
func (d *dispatcher) followingUnits(q *queue, entries []commitlog.Entry) []consumequeue.Unit {
	d.following = d.following[:0]
	layout := q.Layout()
	for i := 1; i < min(len(entries), 1+maxFollowing); i++ {
		before, e := &entries[i-1], &entries[i]
		inQueue := e.Queued && e.Counter == before.Counter && before.Messages == 1 && e.QueueOffset == before.QueueOffset+1
		inLog := len(e.Record) > 0 && e.PhysicalOffset == before.PhysicalOffset+int64(len(before.Record))
		if !inQueue || !inLog || e.LMQs != nil {
			break
		}
		r := queueRecordOfEntry(e)
		d.following = append(d.following, r.unit(layout))
	}
	return d.following
}

func queueRecordOfEntry(e *commitlog.Entry) queueRecord {
	return queueRecord{
		physicalOffset: e.PhysicalOffset,
		queueOffset:    e.QueueOffset,
		size:           int32(len(e.Record)),
		messages:       e.Messages,
		tagsCode:       e.TagsCode,
		storeTime:      e.StoreTimestamp,
	}
}

// findSuperseded reports, for each of the entries, whether its message can skip waking the waiting consumers. A message
// can skip that if a later message of its queue has the same tag, and so wakes the same consumers. For example, if the
// entries belong to one queue and have the tags A, B, A, the result is true, false, false.
//
// findSuperseded does not find every unnecessary wake-up. An extra wake-up does no harm.
func (d *dispatcher) findSuperseded(entries []commitlog.Entry) []bool {
	d.superseded = slices.Grow(d.superseded[:0], len(entries))[:len(entries)]
	// The loop runs backwards, so it sees the later message first, and remembers it in the array later. That array is
	// a small hash table, whose key consists of the queue ID and the tags code.
	const slotBits = 7
	var later [1 << slotBits]*commitlog.Entry
	for i := len(entries) - 1; i >= 0; i-- {
		e := &entries[i]
		if !e.Queued {
			d.superseded[i] = false
			continue
		}
		key := uint64(e.TagsCode)<<16 + uint64(e.Counter.Owner.(*queue).name().QueueID)
		slot := key * 0x9E3779B97F4A7C15 >> (64 - slotBits) // Fibonacci hashing
		next := later[slot]
		// Several queues can share a slot. Each queue has its own Counter, so compare the Counters too.
		d.superseded[i] = next != nil && next.Counter == e.Counter && next.TagsCode == e.TagsCode
		later[slot] = e
	}
	return d.superseded
}

// putLocked adds a new record to its queue. If the record would leave too large a gap in the queue, putLocked logs an
// error instead. It reports whether it has added the record, and with it the following units. The caller holds
// dispatched.mu.
func (d *dispatcher) putLocked(q *queue, r *queueRecord, following ...consumequeue.Unit) (added bool) {
	result, pending := q.put(r, following...)
	// A batch queue accepts a gap of any size. An ordinary queue accepts a gap only if lost messages can explain it.
	if result == consumequeue.Gap &&
		(q.Layout() == consumequeue.Batch || q.isPlausibleGap(r.physicalOffset, r.queueOffset)) {
		// On a follower, a queue may lack records that were damaged in the master's log. For example, if offset 7 was
		// damaged, offset 8 arrives right after offset 6. Add a placeholder for 7, so that each record has the same
		// queue offset as at the master.
		q.fillGap(d.logger, r.queueOffset)
		result, pending = q.put(r, following...)
	}
	switch result {
	case consumequeue.Appended:
		d.dispatched.addUnsavedLocked(q, pending)
	case consumequeue.Duplicate:
		// The queue was removed after the record was appended. Ignore the record.
	default:
		d.logger.Error("message does not follow the last one of its queue and cannot be read there; 'goddard verify "+
			"--rebuild' of the stopped store adds it",
			"topic", q.name().Topic, "queue", q.name().QueueID, "offset", r.queueOffset, "expected_offset", q.End())
	}
	return result == consumequeue.Appended
}

// fillGap adds placeholder entries for lost messages, so that the queue continues at the given queue offset.
func (q *queue) fillGap(logger *slog.Logger, next int64) {
	q.logLost(logger, q.End(), next-q.End())
	q.Fill(next)
}

func (q *queue) logLost(logger *slog.Logger, offset, count int64) {
	logger.Warn("messages of a queue are lost: the commit log does not have them", "topic", q.name().Topic,
		"queue", q.name().QueueID, "offset", offset, "count", count)
}

// addUnsavedLocked notes that q has pendingBytes of entries that are not written to its file yet.
func (d *dispatched) addUnsavedLocked(q *queue, pendingBytes int) {
	if !q.unsaved {
		q.unsaved = true
		d.unsaved = append(d.unsaved, q)
	}
	if pendingBytes >= d.saveBytes && !q.dueForSave {
		q.dueForSave = true
		d.dueForSave = append(d.dueForSave, q)
	}
}

func (d *dispatched) addUnsaved(q *queue, pending int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.addUnsavedLocked(q, pending)
}

// takeDueForSave returns the queues that should write their new entries to disk now, because they have collected enough
// of them in memory. It clears d.dueForSave, so the caller must save these queues.
func (d *dispatched) takeDueForSave() []*queue {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := d.dueForSave
	d.dueForSave = nil
	for _, q := range list {
		q.dueForSave = false
	}
	return list
}

// takeUnsaved returns all queues with entries that are not written to their files yet, and stops tracking them. The
// caller must save them.
func (d *dispatched) takeUnsaved() []*queue {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.takeUnsavedLocked()
}

func (d *dispatched) takeUnsavedLocked() []*queue {
	list := d.unsaved
	d.unsaved, d.dueForSave = nil, nil
	for _, q := range list {
		q.unsaved, q.dueForSave = false, false
	}
	return list
}

// scanFrom returns the physical offset at which recovery will start to read the log after a crash. The caller saves the
// result in a new checkpoint.
//
// All records below checkpointOffset are already saved in their queues, so recovery could start there. But it starts
// roughly 16 MiB (the constant scanBack) earlier, to check that part of the log for damage.
func (d *dispatched) scanFrom(checkpointOffset, logMin int64) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(d.scanStarts) > 1 && d.scanStarts[1] <= checkpointOffset-scanBack {
		d.scanStarts = d.scanStarts[1:]
	}
	if len(d.scanStarts) == 0 {
		return checkpointOffset
	}
	return max(d.scanStarts[0], logMin)
}
