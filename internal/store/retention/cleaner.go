// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/reclaim"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Removal reports that the messages of a queue with the queue offsets [From, To) can no longer be read.
type Removal struct {
	Topic    string
	QueueID  int32
	From, To int64
}

// Cause is the reason why messages were removed.
type Cause string

// These are the causes of a removal.
const (
	CauseAge      Cause = "fileReservedTime"  // The log file has expired.
	CauseTopicAge Cause = "reserve.time"      // The topic's own, shorter retention time has passed.
	CauseSize     Cause = "fileReservedBytes" // The store was larger than its limit.
	CauseDisk     Cause = "disk is full"      // The disk usage was above diskSpaceCleanForciblyRatio.
	CauseTier     Cause = "tiered.local.time" // All messages of the log file are in tiered storage.
	CauseUnwanted Cause = "no hold"           // The messages were in segments, and no group held them any more.
)

// Options are the settings and dependencies of a Cleaner.
type Options struct {
	Config    func() *Config
	Logger    *slog.Logger
	FS        vfs.FS
	Clock     Clock
	Root      string          // is the data directory
	LogDirs   func() []string // returns the directories in which log files are created
	StatePath string          // is the path of retention.json

	// Refuse tells the store whether to refuse new messages. It is called after each measurement of the disks. Its
	// first argument is the reason for refusing while a disk is full, and nil otherwise.
	Refuse func(error, Reserve)
	// TopicRetention returns the retention time of each topic that has its own. TopicRetention may be nil.
	TopicRetention func() map[string]time.Duration
	// Undelivered returns the physical offset of the first message that the broker itself still has to deliver, such as
	// a delayed message. The function may be nil if there are no such messages.
	//
	// The log file with that message and all later files stay even if they have expired. The cleaner removes them only
	// if space is short. But the broker can release a file by copying its undelivered messages (see Options.Free).
	Undelivered func() int64
	// Free is a callback that asks the broker to copy undelivered messages, such as delayed ones, to the end of the
	// log. The cleaner calls it before removing a log file that holds such messages. The argument is the physical
	// offset at which that file ends.
	//
	// Free returns keep = true if the copying is not finished or has failed. The cleaner then keeps the file, even if
	// the disk is full. If Free is nil, no messages are copied.
	Free func(end int64) (keep bool)
	// MayRemoveEarly protects messages that the broker group still needs. When space is short, the cleaner removes
	// unexpired log files only up to the physical offset that this callback returns. The argument diskFull is true if
	// the disk is too full, and false if the store exceeds fileReservedBytes.
	//
	// For example, a slave must keep every message that its master has, or consumers would miss messages after a
	// failover. So a slave asks its master where the master's log starts, and returns that offset.
	//
	// The callback may block. If it is nil, there is no limit.
	MayRemoveEarly func(diskFull bool) int64
	// ReplicasNeedBegin returns the physical offset at which the log must begin, so that enough slaves have disk space
	// to accept messages. It returns 0 if they have, and at a slave. It does not block, and may be nil.
	ReplicasNeedBegin func() int64
	// Compress is called after each measurement of the disks, and starts the compression of the log files that are due.
	// It reports whether a broker on the log's disk has such files. It may be nil.
	Compress func() (pending bool)

	Tier     Tier     // is nil if the store has no tiered storage
	Hold     Hold     // is nil if the store has no consumers
	Segments Segments // is nil if no message can outlive its log file
	// Removed is called after each removal of messages, for example after each log file. One round of cleaning can call
	// it many times. It may be nil.
	Removed func(r []Removal, why Cause)
	// Cleaned is called once at the end of each round of cleaning that has removed messages. It may be nil. It is
	// called only if the callback Options.Removed is set too.
	Cleaned func()
}

