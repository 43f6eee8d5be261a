// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// checkpointer writes queues to their files and makes checkpoints: states of the store from which recovery can start.
//
// Units of queues are kept in memory first. The background goroutine saves queues that have enough of them to be worth
// a write. A checkpoint makes the log durable, saves and syncs all queues, and then records in the checkpoint file how
// far log, queues and index are durable.
type checkpointer struct {
	config     func() *Config
	replicated bool // is Deps.Replicated
	logger     *slog.Logger
	fs         vfs.FS
	log        *commitlog.Log
	sets       queueSets
	progress   *dispatched
	index      *indexer    // nil: no index
	refuse     func(error) // sets or clears the reason to refuse messages

	wakeup    wakeup
	end       atomic.Int64 // the last checkpoint covers the records below
	threshold atomic.Int64 // bytes of log above end after which a checkpoint is due

	mu         vsync.Mutex // held while queues are saved and while a checkpoint is made; guards what follows
	file       *checkpointFile
	last       time.Time           // of the last checkpoint
	sumBefore  int64               // dispatched.sum at the last checkpoint
	unsynced   []*queue            // saved since they were synced
	long       map[*queue]struct{} // queues that may have more than one file; only those have files that expire
	lastAtOpen int64               // start of the last record when the store was opened; 0: there was none
	saveFault  faultlog.Fault
}

const (
	saveInterval       = time.Second
	maxUnsavedBytes    = 8 << 20  // of units in memory; above twice as much all queues are saved
	refuseUnsavedBytes = 64 << 20 // above this, and while queues cannot be saved, messages are refused
	maxSingleSyncs     = 64       // queues that are synced one by one; for more, the whole file system is synced
	logBytesPerQueue   = 64 << 10 // with many unsaved queues a checkpoint waits for so much log per queue,
	maxUncoveredBytes  = 1 << 30  // but at most for this much
)

// queueSets are the simple and the batch queues, by layout.
type queueSets [2]*consumequeue.Set

// unsavedBytes returns the size of the units that are in memory only.
func (s *queueSets) unsavedBytes() int64 {
	return s[consumequeue.Simple].UnsavedBytes() + s[consumequeue.Batch].UnsavedBytes()
}

// count returns the number of queues that have messages, and of their units. The next start compares these totals to detect
// missing or short queues. No group may be dispatched meanwhile.
func (s *queueSets) count() (queues, units int64) {
	for _, set := range s {
		queues, units = queues+set.Queues(), units+set.Units()
	}
	return queues, units
}

// dispatched is called after each dispatched group, with the log's end.
func (c *checkpointer) dispatched(end int64) {
	if end-c.end.Load() >= c.threshold.Load() || c.sets.unsavedBytes() >= 2*maxUnsavedBytes {
		c.wakeup.wakeNow()
		return
	}
	c.wakeup.notify()
}

// run saves queues and makes checkpoints until ctx ends.
func (c *checkpointer) run(ctx context.Context) { c.wakeup.run(ctx, c.work) }

// work saves the queues that are worth it, and makes a checkpoint if one is due.
func (c *checkpointer) work() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.saveLocked(c.progress.takeLarge())
	due := c.dueLocked()
	if err == nil && !due && c.sets.unsavedBytes() >= 2*maxUnsavedBytes {
		err = c.saveLocked(c.progress.takeUnsaved())
	}
	if err == nil && due {
		err = c.checkpointLocked(false)
	} else if err == nil {
		err = c.recordFlushedLocked()
	}
	if err == nil {
		err = c.sets[consumequeue.Simple].Compact()
	}
	if err != nil && c.sets.unsavedBytes() >= refuseUnsavedBytes {
		c.refuse(fmt.Errorf("consume queues cannot be saved: %w", err))
	} else {
		c.refuse(nil)
	}
	if err != nil {
		c.saveFault.Failed(c.logger, slog.LevelWarn, "cannot save consume queues; messages are safe in the commit log", "err", err)
		return saveInterval
	}
	c.saveFault.Resolved(c.logger, "consume queues can be saved again")
	if c.upToDateLocked() {
		return 0
	}
	return saveInterval
}

