// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// These errors are the reasons why the log refuses records.
var (
	ErrClosed = errors.New("the store is shut down")
	ErrBusy   = errors.New("messages arrive faster than the log is written: too many messages wait to be written " +
		"(pendingAppendBytes)")
	// ErrSlavesBusy is returned if too many messages wait for the confirmation of followers. See Release.Wait.
	ErrSlavesBusy = errors.New("the slaves are too slow: too many messages wait for their confirmation")
	// errBroken begins the refusal after Log.fail.
	errBroken = errors.New("a write or sync has failed, so repair the disk and restart the server")
	// ErrSuspended is a temporary failure: the disk is full, or there is no file descriptor, memory or permission for a
	// new file. No message was lost. The log accepts records again after Log.Retry has succeeded.
	ErrSuspended = errors.New("messages are refused until the log can be written again")
)

// Config configures a log.
type Config struct {
	Handles  *segment.Handles
	Dirs     []string // are the directories of the log files; new files go to each in turn
	OldDirs  []string // are further directories that may have log files, but get no new files
	FileSize int64    // is the size of each file in bytes
	Logger   *slog.Logger

	// Checksums holds the field checksums against which records are verified when they are read from the files. It may
	// be nil.
	Checksums Checksums

	// If Sync is true, waiters are notified and messages become visible after fdatasync, otherwise after the write.
	Sync bool
	// SyncTimeout is the time after which waiters get FlushDiskTimeout. It applies only if Sync is true.
	SyncTimeout time.Duration
	// If Sync is false, the log is synced every FlushInterval, provided that at least FlushLeast bytes are not synced.
	// When FlushThorough has passed since the last sync, the log is synced for any number of bytes. If many bytes are
	// not synced, the log is synced before FlushInterval has passed.
	FlushInterval time.Duration
	FlushLeast    int64
	FlushThorough time.Duration

	TailBytes        int64 // is how many of the newest bytes of the log stay in memory, and of compressed files
	CopyCacheBytes   int64 // is how many of the newest bytes a follower keeps in the page cache; 0 means no limit
	PendingBytes     int64 // limits the total size of the records that wait to be written or wait for followers
	PreallocateBytes int64 // is the disk space that is reserved beyond the end of the log

	Now func() time.Time // returns the store time of new records; the default is time.Now

	// Summarize is called with consecutive records from Append after their write, before ReadWritten returns them. A
	// blank record may follow them in records. The calls are in log order, and may set Entry.FieldChecksum. Summarize
	// may be nil.
	Summarize func(records []byte, entries []Entry)

	// Written is called with the range of each write to the log, in log order, before the range is synced. It may read
	// the range with ReadWritten, and must not block. Written may be nil.
	Written func(begin, end int64)
	// Forward is called before Written if senders wait until followers have the written records. It may send them to
	// the followers, but must not block. If it reports that all followers were sent the whole log, Written is not
	// called. Forward may be nil.
	Forward func() (done bool)

	// Stored is called with each group when it is written, and if Sync is true also synced. That is before the group
	// waits for followers. The calls are in log order. Stored may be nil.
	Stored func(entries []Entry)

	// Dispatch is called with each group that becomes visible to readers, in log order, before its waiters are
	// notified. end is the end of the group in the log. Its one target is dispatcher.dispatch in package store.
	Dispatch func(entries []Entry, end int64)
}