// Cleaner removes old messages. One goroutine calls Load, Begin, Pressed, Clean and Close. The other methods may be called
// concurrently.
type Cleaner struct {
	o      Options
	log    Log
	queues Queues
	disks  disks
	// manualRoundsLeft counts down the calls of Clean for which an operator's request (CleanSoon) is still in effect.
	// These calls may remove expired files outside the hours of the setting deleteWhen.
	manualRoundsLeft atomic.Int32
	// keepReason says why the last call of Clean kept a log file that was due for removal. While the disk is full, the
	// reason is added to the error that senders get.
	keepReason vsync.Pointer[error]
	// surveyed is the last result of Survey, or nil.
	surveyed vsync.Pointer[survey]
	// timeline has the plausible times of the log files, including removed ones, as of the last round.
	timeline vsync.Pointer[[]fileTime]
	// removedEarly is the end of the last log file that this process has removed for lack of space.
	removedEarly atomic.Int64
	// removals finds out whether removed files free space. lastRemoval is when a log file was last removed, or nil.
	removals    *reclaim.Watch
	lastRemoval vsync.Pointer[time.Time]

	clockMu vsync.Mutex // guards clock
	clock   ageClock

	// times maps the start offset of a log file to the store time of its first record, in milliseconds.
	times map[int64]int64
	// expiredEnds maps a retention time, such as one hour, to the physical offset below which all messages are older
	// than that. It is a cache for round.expiredEnd.
	expiredEnds map[time.Duration]timeOffset
	// state is what the cleaner must remember across restarts, such as the physical offset at which each topic's
	// readable messages begin. It equals the content of the file retention.json on disk, except for new RemovedFiles.
	state state
	// savedAt is when retention.json was last written, by the monotonic clock. It is 0 if the next round must write the
	// file.
	savedAt   time.Duration
	saveFault faultlog.Fault
	// neededBy is the queue whose unexpired messages kept the oldest log file from being removed in the last round. The
	// next round checks this queue first, which usually saves a search of all queues.
	neededBy Queue
	// usedAfterRound is the usage of the disk at the end of the last round, in percent.
	usedAfterRound int
	// logged holds the time at which each repeated warning was last logged, by the monotonic clock.
	logged map[string]time.Duration
}

// New returns a Cleaner for a log, and for the queues and the key index that are derived from that log.
func New(o Options, log Log, queues Queues) *Cleaner {
	return &Cleaner{
		o:           o,
		log:         log,
		queues:      queues,
		removals:    reclaim.New(o.FS, log.Files().FileSize()),
		times:       make(map[int64]int64),
		expiredEnds: make(map[time.Duration]timeOffset),
		logged:      make(map[string]time.Duration),
		state:       state{TopicStarts: make(map[string]int64)},
	}
}

// manualRounds is the number of cleaning rounds for which an operator's request (CleanSoon) stays in effect. These
// rounds may remove expired files even outside the hours of the setting deleteWhen.
const manualRounds = 20

// CleanSoon lets the next manualRounds calls of Clean remove expired log files at any hour of the day. Normally,
// expired files are removed only in the hours of the setting deleteWhen, or when the disk is filling up.
func (c *Cleaner) CleanSoon() { c.manualRoundsLeft.Store(manualRounds) }

// round holds the state of one call of Cleaner.Clean.
type round struct {
	c          *Cleaner
	cfg        *Config
	now        time.Time // is the current time for computing the ages of messages; see Cleaner.Now
	files      []fileTime
	topicTimes map[string]time.Duration // holds the retention time of each topic that has its own
	// localTimes holds, for each topic that uses tiered storage, the minimum time that its messages stay in the local
	// log.
	localTimes map[string]time.Duration
	// keepReason says why the oldest log file stays although it is due for removal. It is nil if nothing blocks the
	// removal.
	keepReason error
	// moves reports whether the wanted messages of the oldest log file move to segments, so that they do not keep the
	// file. It may have to ask other servers, so it is called only for a file that is due.
	moves   func() bool
	removed bool // is true if this round has removed messages
	// earlyEnd is the physical offset up to which log files may be removed before they expire. It caches the result of
	// Options.MayRemoveEarly, and is nil until this round has called that function.
	earlyEnd *int64
	// earlyCause is the reason why this round last wanted to remove log files before they expire: CauseSize (the store
	// is too large) or CauseDisk (the disk is too full). Options.MayRemoveEarly may answer differently for the two
	// reasons, so the round calls it again when the reason changes.
	earlyCause Cause
}

func (c *Cleaner) newRound() *round {
	r := &round{c: c, cfg: c.o.Config(), now: c.Now()}
	if c.o.TopicRetention != nil {
		r.topicTimes = c.o.TopicRetention()
	}
	if c.o.Tier != nil {
		r.localTimes = c.o.Tier.Topics()
	}
	r.readTimes()
	return r
}