// dueLocked reports whether it is time for a checkpoint: recovery would have to read much of the log, or the last
// checkpoint is old.
func (c *checkpointer) dueLocked() bool {
	d := c.progress
	d.mu.Lock()
	end, unsaved := d.end, len(d.unsaved)
	d.saveBytes = max(min(maxUnsavedBytes/max(unsaved, 1), maxSaveBytes), minSaveBytes)
	d.mu.Unlock()
	flushing := &c.config().Flushing
	threshold := max(flushing.CheckpointBytes, min(int64(unsaved)*logBytesPerQueue, maxUncoveredBytes))
	c.threshold.Store(threshold)
	uncovered := end - c.end.Load()
	return uncovered >= threshold || uncovered > 0 && time.Since(c.last) >= flushing.QueueThorough
}

// upToDateLocked reports whether the checkpoint file describes the present state.
func (c *checkpointer) upToDateLocked() bool {
	c.progress.mu.Lock()
	defer c.progress.mu.Unlock()
	flushed, _ := c.log.Flushed()
	return c.progress.end == c.end.Load() && flushed == c.file.mark.Flushed // the mark has the same Readable then
}

// recordFlushedLocked writes to the checkpoint file how far the log is durable, and how far it is readable. Recovery needs the first
// to tell damage, below, from a record that was being written when the machine stopped, above.
func (c *checkpointer) recordFlushedLocked() error {
	c.progress.mu.Lock()
	sum, sumEnd := c.progress.sum-c.sumBefore, c.progress.end
	c.progress.mu.Unlock()
	flushed, _ := c.log.Flushed()
	readable, m := c.log.Confirmed(), c.file.mark
	if m.Number == 0 || flushed == m.Flushed && readable == m.Readable && sumEnd <= max(m.SumEnd, m.Dispatched) {
		return nil
	}
	m.Flushed, m.Readable, m.Clean, m.Sum, m.SumEnd = flushed, readable, false, sum, sumEnd
	return c.file.writeMark(m)
}

// cutLocked is called before the log is cut at a physical offset. Otherwise recovery would take the missing part for damage.
func (c *checkpointer) cutLocked(end int64) error {
	m := c.file.mark
	m.Flushed, m.Clean = min(m.Flushed, end), false
	return errors.Join(c.file.writeMark(m), c.file.file.Datasync())
}

// saveAll saves all queues.
func (c *checkpointer) saveAll() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.saveLocked(c.progress.takeUnsaved())
}

// saveLocked saves queues, up to the first error. The rest is put back into the list of unsaved queues.
func (c *checkpointer) saveLocked(list []*queue) error {
	var failed error
	for _, q := range list {
		if failed == nil {
			if failed = q.Save(); failed == nil {
				c.savedLocked(q)
				continue
			}
		}
		c.progress.addUnsaved(q, maxSaveBytes)
	}
	return failed
}

// savedLocked notes that the files of a queue may have changed.
func (c *checkpointer) savedLocked(q *queue) {
	if !q.unsynced && q.Dirty() {
		q.unsynced, c.unsynced = true, append(c.unsynced, q)
	}
	if q.Files() > 1 {
		c.long[q] = struct{}{}
	}
}

// longQueues returns the queues that have more than one file.
func (c *checkpointer) longQueues() []*queue {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.long, func(q *queue, _ struct{}) bool { return q.Removed() || q.Files() < 2 })
	return slices.Collect(maps.Keys(c.long))
}

// covers reports whether the last checkpoint covers all records below a physical offset.
func (c *checkpointer) covers(physicalOffset int64) bool { return physicalOffset <= c.end.Load() }

// checkpoint writes a checkpoint now. final: the store is being closed, and this is the last one.
func (c *checkpointer) checkpoint(final bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.checkpointLocked(final)
}

// checkpointLocked syncs everything that was derived from the records dispatched so far, and then writes the
// checkpoint file.
func (c *checkpointer) checkpointLocked(final bool) error {
	c.last = time.Now()
	if final && c.index != nil {
		if err := c.index.close(); err != nil {
			return err
		}
	}
	d := c.progress
	d.mu.Lock()
	end, lastRecord, lastTime, sum := d.end, d.lastRecord, d.lastTime, d.sum
	m := Mark{Dispatched: end, Readable: end, Clean: final}
	m.Queues, m.Units = c.sets.count()
	unsaved := d.takeUnsavedLocked()
	d.mu.Unlock()

	if err := c.syncLocked(unsaved, end); err != nil {
		return err
	}
	j := c.file.java
	var logTime int64
	if m.Flushed, logTime = c.log.Flushed(); logTime > 0 {
		j.LogTime = logTime
	}
	j.Confirm = max(j.Confirm, c.lastAtOpen)
	if lastTime > 0 {
		j.QueueTime, j.QueuePhysical = lastTime, lastRecord
	}
	if c.index != nil {
		m.Index, m.IndexPos = c.index.durable()
		j.IndexTime = m.Index.Header.EndTime
	} else {
		m.Index, m.IndexPos = c.file.mark.Index, end
	}
	m.ScanFrom = d.scanFrom(end, c.log.Min())
	if err := c.file.write(j, m); err != nil {
		return err
	}
	c.sumBefore = sum
	c.end.Store(end)
	return nil
}