// Log is the commit log. It accepts records after Start; before that it can only be read.
type Log struct {
	room roomQueue

	cfg      Config
	files    *segment.Files
	epoch    time.Time
	tail     *tail
	releaser releaser
	priority syncPriority

	mu           vsync.Mutex
	pos          int64 // is the physical offset of the next record
	chunk        *chunk
	lent         *chunk // is the chunk whose free space CopyBuffer has last returned; it has a reference
	pending      *group
	spareGroups  []*group
	pendingBytes int64
	started      bool
	refusal      error // is why records are refused, or nil; it wraps ErrClosed, ErrSuspended or an I/O error
	fence        error // is the reason that Fence has set to refuse messages, or nil
	unfenced     *Counter
	fencedLMQs   map[string]map[string]bool // holds the fenced light message queues of each owner; see FenceLMQs

	// writing is held while a group is written. It guards the four physical offsets below.
	writing     vsync.Mutex
	zeroed      int64 // writeZeros writes no zeros below this offset.
	evicted     int64 // evictCopies continues to remove the log from the page cache at this offset.
	reappendEnd int64 // The files have records up to this offset that will be appended again; see Keep.
	leftoverEnd int64 // A failed write may have left bytes between the end of the log and this offset.
	reserving   vsync.Mutex

	first     atomic.Int64 // is the physical offset at which the log starts
	waiting   atomic.Int32 // is the number of entries in the pending group
	requests  atomic.Int32 // is the number of requests in the pending group
	reserved  atomic.Int64 // is the offset below which the files exist and their blocks are reserved
	written   atomic.Int64
	flushed   atomic.Int64 // is the end of the synced part of the log
	confirmed atomic.Int64 // is the end of the part that readers may see
	delivered atomic.Int64 // is the end of the groups that were dispatched and whose waiters were notified
	broken    vsync.Pointer[error]
	writeFrom atomic.Int64 // is the start of the current write in nanoseconds since Log.epoch, or 0
	syncFrom  atomic.Int64 // is the start of the current sync in nanoseconds since Log.epoch, or 0
	probeFrom atomic.Int64 // is the start of the current Probe in nanoseconds since Log.epoch, or 0
	lastTime  atomic.Int64 // is the store time of the newest written record in milliseconds
	flushTime atomic.Int64 // is the store time of the newest synced record in milliseconds

	inFlight      vsync.Pointer[group] // is the group that is being written or synced with sync flush
	undelivered   atomic.Int32         // is the number of groups that deliverLoop has not delivered yet
	deliveries    chan delivery        // carries synced groups to deliverLoop; Close closes the channel
	ticking       atomic.Bool          // is true if tick was already started for the pending records
	flushing      atomic.Bool          // is true if flushLoop was already woken for the unsynced records
	syncing       vsync.Mutex          // is held during a sync, so that only one sync runs at a time
	wakeWriter    chan struct{}        // wakes writeLoop
	commitNow     chan struct{}        // makes tickLoop commit at once
	tick          *time.Timer          // makes tickLoop commit after tickEvery
	wakeFlusher   chan struct{}        // wakes flushLoop
	wakeAllocator chan struct{}        // wakes allocateLoop
	done          chan struct{}
	suspended     faultlog.Fault // logs that the log cannot be written at present
	prepareFailed faultlog.Fault // logs that the next file cannot be created in advance
	background    sync.WaitGroup
	delivering    sync.WaitGroup

	Stats Stats
}

// leastBlockCache is the memory for the blocks of compressed files if Config.TailBytes is smaller.
const leastBlockCache = 1 << 20

// Open lists the files of the log. The caller then scans the files to find the end of the log, and passes that offset
// to Start.
func Open(cfg Config) (*Log, error) {
	files, err := segment.OpenLog(cfg.Handles, cfg.FileSize, max(cfg.TailBytes, leastBlockCache), cfg.Dirs, cfg.OldDirs)
	if err != nil {
		return nil, fmt.Errorf("open the commit log: %w", err)
	}
	l := &Log{
		room:          roomQueue{largeTurn: make(chan struct{}, 1), turn: make(chan struct{}, 1)},
		cfg:           cfg,
		files:         files,
		epoch:         time.Now(),
		tail:          newTail(cfg.TailBytes, cfg.FileSize),
		wakeWriter:    make(chan struct{}, 1),
		commitNow:     make(chan struct{}, 1),
		tick:          time.NewTimer(math.MaxInt64),
		wakeFlusher:   make(chan struct{}, 1),
		wakeAllocator: make(chan struct{}, 1),
		done:          make(chan struct{}),
		deliveries:    make(chan delivery, 2),
	}
	l.releaser.direct.Store(true)
	l.releaser.alarm = time.AfterFunc(time.Hour, l.onTimeout)
	l.releaser.alarm.Stop()
	if first, end, ok := files.Range(); ok {
		l.first.Store(first)
		l.confirmed.Store(end) // Until Start sets the real end, recovery may read the whole files.
	}
	return l, nil
}

// Start begins to accept records. end is the end of the log, where the next record goes. Everything below it must be
// durable.
func (l *Log) Start(end int64) {
	l.mu.Lock()
	l.pos = end
	l.started = true
	l.mu.Unlock()
	if l.files.Len() == 0 {
		l.first.Store(l.files.Start(end))
	}
	for _, p := range []*atomic.Int64{&l.reserved, &l.written, &l.flushed, &l.confirmed, &l.delivered} {
		p.Store(end)
	}
	loops := []func(){l.writeLoop, l.tickLoop, l.allocateLoop}
	if l.cfg.Sync {
		l.delivering.Go(l.deliverLoop)
	} else {
		loops = append(loops, l.flushLoop)
	}
	for _, loop := range loops {
		l.background.Go(loop)
	}
	wake(l.wakeAllocator)
}

// Keep protects records that the files have between the end of the log and the physical offset off. The caller will
// read these records and append them again. The log then writes no zeros over them, and Close does not remove their
// files even if the caller has not finished. Keep must be called before Start.
func (l *Log) Keep(off int64) {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.zeroed = off
	l.reappendEnd = off
}