// Clean does one round of cleaning:
//   - In topics with their own retention time, it makes the expired messages unreadable.
//   - It frees the space of messages in segments that are no longer wanted.
//   - It removes the log files that have expired, or whose messages are all in tiered storage.
//   - If the disk is too full or the store is too large, it also removes log files that have not expired.
//   - It then removes the queue files and index files that are no longer needed.
func (c *Cleaner) Clean(ctx context.Context) {
	r := c.newRound()
	c.saveIfDue()
	r.hideExpired()
	if c.o.Segments != nil {
		c.o.Segments.Tidy(ctx, r.forSegments())
	}
	r.removeLogFiles(ctx)
	c.keepReason.Store(new(r.keepReason))
	c.removeExpiredQueueFiles(ctx)
	c.usedAfterRound = c.usedPercent()
	c.noteCrowding()
	c.noteVainRemovals()
	if r.removed && c.o.Cleaned != nil {
		c.o.Cleaned()
	}
}

func (c *Cleaner) removeExpiredQueueFiles(ctx context.Context) {
	if err := c.queues.RemoveExpired(ctx); err != nil {
		c.o.Logger.Warn("cannot remove old files of consume queues or index", "err", err)
	}
}

// Now returns the current time for computing the ages of messages. It ignores a sudden forward jump of the machine's
// clock for 12 hours (JumpAcceptedAfter), so that a wrong clock does not make all messages expire. It also logs each
// jump.
func (c *Cleaner) Now() time.Time {
	c.clockMu.Lock()
	now, event := c.clock.update(c.o.Clock())
	ahead := c.clock.ahead()
	c.clockMu.Unlock()
	switch event {
	case clockJumped:
		// The machine's clock seems to have jumped forward. Small jumps are normal, because downtime looks like a jump
		// too: a broker that stops at 10:00 and starts at 10:05 sees a jump of five minutes. So log a warning only for
		// a jump of at least fileReservedTime, which would make all messages expire.
		level := slog.LevelInfo
		if ahead >= c.o.Config().Reserved {
			level = slog.LevelWarn
		}
		c.o.Logger.Log(context.Background(), level,
			"downtime or clock jump detected; retention ignores the gap for now",
			"gap", ahead.Round(time.Second), "ignored_for", JumpAcceptedAfter)
	case clockAccepted:
		c.o.Logger.Info("clock jump accepted; messages age by the new time from now on", "time", now)
	case clockSetBack:
		c.o.Logger.Warn("clock was set back; messages with later times are kept until younger ones expire", "time", now)
	case clockNormal:
	}
	return now
}

// removeLogFiles removes log files from the local disk, oldest first. There are three reasons to remove a file:
//   - The file has expired.
//   - Tiered storage has a copy of the file's messages.
//   - Space is short.
//
// The method stops at the first file that must stay, or after Config.BatchMax files. The newest file always stays.
func (r *round) removeLogFiles(ctx context.Context) {
	c := r.c
	expire := r.mayExpire()
	defer c.endMove()
	fileBytes := c.log.Files().FileSize()
	for left := float64(r.cfg.BatchMax); left > 0; {
		starts := c.log.Files().Starts()
		// Never remove the newest file. Also keep a file that has records which are not in their queues yet. Such a
		// record may belong to a topic with a longer retention time. The cleaner would overlook it, because it searches
		// only the queues for messages that must stay.
		if len(starts) < 2 || starts[1] > c.log.Delivered() {
			return
		}
		before := c.segmentBytes()
		why := r.causeAfterMove(ctx, starts[1], expire)
		if why == "" {
			return
		}
		// A full disk needs bytes, because new messages may not compress. So a compressed file counts as a part of one.
		part := 1.0
		if why == CauseDisk {
			part = min(float64(c.FileBytes(starts[0]))/float64(fileBytes), 1)
		}
		if c.segmentBytes()-before <= fileBytes/2 { // A file that frees little space must not use up the round.
			left -= part
		}
		// Write a checkpoint first, so that no queue forgets its next offset. Without it, this could happen:
		//  1. The log file is removed while the queue entries of its messages are not on disk yet.
		//  2. A crash loses these entries. Recovery cannot rebuild them, because the log file is gone.
		//  3. A queue without newer messages starts at offset 0 again.
		//
		// If the disk is too full, remove the file even without a checkpoint. The checkpoint may have failed for lack
		// of space, and keeping the file would leave the disk full.
		if err := c.queues.Checkpoint(starts[1]); err != nil && why != CauseDisk {
			c.o.Logger.Warn("cannot remove an old log file, because the checkpoint before it failed", "err", err)
			return
		}
		oldStarts := startsOf(c.queues.All())
		path := c.log.Files().Path(starts[0])
		err := c.removals.RemoveFull(ctx, path, c.log.RemoveFirst)
		c.lastRemoval.Store(new(time.Now()))
		c.endMove()
		r.reportRemoved(oldStarts, why)
		if err != nil {
			c.o.Logger.Warn("cannot remove an old log file", "file", path, "err", err)
			return
		}
		var event slog.Attr
		if why == CauseDisk || why == CauseSize { // Report an event, because the messages were removed early.
			// Where wanted messages move, this is routine, and must not push the events about losses out of the list.
			if !r.moves() || c.mayLog("removed early") {
				event = events.Deletion.Attr()
			}
			c.removedEarly.Store(starts[1])
		}
		c.o.Logger.Info("old log file removed", "file", path, "cause", why, event)
		c.noteRemoved(starts[0])
		// Stop if the settings have changed since this round began. For example, an operator may have raised the
		// retention time to save the remaining files. The next round uses the new settings.
		if !sleep.For(ctx, time.Duration(part*float64(r.cfg.LogPause))) || c.o.Config() != r.cfg {
			return
		}
	}
}

