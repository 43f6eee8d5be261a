// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/pack"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/store/keyindex"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// recovery finds the end of the log, and makes queues and index match it.
//
//	log      |----------------------|=============|~~~~~~|
//	       log min              scan from    Dispatched  end
//	queues   loaded from their files .............|  added again
//
// The last checkpoint has a mark: below its Dispatched offset the queues are complete and durable. Units above it are
// discarded, and added again from the log. The scan starts somewhat lower, to detect damage in the last records. If
// there is no mark, because a Java broker was the last to write the store, the scan starts where a Java broker would
// start it. It ends at the first bad record, unless the log is damaged there and continues after it: see
// afterBadRecord.
type recovery struct {
	cfg         *Config
	deps        Deps
	logger      *slog.Logger
	fs          vfs.FS
	handles     *segment.Handles
	log         *commitlog.Log
	sets        queueSets
	queues      *queueTable
	units       *unitBuilder
	index       *indexer // nil if the key index is disabled
	dispatched  *dispatched
	checkpoints *checkpointer
	checksums   *logChecksums
	losses      *losses
	repairLater *skippedRecords

	synced     int64   // is the physical offset up to which addChecksum has synced the log
	badRecords []int64 // holds the physical offsets of the damaged parts that scan has skipped, in ascending order

	ctx     context.Context
	mark    Mark
	crashed bool // the last broker did not stop properly
	logEnd  int64
	visible int64 // records from here on are not added to the queues, see Deps.Replicated
	check   commitlog.Check

	rebuild  bool                // queues are missing or short: rebuild all from the whole log
	gaps     map[*queue]struct{} // queues that lack units from before the start of the scan
	held     map[*queue]*heldRecord
	lastBad  int64           // end of the last damaged part that the present scan has skipped
	skipped  map[string]bool // deleted topics that still have records
	last     int64           // start of the last good record
	lastTime int64
	records  int64
	lastLog  time.Time // when progress was logged
	bits     []byte    // scratch
}

// newRecovery returns the recovery of a store whose files are open. crashed is true if the last stop was not clean.
func (s *Store) newRecovery(ctx context.Context, crashed bool) *recovery {
	r := &recovery{
		cfg:         s.config(),
		deps:        s.deps,
		logger:      s.deps.Logger,
		fs:          s.deps.FS,
		handles:     s.handles,
		log:         s.log,
		sets:        s.sets,
		queues:      s.queueTable,
		units:       s.units,
		index:       s.index,
		dispatched:  s.dispatched,
		checkpoints: s.checkpoints,
		checksums:   s.checksums,
		losses:      s.losses,
		repairLater: &s.skipped,

		ctx: ctx, mark: s.checkpoints.file.mark, crashed: crashed, check: commitlog.CheckFields,
		gaps: make(map[*queue]struct{}), held: make(map[*queue]*heldRecord), skipped: make(map[string]bool), last: -1, lastLog: time.Now(),
		visible: math.MaxInt64,
	}
	if s.deps.Replicated && r.mark.Number > 0 {
		r.visible = max(r.mark.Dispatched, r.mark.Readable, s.log.Min()) // nothing was readable yet if a follower has just begun to copy a log
	}
	switch cfg := s.config(); {
	case cfg.Recovery.CheckSeal:
		r.check |= commitlog.CheckRecordCRC
	case cfg.Recovery.CheckCRC:
		r.check |= commitlog.CheckBody
	}
	return r
}

