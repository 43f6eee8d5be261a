// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/store/keyindex"
	"github.com/goddard-mq/goddard/internal/store/logcompress"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Store is the message store of a broker. It opens and closes the files, and runs the background work. All other work
// is done by its parts. There are two groups of parts:
//   - The most used parts, such as appender, are embedded. Their exported methods are methods of the Store.
//   - The other parts have accessor methods, such as Copier and Repairer.
//
// The methods of the Store and of its parts may be called concurrently. The package comment lists all parts and the
// order of their locks.
type Store struct {
	*appender     // appends messages: Append, Commit
	*queueTable   // lists the queues: Queues, NextOffset
	*tieredReader // reads the messages of a queue: Read, QueueRange
	*movedReader  // finds messages by entry, time, physical offset or key: Entries, OffsetByTime, ReadRecord, Query

	local    *Local
	copier   *Copier
	repairer *Repairer
	checker  *LogChecker
	deleter  *Deleter
	disk     *Disk

	// The following fields are internal building blocks, such as the log, the key index and the checkpointer.
	log            *commitlog.Log
	checksums      *logChecksums
	handles        *segment.Handles
	sets           queueSets
	index          *indexer // is nil if the key index is disabled
	units          *unitBuilder
	entryReader    *entryReader
	recordReader   *recordReader
	dispatcher     *dispatcher
	dispatched     *dispatched
	checkpoints    *checkpointer
	checkpointFile *checkpointFile
	cleaner        *retention.Cleaner
	compressor     *logcompress.Compressor
	derived        *retentionQueues
	unitRepairer   *unitRepairer
	damage         *damageLog
	losses         *losses
	skipped        skippedRecords
	summaries      summaries
	refusal        *refusal
	queueSums      *blocksum.Dir // holds the checksums of the consume queues
	mayLackTail    bool          // see Info.MayLackTail
	wholeFrom      int64         // see Store.WholeFrom
	repairs        atomic.Int64  // counts the repairs of the log, the consume queues and the key index

	cfg      *vsync.Pointer[Config] // holds the current settings; appender and the other parts share this pointer
	deps     Deps
	now      func() time.Time // is Deps.Clock.Now, or nil if the caller has set no clock
	putTimes putTimes
	closed   atomic.Bool
	stop     context.CancelFunc // ends the background goroutines
	running  sync.WaitGroup     // counts the background goroutines
}

// Local returns a reader for the messages in the log. Unlike Store.Read, it never reads from segments or tiered storage.
func (s *Store) Local() *Local { return s.local }

// Copier returns the part of the store that a slave uses to copy the log of its master.
func (s *Store) Copier() *Copier { return s.copier }

// Repairer returns the part of the store that finds and replaces damaged records.
func (s *Store) Repairer() *Repairer { return s.repairer }

// LogChecker returns the part of the store that verifies the files of the log.
func (s *Store) LogChecker() *LogChecker { return s.checker }

// DerivedChecker returns the part of the store that verifies the data that is derived from the log: the consume
// queues and the key index.
func (s *Store) DerivedChecker() *DerivedChecker {
	return &DerivedChecker{
		logger:       s.deps.Logger,
		log:          s.log,
		queues:       s.queueTable,
		sets:         s.sets,
		queueSums:    s.queueSums,
		unitRepairer: s.unitRepairer,
		checkpoints:  s.checkpoints,
		index:        s.index,
	}
}

// Deleter returns the part of the store that deletes the queues of topics.
func (s *Store) Deleter() *Deleter { return s.deleter }

// Disk returns the part of the store that reports the health of the disks.
func (s *Store) Disk() *Disk { return s.disk }

// Open loads the store, recovers it after a crash and starts its background work. The caller must first lock the data
// directory with Lock, and must hold that lock until Close has returned.
//
// If ctx ends during recovery, Open returns an error. After Open has returned, ctx has no effect.
func Open(ctx context.Context, cfg Config, d Deps) (*Store, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("store settings: %w", err)
	}
	s := newStore(cfg, d)
	if err := s.open(ctx); err != nil {
		if s.stop != nil { // The background work has already started.
			s.stop()
			s.running.Wait()
		}
		return nil, errors.Join(err, s.release())
	}
	return s, nil
}

