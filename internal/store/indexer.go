// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/keyindex"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// indexer adds the keys of new records to the key index. It does so in the background, so appends normally do not wait
// for the index. It reads the records from the log's tail in memory, or from the files if it falls behind.
//
// A second goroutine syncs the index from time to time, so that indexing continues during a sync. This matters because
// the store slows down senders when the index falls far behind the log.
type indexer struct {
	config func() *Config
	logger *slog.Logger
	log    *commitlog.Log
	x      *keyindex.Index
	sums   *blocksum.Dir // holds the checksums of the index
	wakeup wakeup
	pos    atomic.Int64 // records below are in the index
	from   atomic.Int64 // records from here to pos are in the index for certain. The index may have been off when older ones were stored

	summaries *summaries // has the hashes of the newest records, which then need not be read

	skipped  *skippedRecords // receives the damaged records, whose keys are added after their repair
	rebuilds atomic.Int64    // increases before and after entries are removed to be built again

	fault faultlog.Fault // the index cannot be written
	start atomic.Int64   // end of the log when building the index began. Appenders do not wait for records below to be indexed

	syncWakeup wakeup
	synced     atomic.Int64   // pos when syncEntries was last called
	syncFault  faultlog.Fault // the index cannot be synced
	syncing    vsync.Mutex    // held during a sync and while files are removed for a rebuild; taken before adding

	adding       vsync.Mutex // held while records are added; guards what follows
	scanner      *commitlog.Scanner
	keys         keyindex.Run
	lastProgress time.Time // when progress was logged

	durableMu  vsync.Mutex // guards what follows
	durableAt  keyindex.Position
	durablePos int64 // records below are durable in the index
	durableSet time.Time
}

const (
	indexInterval       = 10 * time.Millisecond
	indexSlowInterval   = 100 * time.Millisecond // replaces indexInterval after a round with less than indexBatch
	indexBatch          = 256 << 10              // bytes of log that are added at a time
	indexSyncBytes      = 512 << 20              // bytes of log after which the index is made durable
	indexSyncInterval   = 30 * time.Second
	indexQuietInterval  = 5 * time.Minute        // replaces indexSyncInterval for less than indexEntrySyncBytes of log
	indexEntrySyncBytes = 16 << 20               // bytes of log after which new entries are synced
	indexSyncPoll       = 250 * time.Millisecond // how often the limits above are checked
	maxCatchUpBytes     = 64 << 20               // bytes of log that catchUp indexes for a query
)

// begin sets the position of the index: all records below pos are durable in it.
func (i *indexer) begin(pos int64, at keyindex.Position) {
	i.pos.Store(pos)
	i.from.Store(pos)
	i.synced.Store(pos)
	i.durableMu.Lock()
	defer i.durableMu.Unlock()
	i.durableAt, i.durablePos, i.durableSet = at, pos, time.Now()
}

// dispatched is called after each dispatched group of so many bytes, with the log's end. If the index is so far behind
// that the indexer would soon have to read files, the appending goroutine adds records itself.
func (i *indexer) dispatched(end, bytes int64) {
	i.wakeup.notify()
	behind, tail := end-i.pos.Load(), i.config().Files.TailBytes
	if behind < tail/2 || i.pos.Load() < i.start.Load() {
		return
	}
	if behind < tail*3/4 {
		if !i.adding.TryLock() {
			return
		}
	} else {
		i.adding.Lock()
	}
	defer i.adding.Unlock()
	if err := i.addLocked(2 * bytes); err != nil {
		i.failed(err)
	}
}

func (i *indexer) run(ctx context.Context) {
	var syncer sync.WaitGroup
	defer syncer.Wait()
	syncer.Go(func() { i.syncWakeup.run(ctx, func() time.Duration { return i.syncIfDue(ctx) }) })
	i.wakeup.run(ctx, func() time.Duration { return i.work(ctx) })
}

// work adds new records.
func (i *indexer) work(ctx context.Context) (wait time.Duration) {
	if err := i.rebuildDamaged(); err != nil {
		i.failed(err)
		return time.Second
	}
	from := i.pos.Load()
	for ctx.Err() == nil && i.pos.Load() < i.log.Confirmed() {
		if err := i.add(indexBatch); err != nil {
			i.failed(err)
			return time.Second
		}
		wait = indexInterval
		if i.pos.Load()-from < indexBatch {
			wait = indexSlowInterval // A query does not wait for that: it adds the missing records itself.
		}
	}
	i.fault.Resolved(i.logger, "key index can be written again")
	return wait
}

func (i *indexer) failed(err error) {
	i.fault.Failed(i.logger, slog.LevelWarn, "cannot write the key index; messages are safe in the commit log and are indexed later", "err", err)
}

// add adds the records in the next limit bytes of the log.
func (i *indexer) add(limit int64) error {
	i.adding.Lock()
	defer i.adding.Unlock()
	return i.addLocked(limit)
}