// run recovers the store. It returns the end of the readable part of the log, and the end of the whole log, where the
// next record is appended. These are its main steps, each with the name of its method:
//
//  1. Look for missing log files, which can prevent the start (checkFiles).
//  2. Find the end of each queue (loadQueues). Remove a queue whose type, simple or batch, differs from its topic's
//     configuration.
//  3. Choose where to start reading the log (scanFrom).
//  4. Read the log, add missing entries to the consume queues, and find the end of the log (scan).
//  5. Remove everything after the end of the log, and make sure that the rest is on disk (truncate).
//  6. Repair the queues that also lack older entries, for example because a queue file was lost (fillGaps).
//  7. Return the key index to its last consistent state (restoreIndex).
//  8. Set the next offset of each queue, and write a checkpoint if the old one is no longer valid (finish).
func (r *recovery) run() (readable, logEnd int64, err error) {
	began := time.Now()
	index, err := r.openQueueIndex()
	if err != nil {
		return 0, 0, err
	}
	defer index.close()
	if err := r.checkFiles(index); err != nil {
		return 0, 0, err
	}
	if r.crashed {
		r.logger.Warn("the previous run of this broker did not stop properly, recovering", "checkpoint", r.mark.Dispatched, "scan_from", r.mark.ScanFrom, "has_checkpoint", r.mark.Number > 0)
	}
	if err := index.apply(); err != nil {
		return 0, 0, err
	}
	if err := r.loadQueues(); err != nil {
		return 0, 0, err
	}
	var apart map[string]bool
	if r.rebuild {
		apart = r.topicsApart()
	}
	from, err := r.scanFrom()
	if err != nil {
		return 0, 0, err
	}
	if logEnd, err = r.scan(from); err != nil {
		return 0, 0, err
	}
	if err := r.decideAllHeld(false); err != nil {
		return 0, 0, err
	}
	end := min(logEnd, r.visible)
	if err := r.checksums.Cut(logEnd); err != nil {
		return 0, 0, err
	}
	if err := r.truncate(from, logEnd); err != nil {
		return 0, 0, err
	}
	r.noteShortenedQueues(index)
	if err := r.fillGaps(from, end); err != nil {
		return 0, 0, err
	}
	if err := r.decideAllHeld(true); err != nil {
		return 0, 0, err
	}
	if err := r.rebuildTwins(apart, from, end); err != nil {
		return 0, 0, err
	}
	if r.index != nil {
		if err := r.restoreIndex(end); err != nil {
			return 0, 0, err
		}
	}
	if err := r.finish(from, end); err != nil {
		return 0, 0, err
	}
	if len(r.skipped) > 0 {
		names := slices.Sorted(maps.Keys(r.skipped))
		r.logger.Info("messages of topics that do not exist were skipped; the topics were deleted, or their settings were lost",
			"topics", len(names), "names", names[:min(len(names), 10)])
	}
	r.logger.Info("store opened", "end", logEnd, "queues", len(r.queues.all()), "scanned_from", from, "scanned_records", r.records,
		"took", time.Since(began).Round(time.Millisecond))
	return end, logEnd, nil
}

// checkFiles checks which files exist, and whether the mark can be used.
func (r *recovery) checkFiles(index *queueIndex) error {
	if holes := r.log.Files().Gaps(); len(holes) > 0 {
		return fmt.Errorf("commit log file %s: restore it under the name that its copy has, "+
			"or move the files before it to another directory to continue without them", segment.Missing(r.log.Files().Path(holes[0])))
	}
	first, logEnd, ok := r.log.Files().Range()
	if err := r.checkLogBegin(first); err != nil {
		return err
	}
	if end := r.deps.End; end > 0 && end < logEnd {
		r.logger.Warn("the end of the commit log is removed", "offset", end)
		logEnd = end
	}
	r.logEnd = logEnd
	if r.deps.End == 0 && r.wasStored(logEnd) {
		if err := r.losses.report(logEnd); err != nil {
			return err
		}
		r.logger.Error("the last files of the commit log are missing; acknowledged messages are lost", "log_end", logEnd, "durable_end", r.mark.Flushed)
	}
	if r.mark.Number > 0 && !r.mark.Clean {
		r.crashed = true
	}
	if r.checkpoints.file.damaged {
		r.logger.Warn("the checkpoint file is damaged, and is written again", "file", r.cfg.checkpointPath())
		r.crashed = true // The mark may be older than the last run.
	}
	if ok && r.checkpoints.file.lost {
		r.logger.Error("checkpoint file is missing or damaged; reading the whole commit log", "file", r.cfg.checkpointPath())
		r.crashed = true
	}
	if ok && r.mark.Number > 0 && r.mark.Dispatched > logEnd {
		r.logger.Error("commit log ends before the last checkpoint, so files were removed; checking all consume queues", "checkpoint", r.mark.Dispatched, "log_end", logEnd)
		r.mark, r.crashed = Mark{}, true
	}
	if !ok && r.mark.Number > 0 && r.mark.Dispatched == 0 {
		return nil
	}
	if !ok {
		// The log is empty. If queues exist, the log files are missing, probably because a disk is not mounted. The
		// broker must not run without the messages on that disk.
		for _, set := range append(r.sets[:], index.packed) {
			names, err := set.List()
			if err != nil {
				return err
			}
			if len(names) > 0 {
				return fmt.Errorf("commit log %v is empty, but there are %d consume queues in %s: is a disk missing? To start with an empty store, remove packedqueue, consumequeue, batchconsumequeue and index",
					r.cfg.LogDirs(), len(names), set.Dir())
			}
		}
		r.mark = Mark{}
	}
	r.mark.ScanFrom = max(r.mark.ScanFrom, first)
	return nil
}