// wake wakes the loop that receives from c. It does not block.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Close refuses new records, writes and syncs the accepted ones, and stops all goroutines. It removes files that were
// created in advance. For a log that was never started it does nothing.
func (l *Log) Close() error {
	l.mu.Lock()
	if errors.Is(l.refusal, ErrClosed) || !l.started {
		l.refusal = ErrClosed
		l.mu.Unlock()
		return nil
	}
	failed := l.refusal
	l.refusal = ErrClosed
	l.mu.Unlock()

	close(l.done)
	l.background.Wait()
	l.Drain()
	close(l.deliveries)
	l.delivering.Wait()
	l.releaseAll()
	if failed != nil && !errors.Is(failed, ErrSuspended) {
		return failed
	}
	if err := l.SyncTo(l.written.Load()); err != nil {
		return err
	}
	if err := l.Err(); err != nil {
		return err
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.eraseLeftover(); err != nil {
		return err
	}
	if _, err := l.files.RemoveFrom(max(l.written.Load(), l.reappendEnd)); err != nil {
		return fmt.Errorf("remove log files created in advance: %w", err)
	}
	return l.files.SyncDirs()
}

// fail stops the log after an I/O error. The log then refuses all records until the broker restarts.
func (l *Log) fail(err error) {
	if l.broken.CompareAndSwap(nil, &err) {
		l.cfg.Logger.Error("commit log refuses messages until restart: a write or sync failed, and it is not known "+
			"what the disk has", "err", err)
	}
	refusal := fmt.Errorf("%w: %w", errBroken, err)
	l.mu.Lock()
	if l.refusal == nil || errors.Is(l.refusal, ErrSuspended) {
		l.refusal = refusal
	}
	late := l.takePendingLocked()
	l.mu.Unlock()
	if late != nil {
		l.notifyWaiters(late, ServiceNotAvailable, refusal)
	}
}

// Err returns the I/O error that stopped the log until restart, or nil.
func (l *Log) Err() error {
	if err := l.broken.Load(); err != nil {
		return *err
	}
	return nil
}

// Writable returns nil if the log accepts records, and otherwise the reason why it refuses them.
func (l *Log) Writable() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refusal
}

// Min returns the start of the log: the offset of the first file.
func (l *Log) Min() int64 { return l.first.Load() }

// RemoveFirst removes the first file of the log durably. It does nothing if the log has only one file, or if the first
// file has records that are not readable yet.
func (l *Log) RemoveFirst() error {
	starts := l.files.Starts()
	if len(starts) < 2 || starts[1] > l.confirmed.Load() {
		return nil
	}
	l.first.Store(starts[1]) // From here on, no new read starts in the first file.
	if err := l.files.Remove(starts[0]); err != nil {
		return fmt.Errorf("remove log file %s: %w", l.files.Path(starts[0]), err)
	}
	if err := l.files.SyncDirs(); err != nil {
		return fmt.Errorf("remove log file %s: %w", l.files.Path(starts[0]), err)
	}
	return nil
}

// Accepted returns the end of the appended records, which may not be written yet.
func (l *Log) Accepted() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pos
}

// Max returns the end of the written part of the log.
func (l *Log) Max() int64 { return l.written.Load() }

// Confirmed returns the end of the part that readers may see.
func (l *Log) Confirmed() int64 { return l.confirmed.Load() }

// Delivered returns the end of the part that was dispatched, and whose waiters were notified.
func (l *Log) Delivered() int64 { return l.delivered.Load() }

// Flushed returns the end of the durable part, and the store time of its newest record in ms (0 if unknown).
func (l *Log) Flushed() (offset, storeTime int64) { return l.flushed.Load(), l.flushTime.Load() }

// WriteElapsed returns how long the current write has taken so far, or 0 if there is none.
func (l *Log) WriteElapsed() time.Duration { return l.elapsed(&l.writeFrom) }

// SyncElapsed returns how long the current sync has taken so far, or 0 if there is none.
func (l *Log) SyncElapsed() time.Duration { return l.elapsed(&l.syncFrom) }

// ProbeElapsed returns how long the current Probe has taken so far, or 0 if there is none.
func (l *Log) ProbeElapsed() time.Duration { return l.elapsed(&l.probeFrom) }

// Probe opens the newest file of the log and reads from it, to find out whether the disk works. Reads by consumers may
// not reveal a failing disk, because consumers without lag read from memory.
func (l *Log) Probe() error {
	l.probeFrom.Store(max(int64(time.Since(l.epoch)), 1))
	defer l.probeFrom.Store(0)
	return l.files.Probe(max(l.written.Load()-1, 0))
}

func (l *Log) elapsed(start *atomic.Int64) time.Duration {
	if from := start.Load(); from != 0 {
		return max(time.Since(l.epoch)-time.Duration(from), 0)
	}
	return 0
}

// Files returns the log's files, for recovery, retention and tools.
func (l *Log) Files() *segment.Files { return l.files }