func (i *indexer) addLocked(limit int64) error {
	defer i.syncWakeup.notify()
	pos := max(i.pos.Load(), i.log.Min())
	confirmed := i.log.Confirmed()
	if i.scanner == nil {
		i.scanner = i.log.Scan(0, 0, commitlog.CheckFields)
	}
	defer i.scanner.Reset(0, 0) // releases the tail
	i.scanner.Reset(pos, confirmed)
	for end := pos + limit; pos < end; {
		scanErr := i.collectLocked(i.collectSummariesLocked(end, confirmed), confirmed)
		if failed, err := i.x.Add(&i.keys); err != nil {
			i.pos.Store(failed)
			return err
		}
		pos = i.scanner.Pos()
		i.pos.Store(pos)
		if errors.Is(scanErr, io.EOF) {
			if pos < confirmed && i.log.Min() <= pos {
				i.pos.Store(confirmed) // a gap between the files
			}
			return nil
		}
		if scanErr != nil {
			return scanErr
		}
	}
	i.progress(confirmed)
	return nil
}

// collectLocked fills indexer.keys from the next records that begin before end. It skips damaged records. The error is
// io.EOF if no record follows.
func (i *indexer) collectLocked(end, confirmed int64) error {
	var r message.Record
	reread := int64(-1) // the physical offset of the record that was last read a second time
	for i.scanner.Pos() < end && !i.keys.Full() {
		_, err := i.scanner.NextComplete(&r)
		if err == nil {
			i.x.Collect(&i.keys, &r)
			continue
		}
		bad, damaged := errors.AsType[*commitlog.BadRecord](err)
		if !damaged {
			return err
		}
		if bad.Offset != reread && i.log.InTail(bad.Offset) {
			// The scanner has read ahead in the file, but the record is also in memory, where it is intact. No repair
			// would add its keys later, because readers get the record from memory and see no damage.
			reread = bad.Offset
			i.scanner.Reset(bad.Offset, confirmed)
			continue
		}
		i.skipped.add(bad.Offset)
		next, ok, err := i.log.Resync(bad.Offset+1, confirmed, commitlog.CheckFields)
		if err != nil {
			return err
		}
		if !ok {
			next = confirmed
		}
		i.scanner.Reset(next, confirmed)
	}
	return nil
}

// restored is called with the physical offsets of damaged records that were replaced. The index skips damaged records. If it lacks the keys of one
// of these, it is built again from the file on to which they belong, because entries are in the order of the log.
func (i *indexer) restored(replaced []int64) error {
	i.syncing.Lock()
	defer i.syncing.Unlock()
	i.adding.Lock()
	defer i.adding.Unlock()
	for _, at := range replaced {
		var r message.Record
		if at >= i.pos.Load() {
			return nil
		}
		if _, err := i.log.ReadWithoutBody(nil, at, &r); err != nil {
			continue // the unused end of a file, or damaged again
		}
		if has, err := i.x.Has(&r); errors.Is(err, keyindex.ErrDamaged) {
			from, _ := i.x.Damaged()
			return i.rebuildLocked(min(from, at))
		} else if err != nil {
			return err
		} else if !has {
			return i.rebuildLocked(at)
		}
	}
	return nil
}

// rebuildLocked builds the index again from the file on to which the record at a physical offset belongs.
func (i *indexer) rebuildLocked(missing int64) error {
	if err := i.log.SyncTo(i.pos.Load()); err != nil { // see write
		return err
	}
	i.rebuilds.Add(1)
	defer i.rebuilds.Add(1)
	at, err := i.x.RemoveFrom(missing)
	if err != nil {
		return err
	}
	i.start.Store(i.log.Confirmed())
	i.begin(max(at.Header.EndPhysical, i.log.Min()), at)
	i.logger.Info("key index is damaged, or lacks messages that were damaged; building a part of it again", "from", i.pos.Load(), "to", i.start.Load())
	i.wakeup.notify()
	return nil
}

// awaitRemoval waits while rebuildLocked removes entries, and returns indexer.rebuilds. A query that ran wholly during
// a removal would miss messages, and see no change of that number.
func (i *indexer) awaitRemoval() int64 {
	if n := i.rebuilds.Load(); n%2 == 0 {
		return n
	}
	i.adding.Lock()
	defer i.adding.Unlock()
	return i.rebuilds.Load()
}

// progress logs the progress of an index that is far behind.
func (i *indexer) progress(confirmed int64) {
	if left := confirmed - i.pos.Load(); left > maxCatchUpBytes && time.Since(i.lastProgress) > 10*time.Second {
		i.lastProgress = time.Now()
		i.logger.Info("building the key index", "remaining_bytes", left)
	}
}

// catchUp adds all records that are readable now, unless the index is far behind.
func (i *indexer) catchUp() error {
	confirmed := i.log.Confirmed()
	if confirmed-i.pos.Load() > maxCatchUpBytes {
		return nil
	}
	for i.pos.Load() < confirmed {
		before := i.pos.Load()
		if err := i.add(indexBatch); err != nil {
			return err
		}
		if i.pos.Load() == before {
			return nil
		}
	}
	return nil
}

