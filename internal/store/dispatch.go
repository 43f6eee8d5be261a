// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// dispatched tracks how far the log's records have been added to their queues, and which queues have entries that are
// not written to their files yet.
type dispatched struct {
	mu vsync.Mutex // is held while a group of records is dispatched

	end        int64 // is a physical offset; all records below it are in their queues, at least in memory
	lastRecord int64 // is the physical offset of the last dispatched record
	lastTime   int64 // is the store time of the last dispatched record, in milliseconds
	// scanStarts lists positions in the log at which recovery could start its scan after a crash, in ascending order.
	// Each is the physical offset at which a record begins. The method scanFrom picks one position for each checkpoint.
	scanStarts []int64
	bits       []byte // is a reusable buffer for the result of Deps.FilterBits

	unsaved []*queue // lists the queues with entries that are not written to their files yet
	// large lists the queues that have collected at least saveBytes bytes of new entries in memory. These entries are
	// now due to be written to the queues' files.
	large     []*queue
	saveBytes int
}

// maxSaveBytes and minSaveBytes are the limits of dispatched.saveBytes. That field says how many bytes of new entries a
// queue buffers in memory before the checkpointer writes them to the queue's file.
//
// To limit the total memory, saveBytes is 8 MiB (maxUnsavedBytes) divided by the number of queues that buffer entries.
// For example, it is 4 KiB for 2,048 queues.
const (
	maxSaveBytes = 8 << 10
	minSaveBytes = 24 * consumequeue.UnitSize
)

// scanBack is the approximate number of bytes before the last checkpoint that recovery also scans. The records in that
// range are already in their queues. Recovery reads them again to detect damage.
const scanBack = 16 << 20

// dispatcher adds records that have become readable to their queues, and reports the new messages to the broker.
type dispatcher struct {
	cfg         *atomic.Pointer[Config]
	logger      *slog.Logger
	state       State
	units       *unitBuilder
	dispatched  *dispatched
	checkpoints *checkpointer
	index       *indexer // nil if the key index is disabled
	superseded  []bool   // is a buffer that findSuperseded reuses for its result
}

