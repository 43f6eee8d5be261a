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

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// checkpointer writes queues to their files and makes checkpoints. A checkpoint is a durable state of the store from
// which recovery can start.
//
// New units (queue entries) are kept in memory at first. A background goroutine saves each queue that has enough new
// units to be worth a write. A checkpoint syncs the log, and saves and syncs all queues. It then records in the
// checkpoint file up to which offsets the log, the queues and the key index are durable.
type checkpointer struct {
	config     func() *Config
	replicated bool // is Deps.Replicated
	logger     *slog.Logger
	log        *commitlog.Log
	checksums  *logChecksums
	sets       queueSets
	queueSums  *blocksum.Dir
	progress   *dispatched
	index      *indexer    // is nil if the key index is disabled
	refuse     func(error) // sets or clears the reason to refuse messages

	wakeup    wakeup
	end       atomic.Int64 // is the physical offset up to which the last checkpoint covers the log
	threshold atomic.Int64 // is the number of log bytes above end at which the next checkpoint is due

	// mu is held while queues are saved and while a checkpoint is made. It guards the fields below.
	mu         vsync.Mutex
	file       *checkpointFile
	last       time.Time           // is the time of the last checkpoint
	unsynced   []*queue            // lists the queues that were saved but not synced since
	long       map[*queue]struct{} // holds the queues that may have several files; only their files can expire
	lastAtOpen int64               // is the physical offset of the last record at Open, or 0 if there was none
	saveFault  faultlog.Fault
}

const (
	saveInterval = time.Second
	// maxUnsavedBytes is the target for the size of all unsaved units. At twice this size, all queues are saved.
	maxUnsavedBytes = 8 << 20
	// refuseUnsavedBytes is the size of unsaved units at which messages are refused, if queues cannot be saved.
	refuseUnsavedBytes = 64 << 20
	// maxSingleSyncs is the maximum number of queues that are synced one by one. For more queues, the whole file system
	// is synced.
	maxSingleSyncs = 64
	// logBytesPerQueue makes checkpoints rarer if many queues are unsaved. A checkpoint is not due by size until the
	// log has grown by this many bytes for each unsaved queue.
	logBytesPerQueue = 64 << 10
	// maxUncoveredBytes is the limit for the growth of the log that logBytesPerQueue can demand.
	maxUncoveredBytes = 1 << 30
)

// queueSets holds the set of simple queues and the set of batch queues, indexed by consumequeue.Layout.
type queueSets [2]*consumequeue.Set

// unsavedBytes returns the size of the units that are in memory only.
func (s *queueSets) unsavedBytes() int64 {
	return s[consumequeue.Simple].UnsavedBytes() + s[consumequeue.Batch].UnsavedBytes()
}

// count returns the number of queues that have messages, and the total number of their units. The next start compares
// these totals with the files to detect missing or truncated queues. No records may be dispatched during the call.
func (s *queueSets) count() (queues, units int64) {
	for _, set := range s {
		queues += set.Queues()
		units += set.Units()
	}
	return queues, units
}

// dispatched wakes the background goroutine after a group of records was added to the queues. end is the physical
// offset at which the group ends.
func (c *checkpointer) dispatched(end int64) {
	muchUnsaved := c.sets.unsavedBytes() >= 2*maxUnsavedBytes
	if end-c.end.Load() >= c.threshold.Load() || muchUnsaved {
		c.wakeup.wakeNow()
		return
	}
	c.wakeup.notify()
}

// run saves queues and makes checkpoints until ctx ends.
func (c *checkpointer) run(ctx context.Context) { c.wakeup.run(ctx, c.work) }

// work saves the queues that have enough unsaved units, and makes a checkpoint if one is due. It returns the time until
// the next call, or 0 if nothing is left to do.
func (c *checkpointer) work() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checksums.report(c.checksums.Save())
	err := c.saveLocked(c.progress.takeDueForSave())
	muchUnsaved := c.sets.unsavedBytes() >= 2*maxUnsavedBytes
	// Once packed queues are saved, one more sync turns that into a checkpoint. Without it, recovery would have to
	// remove the saved units from each queue, and add them again.
	due := c.dueLocked() || (muchUnsaved && c.sets[consumequeue.Simple].Packed())
	if err == nil && !due && muchUnsaved {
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
		c.saveFault.Failed(c.logger, slog.LevelWarn, "cannot save consume queues; messages are safe in the commit log",
			"err", err)
		return saveInterval
	}
	c.saveFault.Resolved(c.logger, "consume queues can be saved again")
	if c.upToDateLocked() {
		return 0
	}
	return saveInterval
}

// dueLocked reports whether it is time for a checkpoint. That is the case if recovery would have to read much of the
// log, or if the last checkpoint is old and the log has grown since.
func (c *checkpointer) dueLocked() bool {
	d := c.progress
	d.mu.Lock()
	end := d.end
	unsaved := len(d.unsaved)
	d.saveBytes = max(min(maxUnsavedBytes/max(unsaved, 1), maxSaveBytes), minSaveBytes)
	d.mu.Unlock()
	flushing := &c.config().Flushing
	threshold := max(flushing.CheckpointBytes, min(int64(unsaved)*logBytesPerQueue, maxUncoveredBytes))
	c.threshold.Store(threshold)
	uncovered := end - c.end.Load()
	return uncovered >= threshold || (uncovered > 0 && time.Since(c.last) >= flushing.QueueThorough)
}

// upToDateLocked reports whether the checkpoint file describes the present state.
func (c *checkpointer) upToDateLocked() bool {
	c.progress.mu.Lock()
	defer c.progress.mu.Unlock()
	flushed, _ := c.log.Flushed()
	// If these offsets are equal, Mark.Readable is up to date as well.
	return c.progress.end == c.end.Load() && flushed == c.file.mark.Flushed
}