// loadQueues finds the ends of all queues.
func (r *recovery) loadQueues() error {
	var lists [2][]consumequeue.Name
	for layout, set := range r.sets {
		var err error
		if lists[layout], err = set.List(); err != nil {
			return err
		}
	}
	if err := r.removeOtherTypes(&lists); err != nil {
		return err
	}
	r.queues.beginLoad(lists[consumequeue.Simple])
	for _, layout := range []consumequeue.Layout{consumequeue.Batch, consumequeue.Simple} {
		set, names, workers := r.sets[layout], lists[layout], 2*runtime.GOMAXPROCS(0)
		if set.Packed() { // read from beginning to end; more goroutines would only wait for its lock
			workers = 1
		}
		var ahead pack.Prefetcher
		if err := r.parallel(len(names), workers, func(i int) error { return r.loadQueue(set, names[i], &ahead) }); err != nil {
			return err
		}
	}
	if r.mark.Number == 0 {
		return nil
	}
	if queues, units := r.sets.count(); queues != r.mark.Queues || units != r.mark.Units {
		r.logger.Warn("consume queues are missing or incomplete; rebuilding them from the whole commit log",
			"queues", queues, "expected_queues", r.mark.Queues, "units", units, "expected_units", r.mark.Units)
		r.rebuild = true
	}
	return nil
}

// queueTrust returns the arguments for consumequeue.Queue.Load.
func (r *recovery) queueTrust() (int64, consumequeue.Trust) {
	limit, trust := int64(math.MaxInt64), consumequeue.CleanShutdown
	switch {
	case r.crashed && r.mark.Number > 0:
		limit, trust = r.mark.Dispatched, consumequeue.DurableBelowLimit
	case r.mark.Number > 0:
		limit = r.mark.Dispatched // units of later messages are damaged
	case r.crashed:
		limit, trust = r.logEnd, consumequeue.Unknown
	}
	return limit, trust
}

// removeOtherTypes removes queues, also from lists, whose type is not that of their topic. They are built again from the log. A slave can
// have such queues if a topic was created again with another type: the messages are in its log before the settings are in its tables.
func (r *recovery) removeOtherTypes(lists *[2][]consumequeue.Name) error {
	other := func(layout int) func(consumequeue.Name) bool {
		return func(of consumequeue.Name) bool {
			batch, ok := r.deps.Topics.BatchTopic(of.Topic)
			return ok && batch != (consumequeue.Layout(layout) == consumequeue.Batch)
		}
	}
	if !slices.ContainsFunc(lists[0], other(0)) && !slices.ContainsFunc(lists[1], other(1)) {
		return nil
	}
	r.findState()
	for layout, set := range r.sets {
		topics := map[string]bool{}
		lists[layout] = slices.DeleteFunc(lists[layout], func(of consumequeue.Name) bool {
			remove := other(layout)(of)
			if remove {
				topics[of.Topic] = true
			}
			return remove
		})
		for topic := range topics {
			r.logger.Warn("the consume queues of a topic have another type than its attribute queue.type requires; building them again from the commit log",
				"topic", topic, "dir", set.Dir())
			if err := set.RemoveTopic(topic); err != nil {
				return err
			}
			r.rebuild = true
		}
	}
	return nil
}

// findState passes the state records to State.Found that the tables on disk lack.
func (r *recovery) findState() {
	from, end := max(r.deps.State.Saved(), r.log.Min()), min(r.logEnd, r.visible)
	if from >= end {
		return
	}
	sc := r.log.Scan(from, end, r.check)
	defer sc.Close()
	var rec message.Record
	for {
		if _, err := sc.Next(&rec); err != nil {
			return // the end, or damage, which scan reports
		}
		foundState(r.deps.State, &rec)
	}
}

