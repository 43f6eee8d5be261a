// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Entry is a message in the index.
type Entry = timerfile.Entry

// State is how far the index has got. It is saved by SetState, which survives a kill, and made durable by Sync.
type State = timerfile.State

const noUnit = timerfile.NoUnit

// IndexStore is the part of store.Store that the index uses.
type IndexStore interface {
	// LogEnd returns the physical offset at which the written part of the commit log ends.
	LogEnd() int64
	// Sync blocks until the commit log is on disk.
	Sync() error
	// Entries returns up to count entries of a queue, starting at the queue offset from.
	Entries(topic string, queueID int32, from int64, count int) []store.QueueEntry
}

// IndexConfig configures an Index.
type IndexConfig struct {
	FS        vfs.FS // nil: vfs.OS
	Root      string // directory of the store
	Store     IndexStore
	FileBytes int64            // size of the files of a new timer log (mappedFileSizeTimerLog); 0: DefaultFileBytes
	Precision int64            // ms, length of a slot (timerPrecisionMs); 0: 1000
	Now       func() time.Time // nil: time.Now
	Logger    *slog.Logger
	// Resume is the progress of the last master if this broker was a slave. Then old files are not used, and messages are added from
	// QueueOffset on. nil: the index of this broker continues.
	Resume      *Progress
	QueueOffset int64
}

// Index keeps which message waits in which slot. Its files are those of RocketMQ: timerlog, timerwheel and config/timercheck.
// They can be rebuilt from the queue rmq_sys_wheel_timer. Its methods are safe for concurrent use.
//
// The files are written in this order, so that none of them refers to something that a crash has removed:
//
//	commit log ──sync──> timerlog ──sync──> timerwheel ──sync──> config/timercheck
type Index struct {
	cfg     IndexConfig
	handles *segment.Handles
	damaged chan error // holds one element after Entries has found damage: the index must be cleared

	syncing    vsync.Mutex // held by Sync and Close; locked before mu
	wheelFile  vfs.File
	checkFile  vfs.File
	unsynced   bool  // the checkpoint of the last Sync may not be durable
	syncFailed error // the timer log may have lost units; what is durable stays as it is until the next start

	links vsync.RWMutex // held while units are read without mu, and by pruneSlot, which changes one; locked before mu

	mu     vsync.Mutex // guards the rest
	log    timerLog
	wheel  wheel
	check  timerfile.Checkpoint
	last   int64               // physical offset of the last entry
	late   map[int64]int64     // by slot, the lowest physical offset of its entries whose own due time may be earlier
	began  int64               // due time of the last message whose delivery began, ms
	counts map[int32]int64     // pending messages by topic; nil until the first call of Counts
	sizes  map[int32]topicSize // is valid while counts is not nil
	since  map[int32]int64     // has the physical offsets below which sizes leaves out the entries of a topic
}

// Add adds a message. Messages must be added in the order of their queue, with Slot and Due as their records say. Add sets
// Position, and
//
//   - makes an overdue message due now, so that it comes after everything that was delivered before. If the clock was set back, this
//     also concerns messages that are due before the last one that was delivered,
//   - ignores a message that is in the index already, or was delivered before the index was damaged. Then Position is -1.
//
// If it returns an error, the entry was not added.
func (x *Index) Add(e *Entry) error {
	now := x.cfg.Now().UnixMilli()
	x.mu.Lock()
	defer x.mu.Unlock()
	e.Position = noUnit
	if e.Physical <= x.last || x.check.Mark.Lost.Delivered(e) {
		return nil
	}
	u, saved := timerfile.Unit{Entry: *e}, &x.check.Mark.Saved
	first := max(now, saved.ReadTime, saved.Due, x.began) // later than now if the clock was set back
	slot, late := u.Slot, u.Due < first
	if late {
		u.Due = first
		u.Slot = max(u.Slot, SlotOf(first, x.cfg.Precision))
	}
	if err := x.append(&u, e); err != nil {
		return err
	}
	x.last = e.Physical
	if late || e.Slot > slot {
		x.markLate(e.Slot, e.Physical)
	}
	return nil
}