// mayExpire reports whether this round may remove expired files. Any one of these conditions is enough:
//   - The setting deleteWhen lists the current hour.
//   - The disk is filling up.
//   - An operator has requested a cleaning (CleanSoon).
//
// An operator's request also changes which files count as expired. Normally r.now ignores a sudden forward jump of the
// machine's clock for 12 hours, so that a wrong clock does not make all messages expire. After an operator's request,
// mayExpire trusts the machine's clock, and sets r.now to its time.
func (r *round) mayExpire() bool {
	c := r.c
	day, _ := c.o.Clock()
	if c.manualRoundsLeft.Load() > 0 {
		c.manualRoundsLeft.Add(-1)
		// Compute the ages of the files from the machine's clock, even if it has just jumped forward (see Cleaner.Now).
		r.now = day
		r.readTimes()
		return true
	}
	hours, _ := r.cfg.deleteHours()
	level, _, _ := r.cfg.DiskLevels()
	return hours[day.Hour()] || c.usedPercent() > level
}

var errUndelivered = errors.New("the first file has delayed, timed or transactional messages that are neither " +
	"delivered nor moved")

// cause returns the reason to remove the oldest log file, which ends at the physical offset fileEnd. It returns "" if
// the file stays. The file's age counts as a reason only if mayExpire is true.
func (r *round) cause(fileEnd int64, mayExpire bool) Cause {
	var why Cause
	switch {
	case mayExpire && r.expired(fileEnd) && !r.needed(fileEnd) && (r.moves() || !r.keptAfterExpiry(fileEnd)):
		why = CauseAge
	case r.released(fileEnd):
		why = CauseTier
	default:
		why = r.lackOfSpace(fileEnd)
	}
	if why == "" || r.keptForTier(fileEnd) {
		return ""
	}
	if free := r.c.o.Free; free != nil && !r.delivered(fileEnd) && free(fileEnd) {
		r.keepReason = errUndelivered
		return ""
	}
	if r.delivered(fileEnd) {
		return why
	}
	return r.lackOfSpace(fileEnd)
}