func newStore(cfg Config, d Deps) *Store {
	if d.Logger == nil {
		d.Logger = slog.Default()
	}
	if d.DelayOf == nil {
		d.DelayOf = func(int) time.Duration { return time.Second }
	}
	if d.Topics == nil {
		d.Topics = TopicFuncs{}
	}
	if d.State == nil {
		d.State = NoState{}
	}
	if d.Group == nil {
		d.Group = NoGroup{}
	}
	if d.FS == nil {
		d.FS = vfs.OS
	}
	s := &Store{deps: d, cfg: new(vsync.Pointer[Config]), dispatcher: new(dispatcher)}
	if s.deps.Clock == nil {
		s.deps.Clock = ClockOf(time.Now)
	} else {
		s.now = s.deps.Clock.Now
	}
	s.cfg.Store(&cfg)
	s.checksums = &logChecksums{logger: d.Logger, saveAtOnce: cfg.Flush == SyncFlush || d.Replicated}
	s.handles = segment.NewHandles(d.FS, int(cfg.Files.OpenFiles))
	s.skipped.wakeup = newWakeup()
	doubts := &lossCheck{cfg: s.cfg, fs: d.FS}
	s.handles.DoubtLosses(doubts.doubtLoss)
	s.sets[consumequeue.Simple] = consumequeue.NewSet(s.handles, consumequeue.Simple, cfg.queueDir(),
		cfg.QueueFileBytes)
	s.sets[consumequeue.Simple].EnableExt(cfg.extDir(), cfg.Ext.FileBytes, cfg.Ext.Enable)
	s.sets[consumequeue.Batch] = consumequeue.NewSet(s.handles, consumequeue.Batch, cfg.batchQueueDir(),
		cfg.BatchFileBytes)
	return s
}

func (s *Store) open(ctx context.Context) error {
	cfg := s.config()
	for _, dir := range append([]string{cfg.Root}, cfg.LogDirs()...) {
		if err := vfs.CreateDir(s.deps.FS, dir); err != nil {
			return fmt.Errorf("create directory %s: %w", dir, err)
		}
	}
	for _, dir := range cfg.oldLogDirs() {
		if _, err := s.deps.FS.Stat(dir); err != nil {
			return fmt.Errorf("directory of readOnlyCommitLogStorePaths: %w", err)
		}
	}
	abort := abortFile{s.deps.FS, cfg.abortPath()}
	last, err := abort.read()
	if err != nil {
		return err
	}
	checkpoint, err := openCheckpointFile(s.deps.FS, cfg.checkpointPath(), cfg.Root)
	if err != nil {
		return err
	}
	s.checkpointFile = checkpoint
	if s.log, err = commitlog.Open(s.logConfig()); err != nil {
		return err
	}
	s.losses = &losses{group: s.deps.Group, log: s.log, checkpoint: checkpoint.mark.Dispatched, skipped: &s.skipped, first: -1}
	if err := s.checkBelonging(last); err != nil {
		return err
	}
	if err := s.checksums.open(cfg, s.handles, s.log, checkpoint, last); err != nil {
		return err
	}
	// A Java broker changes the files of the queues and of the key index without updating their checksums, so intact
	// data would look damaged. Discard these checksums if there is a sign that Goddard was not the last program to use
	// the store:
	//   - The checkpoint lacks the flag KeepsChecksums, which Goddard always sets.
	//   - A crash has left an "abort" file that does not end with a newline. Goddard always writes that newline.
	keepSums := checkpoint.mark.KeepsChecksums && last != otherCrashed
	if s.queueSums, err = blocksum.Open(s.deps.FS, cfg.queueChecksumDir(), keepSums, s.deps.Logger); err != nil {
		return err
	}
	for _, set := range s.sets {
		set.UseChecksums(s.queueSums)
	}
	if cfg.Index.Enable {
		s.index, err = s.openIndexer(keepSums, keyindex.Config{
			FS:      s.deps.FS,
			Dir:     cfg.indexDir(),
			Slots:   cfg.Index.Slots,
			Entries: cfg.Index.Entries,
			Tags:    cfg.Index.Tags,
		})
		if err != nil {
			return err
		}
	}
	s.assemble()
	defer s.queueTable.endLoad()
	if err := s.checker.missing.replaceAtStart(cfg, s.deps.Group.HasPeers()); err != nil {
		return err
	}
	s.cleaner.Load()
	r := s.newRecovery(ctx, last != stopped)
	end, logEnd, err := r.run()
	if err != nil {
		return err
	}
	s.mayLackTail = r.crashed && !r.mark.SyncsFirst && !s.deps.SameBoot
	if s.mayLackTail {
		s.wholeFrom = logEnd
	}
	if err := s.cleaner.Begin(end); err != nil {
		return err
	}
	if err := abort.create(); err != nil {
		return err
	}
	if s.deps.Replicated {
		s.log.SetRelease(Release{Wait: true, Keep: true})
	}
	s.log.Keep(logEnd)
	s.run(end)
	if err := s.unitRepairer.repairLastUnits(); err != nil {
		return err
	}
	return s.copier.appendAgain(end, logEnd, r.badRecords)
}