// Begin records that the delivery of the messages up to a due time has begun.
func (x *Index) Begin(due int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.began = max(x.began, due)
}

// AddCancel adds an entry that cancels a message to its slot.
func (x *Index) AddCancel(e *Entry) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.append(&timerfile.Unit{Entry: *e}, e)
}

// AddPostponed adds an entry whose slot and due time are not those of its record, because it cannot be read or delivered now. It may have
// been added before.
func (x *Index) AddPostponed(e *Entry) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.append(&timerfile.Unit{Entry: *e}, e); err != nil {
		return err
	}
	x.last = max(x.last, e.Physical)
	x.markLate(e.Slot, e.Physical)
	return nil
}

// markLate records that a message waits until the end of a slot at most, although its own due time may be earlier.
func (x *Index) markLate(slot, physical int64) {
	if first, ok := x.late[slot]; !ok || physical < first {
		x.late[slot] = physical
	}
	x.check.Mark.LateUntil = max(x.check.Mark.LateUntil, slot)
}

// lastLateSlot returns the last slot that may have a late or postponed message.
func (x *Index) lastLateSlot() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.check.Mark.LateUntil
}

// firstLateLocked returns the physical offset of the first message whose due time does not say whether it is delivered, or math.MaxInt64.
func (x *Index) firstLateLocked() int64 {
	first := int64(math.MaxInt64)
	for _, physical := range x.late {
		first = min(first, physical)
	}
	return first
}

// append adds a unit to the timer log and to its slot.
func (x *Index) append(u *timerfile.Unit, e *Entry) error {
	now := x.cfg.Now().UnixMilli()
	s := &x.check.Mark.Saved.State
	limit := x.cfg.Precision * (timerfile.SlotCount - 1)
	if u.Slot > s.ReadTime+limit && x.wheel.firstUnit() == math.MaxInt64 { // there were no timed messages for a long time
		*s = State{QueueOffset: s.QueueOffset, ReadTime: max(s.ReadTime, now-now%x.cfg.Precision), Position: noUnit}
	}
	u.Slot = max(u.Slot, s.ReadTime)
	if u.Slot > s.ReadTime+limit { // the clock or ReadTime is wrong by days
		u.Slot, u.Roll = s.ReadTime+limit, true
	}
	before, _ := x.wheel.get(u.Slot)
	u.Previous = before.Last
	if err := x.log.append(u, now); err != nil {
		return err
	}
	*e = u.Entry
	x.wheel.add(u)
	x.count(e, 1)
	return nil
}

// count changes the number of pending messages of a topic.
func (x *Index) count(e *Entry, by int64) {
	if x.counts == nil {
		return
	}
	x.countSize(e, by)
	if e.Delete {
		by = -by
	}
	if x.counts[e.TopicHash] += by; x.counts[e.TopicHash] == 0 {
		delete(x.counts, e.TopicHash)
	}
}

// Entries returns the entries of a slot in the order of Add. After an error some are missing.
func (x *Index) Entries(slot int64) ([]Entry, error) {
	slot -= slot % x.cfg.Precision
	x.links.RLock()
	defer x.links.RUnlock()
	x.mu.Lock()
	movedEnd := x.check.Mark.MovedEnd
	s, ok := x.wheel.get(slot)
	if !ok {
		x.mu.Unlock()
		return nil, nil
	}
	err := x.log.flush()
	x.mu.Unlock()
	if err != nil {
		return nil, err
	}
	// The rest does not need mu: what is written does not change, and files are removed only when their slots are delivered.
	entries := make([]Entry, 0, min(max(s.Count, 1), 1<<20))
	err = x.log.chain(s.Last, func(u *timerfile.Unit) { entries = append(entries, u.Entry) })
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Physical < movedEnd })
	slices.Reverse(entries)
	x.reportDamage(err)
	return entries, err
}