// loadQueue finds the end of one queue.
func (r *recovery) loadQueue(set *consumequeue.Set, of consumequeue.Name, ahead *pack.Prefetcher) error {
	cq, err := set.New(of)
	if err != nil {
		return err
	}
	cq.Prefetch(ahead)
	if err := cq.Load(r.queueTrust()); err != nil {
		return err
	}
	r.queues.mu.Lock()
	defer r.queues.mu.Unlock()
	if r.queues.getLocked(of.Topic, of.ID) != nil {
		return fmt.Errorf("topic %s has simple queues and batch queues: remove its directory in %s or in %s", of.Topic,
			r.sets[consumequeue.Simple].Dir(), r.sets[consumequeue.Batch].Dir())
	}
	r.queues.addLocked(cq)
	return nil
}

// parallel calls do for 0 to n-1 on several goroutines, and returns their first errors.
func (r *recovery) parallel(n, workers int, do func(i int) error) error {
	workers = min(n, workers)
	var wg sync.WaitGroup
	errs := make([]error, workers)
	for w := range workers {
		wg.Go(func() {
			for i := w; i < n && errs[w] == nil; i += workers {
				if errs[w] = r.ctx.Err(); errs[w] == nil {
					errs[w] = do(i)
				}
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// scanFrom returns where the scan starts.
func (r *recovery) scanFrom() (int64, error) {
	first, _, ok := r.log.Files().Range()
	switch {
	case !ok:
		return 0, nil
	case r.mark.Number > 0 && r.crashed:
		return min(r.mark.ScanFrom, max(r.mark.Dispatched, first)), nil
	case r.mark.Number > 0:
		return max(r.mark.Dispatched, first), nil
	case !r.hasSimpleQueues():
		return first, nil
	}
	return r.javaScanFrom(), nil
}

// hasSimpleQueues reports whether there are simple queues. Every broker has some, so otherwise the queues were lost.
func (r *recovery) hasSimpleQueues() bool {
	for _, q := range r.queues.all() {
		if q.Layout() == consumequeue.Simple {
			return true
		}
	}
	return false
}

// javaScanFrom returns where a Java broker would start to scan: at the last log file whose first record was certainly
// in the queues when the broker stopped.
func (r *recovery) javaScanFrom() int64 {
	j := r.checkpoints.file.java
	if j.QueuePhysical > 0 && !r.isRecord(j.QueuePhysical) {
		j.QueuePhysical = 0
	}
	reached := int64(0)
	for _, q := range r.queues.all() {
		reached = max(reached, q.PhysicalEnd())
	}
	starts := r.log.Files().Starts()
	for _, start := range slices.Backward(starts) {
		sc := r.log.Scan(start, r.logEnd, r.check)
		var rec message.Record
		_, err := sc.Next(&rec)
		sc.Close()
		if err != nil || rec.StoreTimestamp <= 0 || rec.PhysicalOffset != start {
			continue
		}
		switch {
		case !r.crashed && start <= reached:
			return start
		case r.crashed && j.QueuePhysical > 0 && start <= j.QueuePhysical:
			return start
		case r.crashed && j.QueuePhysical == 0 && rec.StoreTimestamp <= min(j.LogTime, j.QueueTime)-3000:
			return start
		}
	}
	return starts[0]
}

// isRecord reports whether a record starts at a physical offset.
func (r *recovery) isRecord(at int64) bool {
	sc := r.log.Scan(at, r.logEnd, r.check)
	defer sc.Close()
	var rec message.Record
	_, err := sc.Next(&rec)
	return err == nil && rec.PhysicalOffset == at
}

// truncate truncates log and queues to end, and syncs the log: what the scan read from from on may only be in the page
// cache.
func (r *recovery) truncate(from, end int64) error {
	if r.crashed || r.mark.Number == 0 || end != r.mark.Dispatched {
		if err := r.log.Truncate(end); err != nil {
			return err
		}
		if r.mark.Number > 0 {
			// A sync may have failed before the crash. The kernel treats the data of a failed sync as saved, so another
			// sync alone would not bring it to the disk. So write the newest records again first.
			if err := r.log.Rewrite(max(r.mark.Flushed, r.log.Min()), end); err != nil {
				return err
			}
		}
		if err := r.log.SyncFiles(min(r.mark.Flushed, from), end); err != nil {
			return err
		}
	}
	for _, q := range r.queues.all() {
		if at := q.PhysicalEnd(); at > end || at == 0 && q.End() > 0 {
			if err := q.Save(); err != nil {
				return err
			}
			if err := q.Load(end, consumequeue.DurableBelowLimit); err != nil {
				return err
			}
		}
	}
	return nil
}

// restoreIndex restores a consistent state of the index. Missing records are added in the background.
func (r *recovery) restoreIndex(end int64) error {
	i, logMin := r.index, r.log.Min()
	rebuild := func() error {
		i.begin(logMin, keyindex.Position{})
		return i.x.Clear()
	}
	switch {
	case r.mark.Number > 0 && i.x.Complete(r.mark.Index):
		pos := r.mark.IndexPos
		fits, err := false, i.x.Restore(r.mark.Index, !r.crashed)
		if err == nil {
			fits, err = i.x.LastEntryValid()
		}
		if err != nil && !errors.Is(err, keyindex.ErrDamaged) {
			return err
		}
		if !fits || r.indexGap() {
			r.logger.Warn("key index is damaged or incomplete; rebuilding it from the commit log", "dir", r.cfg.indexDir())
			return rebuild()
		}
		i.begin(min(pos, end), r.mark.Index)
		if pos > end {
			i.x.LogTruncated(end)
		}
		return nil
	case r.mark.Number > 0:
		r.logger.Warn("key index is missing or damaged; rebuilding it from the commit log", "dir", r.cfg.indexDir())
		return rebuild()
	case i.x.Empty(), i.x.FilesDamaged(), r.indexGap():
		return rebuild()
	}
	// An index that reaches beyond the end of the log would ignore the records that are written there next.
	if _, last := i.x.Last(); !r.crashed && last < end {
		i.begin(end, keyindex.Position{})
		return i.x.Continue()
	}
	err := i.x.RestoreBefore(r.checkpoints.file.java.IndexTime, end)
	_, last := i.x.Last()
	i.begin(max(logMin, min(last, end)), keyindex.Position{})
	return err
}

// indexGapBytes limits how much of the log indexGap reads between two index files.
const indexGapBytes = 4 << 20

// indexGap reports whether index files are missing: whether the log has a message with a key between the last message
// of one file, or the start of the log, and the first message of the next file.
func (r *recovery) indexGap() bool {
	log, x := r.log, r.index.x
	from, indexed := log.Min(), int64(-1) // the record at indexed is in the index
	for _, span := range x.FileRanges() {
		first, last := span[0], span[1]
		if first > from && last > first {
			sc := log.Scan(from, min(first, from+indexGapBytes), commitlog.CheckLayout)
			for {
				var rec message.Record
				if _, err := sc.Next(&rec); err != nil {
					break // the end, or damage
				}
				if rec.PhysicalOffset != indexed && x.HasKeys(&rec) {
					sc.Close()
					return true
				}
			}
			sc.Close()
		}
		from, indexed = max(last, log.Min()), last
	}
	return false
}

// finish prepares log, queues and checkpoints for new messages.
func (r *recovery) finish(from, end int64) error {
	queues := r.queues.all()
	for _, q := range queues {
		r.log.SetNextOffset(&q.counter, q.End())
	}
	d := r.dispatched
	d.end = end
	if r.last >= 0 {
		d.lastRecord, d.lastTime = r.last, r.lastTime
	}
	if r.mark.Number > 0 {
		from = r.mark.ScanFrom
	}
	d.scanStarts = append(d.scanStarts, from)
	r.checkpoints.queueSums.Sync() // Otherwise another crash would leave checksums of the units that were removed.
	r.checkpoints.begin(r.mark.Dispatched, r.last, queues)
	file := r.checkpoints.file
	file.syncsFirst = r.cfg.Flush == SyncFlush
	fitsLog := end >= max(r.mark.Dispatched, r.mark.IndexPos, r.mark.Readable) && r.deps.End == 0
	if !r.rebuild && r.mark.Number > 0 && fitsLog && !file.damaged {
		if file.syncsFirst == r.mark.SyncsFirst {
			return nil
		}
		return file.syncMark(file.mark)
	}
	// The queues were rebuilt, or the checkpoint is damaged or lies beyond the end of the log. After another crash now,
	// recovery would do the same work again, or use a wrong checkpoint, or take the removed end of the log for
	// damage.
	return r.checkpoints.replace(end)
}