// syncLocked syncs the log up to end, and saves and syncs queues.
func (c *checkpointer) syncLocked(unsaved []*queue, end int64) error {
	if err := c.log.SyncTo(end); err != nil {
		return errors.Join(err, c.saveLocked(unsaved))
	}
	if err := c.saveLocked(unsaved); err != nil {
		return err
	}
	if len(c.unsynced) > maxSingleSyncs {
		if err := c.syncFileSystems(); err != nil {
			return fmt.Errorf("sync consume queues: %w", err)
		}
		for _, q := range c.unsynced {
			q.MarkSynced()
		}
	} else {
		for _, q := range c.unsynced {
			if err := q.Sync(); err != nil {
				return err
			}
		}
	}
	for _, q := range c.unsynced {
		q.unsynced = false
	}
	c.unsynced = nil
	return nil
}

// syncFileSystems syncs the file systems that hold unsynced queues.
func (c *checkpointer) syncFileSystems() error {
	var used [len(c.sets)]bool
	for _, q := range c.unsynced {
		used[q.Layout()] = true
	}
	for layout, set := range c.sets {
		if !used[layout] {
			continue
		}
		if err := set.SyncAll(); err != nil {
			return err
		}
	}
	return nil
}

// removeExpired removes files of queues of one set whose messages are no longer in the log, and subtracts their units from the
// totals in the checkpoint file: otherwise the next start would find units missing and rebuild all queues.
func (c *checkpointer) removeExpired(logMin int64, queues ...*queue) (removed int64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, q := range queues {
		n, failed := q.RemoveExpired(logMin)
		removed, err = removed+n, cmp.Or(err, failed)
	}
	if removed > 0 && queues[0].Packed() {
		err = errors.Join(err, c.sets[consumequeue.Simple].SyncAll())
		c.wakeup.notify() // for the compaction
	}
	if removed == 0 || c.file.mark.Number == 0 {
		return removed, err
	}
	m := c.file.mark
	m.Units -= removed
	return removed, errors.Join(err, c.file.writeMark(m), c.file.file.Datasync())
}

// begin starts from the state that recovery found: the present checkpoint covers the records below end, and the queues may
// have units that are saved but not synced. lastRecord is the start of the log's last record.
func (c *checkpointer) begin(end, lastRecord int64, queues []*queue) {
	for _, q := range queues {
		c.savedLocked(q)
	}
	c.last = time.Now()
	c.lastAtOpen = max(lastRecord, 0)
	c.end.Store(end)
}

// replace writes a checkpoint at the log's end, before the store accepts messages, which replaces all earlier ones.
func (c *checkpointer) replace(end int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.progress
	d.mu.Lock()
	lastRecord, lastTime, sum := d.lastRecord, d.lastTime, d.sum
	m := Mark{Dispatched: end, Readable: end, Flushed: end}
	m.Queues, m.Units = c.sets.count()
	unsaved := d.takeUnsavedLocked()
	d.mu.Unlock()
	if err := c.syncLocked(unsaved, 0); err != nil {
		return err
	}
	j := c.file.java
	j.QueueTime, j.QueuePhysical, j.Confirm = lastTime, lastRecord, c.lastAtOpen
	if c.index != nil {
		// The index stays as it is. Records that it has already are not added twice.
		m.IndexPos = c.index.pos.Load()
		var err error
		if m.Index, err = c.index.x.Checkpoint(); err != nil {
			return err
		}
		c.index.begin(m.IndexPos, m.Index)
		j.IndexTime = m.Index.Header.EndTime
	} else {
		m.IndexPos = end
	}
	m.ScanFrom = d.scanFrom(end, c.log.Min())
	if err := c.file.writeBoth(j, m); err != nil {
		return err
	}
	c.sumBefore = sum
	c.end.Store(end)
	return nil
}