// reportDamage makes the scheduler build the index again if an error is errDamaged.
func (x *Index) reportDamage(err error) {
	if errors.Is(err, errDamaged) {
		select {
		case x.damaged <- err:
		default:
		}
	}
}

// Next returns the first slot with entries at or after from. ok is false if there is none.
func (x *Index) Next(from int64) (slot int64, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.wheel.next(max(from, x.check.Mark.Saved.ReadTime))
}

// State returns the last saved state.
func (x *Index) State() State {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.check.Mark.Saved.State
}

// SetState saves a state, together with the entries that were added so far. Both survive a kill of the process, and a power
// failure after the next Sync. The slots before ReadTime become empty.
func (x *Index) SetState(s State) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.log.flush(); err != nil {
		return err
	}
	m := &x.check.Mark
	if s.ReadTime < m.Saved.ReadTime {
		s.ReadTime, s.Due, s.Position = m.Saved.ReadTime, m.Saved.Due, m.Saved.Position
	}
	for s.ReadTime > m.Saved.ReadTime {
		slot, ok := x.wheel.next(m.Saved.ReadTime)
		if !ok || slot >= s.ReadTime {
			break
		}
		if x.counts != nil {
			passed, _ := x.wheel.get(slot)
			if err := x.log.chain(passed.Last, func(u *timerfile.Unit) { x.count(&u.Entry, -1) }); err != nil {
				x.counts = nil // counted again
			}
		}
		x.wheel.clear(slot)
	}
	maps.DeleteFunc(x.late, func(slot, _ int64) bool { return slot < s.ReadTime })
	m.Saved = timerfile.Point{State: s, End: x.log.end, LogEnd: x.cfg.Store.LogEnd(), Last: x.last, Decided: min(x.last, x.firstLateLocked()-1)}
	return x.writeCheckpoint()
}

// writeCheckpoint writes the checkpoint and its copy without a sync.
func (x *Index) writeCheckpoint() error {
	c := &x.check
	c.Java = timerfile.JavaCheckpoint{
		ReadTime: c.Mark.Saved.ReadTime, Flushed: c.Mark.Durable.End, QueueOffset: c.Mark.Saved.QueueOffset, MasterOffset: c.Mark.Saved.QueueOffset,
		StateVersion: c.Java.StateVersion, Timestamp: x.cfg.Now().UnixMilli(), Counter: c.Java.Counter + 1,
	}
	if _, err := x.checkFile.WriteAt(bytes.Repeat(c.Encode(), 2), 0); err != nil {
		return fmt.Errorf("write the timer checkpoint: %w", err)
	}
	return nil
}

// Sync writes the last saved state to the disk, and removes files of the timer log that are no longer needed. Other methods do not
// wait for it.
func (x *Index) Sync() error {
	x.syncing.Lock()
	defer x.syncing.Unlock()
	if x.syncFailed != nil {
		return x.syncFailed
	}
	x.mu.Lock()
	err := x.log.flush()
	m := &x.check.Mark
	next, from, to, created := m.Saved, m.Durable.End, x.log.end, x.log.created
	if err == nil && next == m.Durable && len(x.wheel.dirty) == 0 && !created && !x.unsynced {
		x.mu.Unlock()
		return nil
	}
	x.log.created = false
	writes := x.wheel.takeDirty()
	sum, first := int64(x.wheel.sum), min(x.wheel.firstUnit(), next.End)
	x.mu.Unlock()

	if err == nil {
		err = x.syncFiles(from, to, created, writes, sum)
	}
	if err != nil {
		x.mu.Lock()
		x.wheel.failed(writes)
		x.log.created = x.log.created || created
		x.mu.Unlock()
		return err
	}
	x.unsynced = true
	if err := x.changeMark(func(m *timerfile.Mark) { m.Durable, m.First = next, first }); err != nil {
		return err
	}
	if err := x.checkFile.Datasync(); err != nil {
		return fmt.Errorf("sync the timer checkpoint: %w", err)
	}
	x.unsynced = false
	return x.log.removeBefore(first)
}