// durable returns the last position at which the index was made durable.
func (i *indexer) durable() (at keyindex.Position, pos int64) {
	i.durableMu.Lock()
	defer i.durableMu.Unlock()
	return i.durableAt, i.durablePos
}

// unsynced reports whether a checkpoint would change the files, and whether it is time for one.
func (i *indexer) unsynced() (changed, due bool) {
	changed = i.x.NeedsCheckpoint()
	i.durableMu.Lock()
	defer i.durableMu.Unlock()
	behind := i.pos.Load() - i.durablePos
	interval := indexSyncInterval
	if behind < indexEntrySyncBytes { // A few thousand keys touch all 20 MB of the slots, and a start adds them again quickly.
		interval = indexQuietInterval
	}
	return changed || behind != 0, behind >= indexSyncBytes || time.Since(i.durableSet) >= interval
}

// syncIfDue writes a checkpoint if one is due. It returns the time until the next call, or 0 if the index is durable.
func (i *indexer) syncIfDue(ctx context.Context) time.Duration {
	var err error
	switch changed, due := i.unsynced(); {
	case !changed:
		return 0
	case due:
		err = i.checkpoint(throttle(ctx))
	case i.pos.Load()-i.synced.Load() >= indexEntrySyncBytes:
		err = i.syncEntries(throttle(ctx))
	default:
		return indexSyncPoll
	}
	if err != nil {
		i.syncFault.Failed(i.logger, slog.LevelWarn, "cannot sync the key index; messages are safe in the commit log", "err", err)
		return time.Second
	}
	i.syncFault.Resolved(i.logger, "key index can be synced again")
	return indexSyncPoll
}

const (
	throttleFactor = 10                    // a pause is so many times as long as the write before it,
	maxThrottle    = 15 * time.Millisecond // but not longer than this
)

// throttle returns a function that pauses between the parts of a sync, so that the disk is free for the log most of the time. It no longer
// pauses after ctx has ended.
func throttle(ctx context.Context) func(took time.Duration) {
	return func(took time.Duration) {
		if pause := throttleFactor * took; pause >= time.Millisecond && ctx.Err() == nil { // most parts have nothing to write
			time.Sleep(min(pause, maxThrottle))
		}
	}
}

// syncEntries syncs the index entries that were written. It runs more often than checkpoint, which also writes the
// slots of the hash table.
//
// Without these syncs, tens of megabytes would be dirty in the page cache before a checkpoint. If the kernel writes
// them all at once, as it does after some time or for sync(2), syncs of the log wait for that.
//
// syncEntries uses keyindex.Index.SyncEntries, which starts at the first new entry. Index.Sync would also go through
// the slots at the start of the file, with one system call for every 256 KiB, even where nothing has changed.
func (i *indexer) syncEntries(pause func(time.Duration)) error {
	i.syncing.Lock()
	defer i.syncing.Unlock()
	return i.syncEntriesLocked(pause)
}

func (i *indexer) syncEntriesLocked(pause func(time.Duration)) error {
	i.synced.Store(i.pos.Load())
	return i.x.SyncEntries(pause)
}

// checkpoint writes and syncs the index. Most of the time records can be added meanwhile; otherwise appenders would soon have to wait. For pause,
// see vfs.File.DatasyncInParts.
func (i *indexer) checkpoint(pause func(time.Duration)) error {
	i.syncing.Lock()
	defer i.syncing.Unlock()
	// Afterwards, write has to sync only the few entries and records that were added meanwhile.
	if err := errors.Join(i.syncEntriesLocked(pause), i.log.SyncTo(i.pos.Load())); err != nil {
		return err
	}
	at, pos, err := i.write()
	if err == nil {
		err = i.x.Sync(pause)
	}
	if err != nil {
		return err
	}
	i.durableMu.Lock()
	defer i.durableMu.Unlock()
	i.durableAt, i.durablePos, i.durableSet = at, pos, time.Now()
	return nil
}

// write writes the index to its files. It contains the records below pos.
func (i *indexer) write() (at keyindex.Position, pos int64, err error) {
	i.adding.Lock()
	defer i.adding.Unlock()
	pos = i.pos.Load()
	// The log must be durable before the index. Otherwise, after a power cut, the index would point to records that were lost, and later to
	// others in their place.
	if err := i.log.SyncTo(pos); err != nil {
		return at, pos, err
	}
	at, err = i.x.Write()
	return at, pos, err
}

// close adds the remaining records and makes the index durable. run has returned.
func (i *indexer) close() error {
	for end := i.log.Confirmed(); i.pos.Load() < end; {
		before := i.pos.Load()
		if before+maxCatchUpBytes < end {
			break // still being built; the next start continues
		}
		if err := i.add(indexBatch); err != nil {
			return err
		}
		if i.pos.Load() == before {
			break
		}
	}
	if i.scanner != nil {
		i.scanner.Close()
	}
	if changed, _ := i.unsynced(); !changed {
		return nil
	}
	return i.checkpoint(nil)
}