// recordFlushedLocked writes to the checkpoint file up to which offset the log is synced, and up to which offset it is
// readable. Recovery needs the synced offset to judge an invalid record. Below that offset, the record is damaged.
// Above it, the record was being written when the machine stopped.
func (c *checkpointer) recordFlushedLocked() error {
	flushed, _ := c.log.Flushed()
	readable := c.log.Confirmed()
	m := c.file.mark
	unchanged := flushed == m.Flushed && readable == m.Readable
	if m.Number == 0 || unchanged {
		return nil
	}
	m.Flushed = flushed
	m.Readable = readable
	m.Clean = false
	return c.file.writeMark(m)
}

// cutLocked lowers the synced offset in the checkpoint file to end. It is called before the log is truncated there.
// Otherwise recovery would take the removed part for damage.
func (c *checkpointer) cutLocked(end int64) error {
	m := c.file.mark
	m.Flushed = min(m.Flushed, end)
	m.Clean = false
	return c.file.syncMark(m)
}

// checkFile writes the checkpoint file again if it is damaged, and reports whether it was.
func (c *checkpointer) checkFile() (repaired bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if intact, err := c.file.intact(); intact || err != nil {
		return false, err
	}
	c.logger.Warn("the checkpoint file was damaged, and is written again", "file", c.config().checkpointPath())
	return true, c.file.writeBoth(c.file.java, c.file.mark)
}

// saveAll saves all queues.
func (c *checkpointer) saveAll() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.saveLocked(c.progress.takeUnsaved())
}

// saveLocked saves the listed queues, and stops at the first error. The queue that has failed and all remaining queues
// go back into the list of unsaved queues.
func (c *checkpointer) saveLocked(list []*queue) error {
	var failed error
	for _, q := range list {
		if failed == nil {
			failed = q.Save()
			if failed == nil {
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
		q.unsynced = true
		c.unsynced = append(c.unsynced, q)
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

// checkpoint writes a checkpoint now. final is true for the last checkpoint, when the store is being closed.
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
	end := d.end
	lastRecord, lastTime := d.lastRecord, d.lastTime
	m := Mark{Dispatched: end, Readable: end, Clean: final}
	m.Queues, m.Units = c.sets.count()
	unsaved := d.takeUnsavedLocked()
	d.mu.Unlock()

	if err := c.syncLocked(unsaved, end); err != nil {
		return err
	}
	j := c.file.java
	var logTime int64
	m.Flushed, logTime = c.log.Flushed()
	if logTime > 0 {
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
		m.Index = c.file.mark.Index
		m.IndexPos = end
	}
	m.ScanFrom = d.scanFrom(end, c.log.Min())
	if err := c.file.write(j, m); err != nil {
		return err
	}
	// Without the second copy, damage to the first would bring back the previous checkpoint.
	if err := c.file.writeMark(m); err != nil {
		return err
	}
	c.end.Store(end)
	return nil
}

// syncLocked syncs the log up to the physical offset end. It then saves the unsaved queues, and syncs the checksums
// and all queues that have changed.
func (c *checkpointer) syncLocked(unsaved []*queue, end int64) error {
	if err := c.log.SyncTo(end); err != nil {
		return errors.Join(err, c.saveLocked(unsaved))
	}
	if err := c.saveLocked(unsaved); err != nil {
		return err
	}
	c.checksums.report(c.checksums.Sync())
	if len(c.unsynced) > maxSingleSyncs {
		// Many queues have changed. A sync of their whole file system takes one system call instead of thousands.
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
	c.queueSums.Sync()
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

// removeExpired removes those files of the given queues whose messages are no longer in the log. All queues must belong
// to one set. removeExpired also subtracts the removed units from the total in the checkpoint file. Otherwise the next
// start would find units missing, and would rebuild all queues.
func (c *checkpointer) removeExpired(logMin int64, queues ...*queue) (removed int64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, q := range queues {
		n, failed := q.RemoveExpired(logMin)
		removed += n
		err = cmp.Or(err, failed)
	}
	if removed > 0 && queues[0].Packed() {
		err = errors.Join(err, c.sets[consumequeue.Simple].SyncAll())
		c.wakeup.notify() // Let the background goroutine compact the shared files of the packed queues.
	}
	if removed == 0 || c.file.mark.Number == 0 {
		return removed, err
	}
	m := c.file.mark
	m.Units -= removed
	return removed, errors.Join(err, c.file.syncMark(m))
}

// begin initializes the checkpointer with the state that recovery has found. The existing checkpoint covers the records
// below end. The queues may have units that are saved but not synced. lastRecord is the physical offset of the last
// record in the log.
func (c *checkpointer) begin(end, lastRecord int64, queues []*queue) {
	for _, q := range queues {
		c.savedLocked(q)
	}
	c.last = time.Now()
	c.lastAtOpen = max(lastRecord, 0)
	c.end.Store(end)
}

// replace writes a checkpoint at the end of the log that replaces all earlier checkpoints. Recovery calls it before the
// store accepts messages.
func (c *checkpointer) replace(end int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.progress
	d.mu.Lock()
	lastRecord, lastTime := d.lastRecord, d.lastTime
	m := Mark{Dispatched: end, Readable: end, Flushed: end}
	m.Queues, m.Units = c.sets.count()
	unsaved := d.takeUnsavedLocked()
	d.mu.Unlock()
	if err := c.syncLocked(unsaved, 0); err != nil {
		return err
	}
	j := c.file.java
	j.QueueTime, j.QueuePhysical = lastTime, lastRecord
	j.Confirm = c.lastAtOpen
	if c.index != nil {
		// The key index keeps its content and its position, so that no record is added to it twice.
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
	c.end.Store(end)
	return nil
}