// syncFiles syncs the timer log from one position to another, then pages of the wheel.
func (x *Index) syncFiles(from, to int64, created bool, writes []pageWrite, sum int64) error {
	if err := x.cfg.Store.Sync(); err != nil {
		return fmt.Errorf("sync the commit log: %w", err)
	}
	if created {
		if err := x.log.files.SyncDirs(); err != nil {
			return fmt.Errorf("sync the directory of the timer log: %w", err)
		}
	}
	if err := x.log.sync(from, to); err != nil {
		x.syncFailed = fmt.Errorf("%w; progress of timed messages is not saved until the broker is restarted", err)
		return x.syncFailed
	}
	if len(writes) == 0 {
		return nil
	}
	for _, w := range writes {
		if _, err := x.wheelFile.WriteAt(w.data, int64(w.page)*pageSize); err != nil {
			return fmt.Errorf("write the timer wheel: %w", err)
		}
	}
	// If the process is killed now, the new checksum saves the next start from reading the whole timer log.
	if err := x.changeMark(func(m *timerfile.Mark) { m.Wheel = sum }); err != nil {
		return err
	}
	if err := x.wheelFile.Datasync(); err != nil {
		return fmt.Errorf("sync the timer wheel: %w", err)
	}
	return nil
}

func (x *Index) changeMark(change func(*timerfile.Mark)) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	change(&x.check.Mark)
	return x.writeCheckpoint()
}

// FirstPhysical returns the physical offset of the first message that is not delivered, or math.MaxInt64. Retention keeps the
// commit log from there on. Messages that were not added yet do not count.
func (x *Index) FirstPhysical() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	at := x.wheel.firstUnit()
	if at == math.MaxInt64 {
		return at
	}
	first := int64(0) // if the unit cannot be read, nothing is removed
	if x.log.flush() == nil {
		_, _ = x.log.scan(at, at+timerfile.UnitSize, func(u *timerfile.Unit) { first = u.Physical })
	}
	return max(min(first, x.firstLateLocked()), x.check.Mark.MovedEnd) // a postponed message is behind newer ones in the timer log
}

// Counts returns the number of pending messages by TopicHash, without topics that have none. The first call reads the timer log.
func (x *Index) Counts() map[int32]int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.recountLocked()
	counts := maps.Clone(x.counts)
	// A cancellation may be in a later slot than its message, and a Java broker also stores those of unknown messages.
	maps.DeleteFunc(counts, func(_ int32, n int64) bool { return n <= 0 })
	return counts
}

// recountLocked reads the timer log if the counts are not known.
func (x *Index) recountLocked() {
	if x.counts == nil && x.log.flush() == nil {
		x.counts = make(map[int32]int64)
		x.sizes = make(map[int32]topicSize)
		_, err := x.log.scan(min(x.wheel.firstUnit(), x.log.end), x.log.end, func(u *timerfile.Unit) {
			if s, ok := x.wheel.get(u.Slot); ok && u.Position >= s.First {
				x.count(&u.Entry, 1)
			}
		})
		if err != nil {
			x.cfg.Logger.Warn("cannot count timed messages", "err", err)
		}
	}
}

// Close writes the last saved state to the disk and closes the files.
func (x *Index) Close() error {
	err := x.Sync()
	x.syncing.Lock()
	defer x.syncing.Unlock()
	return errors.Join(err, x.closeFiles())
}

func (x *Index) closeFiles() error {
	err := x.handles.Close()
	for _, f := range []vfs.File{x.wheelFile, x.checkFile} {
		if f != nil {
			err = errors.Join(err, f.Close())
		}
	}
	return err
}