// lackOfSpace decides whether the oldest log file, which ends at the physical offset fileEnd, must be removed to gain
// space. It returns CauseSize if the store is too large, CauseDisk if the disk is too full, and "" if the file stays.
//
// It ignores whether the file has messages that the broker still has to deliver, such as delayed ones.
func (r *round) lackOfSpace(fileEnd int64) Cause {
	c := r.c
	_, clean, _ := r.cfg.DiskLevels()
	switch {
	case r.tooLarge():
		return r.checkEarlyRemoval(fileEnd, CauseSize)
	case !c.mayGainSpace() || c.AwaitsCompression(): // The disks of the replicas are not affected.
	// As with a size limit, the master does not wait to hand over its role, because its disk is not full yet.
	case r.cfg.CleanForcibly && c.o.Segments != nil && c.o.Segments.Urgent(fileEnd) && r.moves() && r.mayRemoveEarly(fileEnd, CauseSize):
		return CauseDisk
	case r.cfg.CleanForcibly && c.usedPercent() > clean && c.stillAbove(clean):
		if c.awaitsSpace(clean) || c.AwaitsCompression() {
			break
		}
		if c.cleaningHelps(clean) {
			// The hold comes last, so that it also applies at a replica that has become the master in between.
			if r.checkEarlyRemoval(fileEnd, CauseDisk) == "" || r.keptOnFullDisk(fileEnd) {
				return ""
			}
			return CauseDisk
		}
		if c.mayLog("other data") {
			c.o.Logger.Warn("disk is full of other data; no messages are removed, as that would not free enough space",
				"used_percent", c.usedPercent())
		}
	}
	return r.spaceForReplicas(fileEnd)
}

// tooLarge reports whether the store is larger than fileReservedBytes. It counts uncompressed bytes, so that all replicas agree.
func (r *round) tooLarge() bool {
	c := r.c
	return r.cfg.ReservedBytes > 0 && c.log.Max()-c.log.Min()+c.queues.Bytes()+c.segmentBytes() > r.cfg.ReservedBytes
}

// checkEarlyRemoval asks Options.MayRemoveEarly whether the log file that ends at fileEnd may be removed before it
// expires. If so, it returns the given cause, which is CauseSize or CauseDisk. If the file must stay, it returns "".
func (r *round) checkEarlyRemoval(fileEnd int64, why Cause) Cause {
	c := r.c
	if r.mayRemoveEarly(fileEnd, why) {
		return why
	}
	if c.mayLog("kept for the group") {
		c.o.Logger.Warn("messages are kept although there is too little space, because the master of the group "+
			"still has them, or another broker can become the master: free space, or increase the limit",
			"cause", why, "used_percent", c.usedPercent())
	}
	return ""
}

// mayRemoveEarly is like checkEarlyRemoval, and logs nothing.
func (r *round) mayRemoveEarly(fileEnd int64, why Cause) bool {
	if r.c.o.MayRemoveEarly == nil {
		return true
	}
	if r.earlyEnd == nil || r.earlyCause != why {
		r.earlyEnd = new(r.c.o.MayRemoveEarly(why == CauseDisk))
		r.earlyCause = why
	}
	return fileEnd <= *r.earlyEnd
}

// delivered reports whether the broker itself has no more work to do on the messages below the physical offset fileEnd.
// For example, the result is false while a delayed message there still waits for its delivery time. It does not look at
// what consumers have read.
func (r *round) delivered(fileEnd int64) bool {
	return r.c.o.Undelivered == nil || r.c.o.Undelivered() >= fileEnd
}

// logInterval is the time between two log lines for a warning that would otherwise appear in every call of Clean.
const logInterval = 10 * time.Minute

// mayLog reports whether logInterval has passed since the named warning was last logged. If so, it starts a new
// interval.
func (c *Cleaner) mayLog(message string) bool {
	_, steady := c.o.Clock()
	if last, ok := c.logged[message]; ok && steady-last < logInterval {
		return false
	}
	c.logged[message] = steady
	return true
}

// queueStart holds the lowest readable offset that a queue had before a removal. For example, if that offset was 10 and
// is now 25, the messages [10, 25) were removed.
type queueStart struct {
	q     Queue
	start int64
}

func startsOf(queues []Queue) []queueStart {
	list := make([]queueStart, len(queues))
	for i, q := range queues {
		list[i] = queueStart{q, q.Start()}
	}
	return list
}

// reportRemoved tells Options.Removed which messages were just removed from each queue. It finds them by comparing the
// present start of each queue with the start in oldStarts.
func (r *round) reportRemoved(oldStarts []queueStart, why Cause) {
	var removals []Removal
	for _, b := range oldStarts {
		if start := b.q.Start(); start > b.start {
			removals = append(removals, Removal{b.q.Topic(), b.q.ID(), b.start, start})
		}
	}
	r.report(removals, why)
}

func (r *round) report(removals []Removal, why Cause) {
	if len(removals) > 0 && r.c.o.Removed != nil {
		r.c.o.Removed(removals, why)
		r.removed = true
	}
}