func (s *Store) config() *Config { return s.cfg.Load() }

// Reconfigure replaces the settings of the running store with cfg. The store reads some settings only when it is
// opened. A change to one of those takes effect at the next start.
func (s *Store) Reconfigure(cfg Config) error {
	if err := cfg.Validate(); err != nil {
		return fmt.Errorf("store settings: %w", err)
	}
	old := s.cfg.Swap(&cfg)
	if old.Files.TailBytes != cfg.Files.TailBytes {
		s.log.SetTailBytes(cfg.Files.TailBytes)
	}
	return nil
}

func (s *Store) logConfig() commitlog.Config {
	cfg := s.config()
	return commitlog.Config{
		Now:              s.now,
		Handles:          s.handles,
		Dirs:             cfg.LogDirs(),
		OldDirs:          cfg.oldLogDirs(),
		FileSize:         cfg.LogFileBytes,
		Logger:           s.deps.Logger,
		Checksums:        s.checksums,
		Sync:             cfg.Flush == SyncFlush,
		SyncTimeout:      cfg.Flushing.SyncTimeout,
		FlushInterval:    cfg.Flushing.Interval,
		FlushLeast:       int64(cfg.Flushing.LeastPages) * 4096,
		FlushThorough:    cfg.Flushing.Thorough,
		TailBytes:        cfg.Files.TailBytes,
		PendingBytes:     cfg.Files.PendingBytes,
		PreallocateBytes: cfg.Files.AheadBytes,
		CopyCacheBytes:   cfg.Files.SlaveCacheBytes,
		Summarize:        s.summaries.build,
		Written:          s.deps.Written,
		Forward:          s.deps.Forward,
		Stored:           s.checksums.stored,
		Dispatch:         s.dispatcher.dispatch,
	}
}

// run starts the background work. The log then accepts messages, and appends them from the given physical offset on.
func (s *Store) run(end int64) {
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.handles.ReplaceMissing(s.checker.missing.replace)
	s.log.Start(end)
	for _, set := range s.sets {
		set.RepairWith(s.unitRepairer.repairForRead)
	}
	s.running.Go(func() { s.checkpoints.run(ctx) })
	s.running.Go(func() { s.maintain(ctx) })
	s.running.Go(func() { s.compressor.Run(ctx) })
	if s.deps.Replicated {
		s.running.Go(func() { s.skipped.run(ctx, s.repairer) })
	}
	if s.index != nil {
		s.index.start.Store(end)
		s.running.Go(func() { s.index.run(ctx) })
	}
}

// Close refuses further messages, writes the accepted messages, and saves the queues, the key index and a checkpoint.
//
// If all of that succeeds, Close removes the file "abort", which shows that the store is in use. After a failure the
// file stays, so the next start recovers as after a crash.
func (s *Store) Close() error {
	s.repairer.close()
	if !s.closed.CompareAndSwap(false, true) {
		return nil
	}
	s.stop()
	s.running.Wait()
	s.cleaner.Close()
	err := s.log.Close()
	if err == nil {
		err = s.checkpoints.checkpoint(true)
	}
	if err == nil {
		err = abortFile{s.deps.FS, s.config().abortPath()}.remove()
	}
	return errors.Join(err, s.release())
}

// release closes all files.
func (s *Store) release() error {
	var errs []error
	if s.log != nil {
		errs = append(errs, s.log.Close())
	}
	if s.index != nil {
		errs = append(errs, s.index.x.Close(), s.index.sums.Close())
	}
	if s.checkpointFile != nil {
		errs = append(errs, s.checkpointFile.close())
	}
	errs = append(errs, s.sets[consumequeue.Simple].Close(), s.queueSums.Close(), s.handles.Close())
	return errors.Join(errs...)
}
