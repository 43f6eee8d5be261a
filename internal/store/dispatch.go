// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"log/slog"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// dispatched records how far the log has been dispatched to the queues, and which queues have units that are not saved.
type dispatched struct {
	mu vsync.Mutex // held while a group is dispatched

	end        int64   // the queues hold all records below this physical offset, in memory at least
	sum        int64   // of fieldChecksum of the records up to end
	lastRecord int64   // start of the last record
	lastTime   int64   // its store time, ms
	scanStarts []int64 // ends of some groups, ascending: offsets from which the log can be scanned; see scanFrom
	bits       []byte  // scratch memory for the filter bits of one record

	unsaved   []*queue // queues with units to save
	large     []*queue // those of them that have at least saveBytes
	saveBytes int
}

// saveBytes is the number of unsaved bytes of one queue that are worth a write: normally two pages. With many queues that
// would take much memory. Then it is lower, so that all queues together have about maxUnsavedBytes.
const (
	maxSaveBytes = 8 << 10
	minSaveBytes = 24 * consumequeue.UnitSize
)

// scanBack is how many bytes below a checkpoint recovery scans again, to detect damage in the last records.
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
}

// dispatch adds a group of records, which just became readable, to their queues and reports their arrival. The log calls it
// for one group at a time, in order.
func (d *dispatcher) dispatch(entries []commitlog.Entry, end int64) {
	lmqs := d.cfg.Load().dispatchesLMQs()
	p := d.dispatched
	p.mu.Lock()
	for i := range entries {
		e := &entries[i]
		p.sum += fieldChecksum(e.Record)
		if !e.Queued {
			continue
		}
		q := e.Counter.Owner.(*queue)
		r := queueRecord{
			physicalOffset: e.PhysicalOffset, queueOffset: e.QueueOffset, size: int32(len(e.Record)), messages: e.Messages,
			tagsCode: e.TagsCode, storeTime: e.StoreTimestamp,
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
	if n := len(entries); n > 0 && entries[n-1].StoreTimestamp > 0 { // otherwise it is the unused end of a file, or damaged, copied from a master
		p.lastRecord, p.lastTime = entries[n-1].PhysicalOffset, entries[n-1].StoreTimestamp
	}
	if n := len(p.scanStarts); n == 0 || end-p.scanStarts[n-1] >= scanBack/2 {
		p.scanStarts = append(p.scanStarts, end)
	}
	p.mu.Unlock()

	d.checkpoints.dispatched(end)
	if d.index != nil {
		d.index.dispatched(end, end-begin)
	}
	for i := range entries {
		e := &entries[i]
		if !e.Queued {
			d.reportState(e)
			continue
		}
		q := e.Counter.Owner.(*queue)
		d.state.Arrived(Arrival{
			Topic: q.name().Topic, QueueID: q.name().QueueID, Next: e.QueueOffset + int64(e.Messages), PhysicalOffset: e.PhysicalOffset,
			TagsCode: e.TagsCode, StoreTimestamp: e.StoreTimestamp, Record: e.Record,
		})
		if e.LMQs != nil && lmqs {
			d.reportLMQArrivals(e)
		}
	}
}

// putLocked adds a new record to its queue. If messages before it are missing, they were damaged in the log of the master.
func (d *dispatcher) putLocked(q *queue, r *queueRecord) {
	result, pending := q.put(r)
	if result == consumequeue.Gap && (q.Layout() == consumequeue.Batch || q.canLack(r.physicalOffset, r.queueOffset)) {
		q.fillGap(d.logger, r.queueOffset)
		result, pending = q.put(r)
	}
	switch result {
	case consumequeue.Appended:
		d.dispatched.addUnsavedLocked(q, pending)
	case consumequeue.Duplicate: // the queue was removed meanwhile
	default:
		d.logger.Error("message does not follow the last one of its queue and cannot be read there; 'goddard verify --rebuild' of the stopped store adds it",
			"topic", q.name().Topic, "queue", q.name().QueueID, "offset", r.queueOffset, "expected_offset", q.End())
	}
}

// fillGap adds fillers for lost messages, up to the next offset that the log has.
func (q *queue) fillGap(logger *slog.Logger, next int64) {
	q.logLost(logger, q.End(), next-q.End())
	q.Fill(next)
}

func (q *queue) logLost(logger *slog.Logger, offset, count int64) {
	logger.Warn("messages of a queue are lost: the commit log does not have them", "topic", q.name().Topic, "queue", q.name().QueueID, "offset", offset, "count", count)
}

// addUnsavedLocked notes that a queue has so many bytes of units to save.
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

// takeLarge returns the queues that are worth a write and clears their list.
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

// takeUnsaved returns all queues with units to save and clears both lists.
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

// scanFrom returns where recovery starts to scan the log if it starts from a checkpoint at end: about scanBack below it, so
// that damage in the last records is detected although the queues have them already.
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