// dispatch adds each message in entries to its queue, and reports the message to the broker with State.Arrived. The
// entries are a batch of log records that have just become readable, and end is the physical offset after that batch.
// The commit log calls dispatch for one batch at a time, in the order of the log.
func (d *dispatcher) dispatch(entries []commitlog.Entry, end int64) {
	lmqs := d.cfg.Load().dispatchesLMQs()
	p := d.dispatched
	p.mu.Lock()
	for i := range entries {
		e := &entries[i]
		if !e.Queued {
			continue
		}
		q := e.Counter.Owner.(*queue)
		r := queueRecord{
			physicalOffset: e.PhysicalOffset,
			queueOffset:    e.QueueOffset,
			size:           int32(len(e.Record)),
			messages:       e.Messages,
			tagsCode:       e.TagsCode,
			storeTime:      e.StoreTimestamp,
		}
		if q.HasExt() {
			p.bits = d.units.addExt(q, &r, e.Properties(), p.bits)
		}
		d.putLocked(q, &r)
		if e.LMQs != nil && lmqs {
			d.dispatchLMQsLocked(e)
		}
	}
	begin := p.end
	p.end = end
	// Remember the position and the store time of the batch's last entry. The checkpoint saves them as a pair.
	//
	// Skip this if the entry is a placeholder, which has no store time. A follower adds a placeholder for a message
	// that was lost in a damaged part of the master's log, so that it never reuses that message's queue offset.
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

// findSuperseded finds the new messages for which waiting consumers need not be woken. Element i of the result is true
// if the message entries[i] is superseded: a later message in the list has the same queue and tag. That later message
// wakes the same consumers.
//
// The method compares each message only with the next one of its queue. So if a queue gets the tags A, B, A, the first
// A is not marked as superseded. Such a miss only causes a needless wake-up.
func (d *dispatcher) findSuperseded(entries []commitlog.Entry) []bool {
	d.superseded = slices.Grow(d.superseded[:0], len(entries))[:len(entries)]
	var following [32]*commitlog.Entry // holds the nearest later entry of each queue, indexed by queue ID % 32
	for i := len(entries) - 1; i >= 0; i-- {
		e := &entries[i]
		if !e.Queued {
			d.superseded[i] = false
			continue
		}
		slot := uint(e.Counter.Owner.(*queue).name().QueueID) % uint(len(following))
		next := following[slot]
		d.superseded[i] = next != nil && next.Counter == e.Counter && next.TagsCode == e.TagsCode
		following[slot] = e
	}
	return d.superseded
}

// putLocked adds a new record to its queue. The caller holds dispatched.mu.
//
// On a follower, a queue may lack records that were damaged in the master's log. For example, if offset 7 was damaged,
// offset 8 arrives right after offset 6. putLocked then adds a placeholder for 7, so that each record has the same
// queue offset as at the master.
//
// If a gap is too large for lost records to explain (see canLack), putLocked logs an error and does not add the record.
// A batch queue accepts a gap of any size.
func (d *dispatcher) putLocked(q *queue, r *queueRecord) {
	result, pending := q.put(r)
	if result == consumequeue.Gap && (q.Layout() == consumequeue.Batch || q.canLack(r.physicalOffset, r.queueOffset)) {
		q.fillGap(d.logger, r.queueOffset)
		result, pending = q.put(r)
	}
	switch result {
	case consumequeue.Appended:
		d.dispatched.addUnsavedLocked(q, pending)
	case consumequeue.Duplicate:
		// A new record gets this result if its queue was removed between the append and this dispatch. Ignore the
		// record.
	default:
		d.logger.Error("message does not follow the last one of its queue and cannot be read there; 'goddard verify "+
			"--rebuild' of the stopped store adds it",
			"topic", q.name().Topic, "queue", q.name().QueueID, "offset", r.queueOffset, "expected_offset", q.End())
	}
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

// addUnsavedLocked notes that a queue has entries that are not written to its file yet. The second argument is
// their size in bytes.
func (d *dispatched) addUnsavedLocked(q *queue, pending int) {
	if !q.unsaved {
		q.unsaved = true
		d.unsaved = append(d.unsaved, q)
	}
	if pending >= d.saveBytes && !q.large {
		q.large = true
		d.large = append(d.large, q)
	}
}

func (d *dispatched) addUnsaved(q *queue, pending int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.addUnsavedLocked(q, pending)
}

// takeLarge returns the queues that have collected enough entries in memory to be written to their files, that
// is, at least saveBytes bytes. It empties d.large, which is the list of these queues.
func (d *dispatched) takeLarge() []*queue {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := d.large
	d.large = nil
	for _, q := range list {
		q.large = false
	}
	return list
}

// takeUnsaved returns all queues with entries that are not written to their files yet. It empties the two lists
// that track such queues, d.unsaved and d.large.
func (d *dispatched) takeUnsaved() []*queue {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.takeUnsavedLocked()
}

func (d *dispatched) takeUnsavedLocked() []*queue {
	list := d.unsaved
	d.unsaved, d.large = nil, nil
	for _, q := range list {
		q.unsaved, q.large = false, false
	}
	return list
}

// scanFrom returns the physical offset at which recovery should start to scan the log. The result is stored in the
// checkpoint that is being written. The first argument is the physical offset of that checkpoint.
//
// The scan starts about scanBack bytes before the checkpoint, so that recovery also detects damage in the last records
// before the checkpoint.
func (d *dispatched) scanFrom(end, logMin int64) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(d.scanStarts) > 1 && d.scanStarts[1] <= end-scanBack {
		d.scanStarts = d.scanStarts[1:]
	}
	if len(d.scanStarts) == 0 {
		return end
	}
	return max(d.scanStarts[0], logMin)
}
