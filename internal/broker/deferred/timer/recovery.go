// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// OpenIndex opens the index, or creates it. The store must be open. Files that a crash or a Java broker left are repaired. If
// entries were lost, State().QueueOffset is 0, and the caller adds all messages of the queue again.
func OpenIndex(cfg IndexConfig) (*Index, error) {
	cfg.FS, cfg.FileBytes, cfg.Precision = cmp.Or(cfg.FS, vfs.OS), cmp.Or(cfg.FileBytes, DefaultFileBytes), cmp.Or(cfg.Precision, 1000)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	x := &Index{cfg: cfg, handles: segment.NewHandles(cfg.FS, 4), damaged: make(chan error, 1), last: noUnit, late: map[int64]int64{}}
	x.wheel.precision = cfg.Precision
	x.log = timerLog{size: cfg.FileBytes, precision: cfg.Precision}
	if err := x.open(); err != nil {
		return nil, fmt.Errorf("open the index of timed messages: %w", errors.Join(err, x.closeFiles()))
	}
	return x, nil
}

func (x *Index) open() (err error) {
	fsys, config := x.cfg.FS, filepath.Join(x.cfg.Root, "config")
	for _, dir := range []string{config, x.logDir()} {
		if err := vfs.CreateDir(fsys, dir); err != nil {
			return err
		}
	}
	if x.wheelFile, err = fsys.Open(filepath.Join(x.cfg.Root, "timerwheel"), os.O_RDWR|os.O_CREATE); err != nil {
		return err
	}
	if x.checkFile, err = fsys.Open(filepath.Join(config, "timercheck"), os.O_RDWR|os.O_CREATE); err != nil {
		return err
	}
	r := recovery{Index: x}
	if err := r.run(); err != nil {
		return err
	}
	if r.unchanged {
		return nil
	}
	if err := x.checkFile.Truncate(timerfile.CheckpointFileSize); err != nil {
		return err
	}
	if err := x.SetState(x.check.Mark.Saved.State); err != nil {
		return err
	}
	if err := vfs.SyncDirs(fsys, x.cfg.Root, config); err != nil {
		return err
	}
	return x.Sync()
}

// Clear empties a damaged index. The caller adds all messages of the queue again.
func (x *Index) Clear(reason string) error {
	x.syncing.Lock()
	x.mu.Lock()
	err := (&recovery{Index: x}).startAgain(reason)
	x.check.Mark.Precision, x.counts = x.cfg.Precision, nil
	x.mu.Unlock()
	x.syncing.Unlock()
	if err != nil {
		return fmt.Errorf("clear the index of timed messages: %w", err)
	}
	select {
	case err := <-x.damaged: // found by another reader meanwhile
		x.cfg.Logger.Debug("further damage was in the cleared timer log", "err", err)
	default:
	}
	if err := x.SetState(x.State()); err != nil {
		return err
	}
	return x.Sync()
}

func (x *Index) logDir() string { return filepath.Join(x.cfg.Root, "timerlog") }

// recovery restores the index at the start.
type recovery struct {
	*Index
	unchanged bool // the files need no repair
}

func (r *recovery) run() error {
	if err := r.openLog(); err != nil {
		return err
	}
	if r.cfg.Resume != nil {
		err := r.resume(r.cfg.Resume)
		r.check.Mark.Precision = r.cfg.Precision
		return err
	}
	b, intact, err := r.readCheckpoint()
	if err != nil {
		return err
	}
	if timerfile.RestoreFromCopy(b) {
		r.cfg.Logger.Warn("config/timercheck is damaged; the copy in the same file is used")
	}
	c, own, ok := timerfile.DecodeCheckpoint(b)
	c.Mark.MovedEnd = min(c.Mark.MovedEnd, r.cfg.Store.LogEnd()) // a damaged log may have been cut
	r.check = c
	var lost string
	switch {
	case own && c.Mark.Precision != r.cfg.Precision:
		lost = "timerPrecisionMs was changed"
	case own:
		lost, err = r.continueFrom(c.Mark)
	default:
		lost, err = r.takeOver(ok)
	}
	if errors.Is(err, errDamaged) {
		lost, err = err.Error(), nil
	}
	if lost != "" && err == nil {
		err = r.startAgain(lost)
	}
	r.check.Mark.Precision = r.cfg.Precision
	r.unchanged = r.unchanged && intact
	return err
}

// readCheckpoint returns the checkpoint and its copy, with zeros for what the file lacks. intact reports whether they
// are equal.
func (x *Index) readCheckpoint() (b []byte, intact bool, err error) {
	b = make([]byte, 2*timerfile.CheckpointSize)
	if _, err := x.checkFile.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, false, err
	}
	return b, bytes.Equal(b[:timerfile.CheckpointSize], b[timerfile.CheckpointSize:]), nil
}

// openLog opens the timer log. It removes files that cannot belong to it.
func (r *recovery) openLog() error {
	files, err := segment.OpenDerived(r.handles, r.log.size, r.logDir())
	if _, failed := errors.AsType[*fs.PathError](err); err == nil || failed {
		r.log.files = files
		return err
	}
	r.cfg.Logger.Warn("the files of the timer log are removed, because they are damaged or mappedFileSizeTimerLog was changed", "err", err)
	entries, err := r.cfg.FS.ReadDir(r.logDir())
	for _, e := range entries {
		if _, ok := segment.ParseName(e.Name()); ok && !e.IsDir() && err == nil {
			err = r.cfg.FS.Remove(filepath.Join(r.logDir(), e.Name()))
		}
	}
	if err == nil {
		r.log.files, err = segment.OpenDerived(r.handles, r.log.size, r.logDir())
	}
	return err
}

// continueFrom restores the index that Goddard left. lost is the reason if entries were lost.
func (r *recovery) continueFrom(m timerfile.Mark) (lost string, err error) {
	p := m.Saved
	torn := false // the last sector of a unit was not written. Before the first sync, the units may be those of a Java broker
	end, err := r.log.scan(m.Durable.End, p.End, func(u *timerfile.Unit) { torn = torn || u.NoSum && m.Durable.ReadTime > 0 })
	if err != nil {
		return "", err
	}
	if torn || end < p.End || r.cfg.Store.LogEnd() < p.LogEnd {
		r.cfg.Logger.Warn("the newest progress of timed messages was lost in a power failure, or through damage; messages delivered since then may be delivered again",
			"read_time", time.UnixMilli(p.ReadTime), "continue_at", time.UnixMilli(m.Durable.ReadTime))
		p = m.Durable
		p.LogOffset = firstOffset(p.LogOffset, p.LogEnd) // The commit log shows which later deliveries have survived.
	}
	r.check.Mark.Saved = p
	for start := r.log.files.Start(m.First); start < p.End; start += r.log.size {
		if !r.log.files.Has(start) {
			return "a file of the timer log is missing: " + r.log.files.Path(start), nil
		}
	}
	if p.End, err = r.withoutLostMessages(p.End); err != nil {
		return "", err
	}
	r.last = max(r.last, min(p.Last, r.cfg.Store.LogEnd()-1))
	if p.Decided < p.Last {
		r.markLate(cmp.Or(m.LateUntil, r.cfg.Now().UnixMilli()), p.Decided+1) // older versions did not save it
	}
	r.check.Mark.Saved = p
	ok, err := r.loadWheel(m, p)
	if err != nil {
		return "", err
	}
	if !ok {
		r.cfg.Logger.Warn("the timer wheel does not belong to the timer log and is rebuilt")
		if end, err = r.rebuildWheel(m.First, p.End); err != nil {
			return "", err
		}
		if end < p.End {
			return "", r.log.damaged(end)
		}
	}
	r.unchanged = ok && p == m.Durable && p == m.Saved && len(r.wheel.dirty) == 0
	return "", r.log.cut(p.End)
}

// takeOver restores the index that a Java broker left. ok is false if there is no valid checkpoint.
func (r *recovery) takeOver(ok bool) (lost string, err error) {
	c, m := &r.check.Java, &r.check.Mark
	begin, _, found := r.log.files.Range()
	now := r.cfg.Now().UnixMilli()
	now -= now % r.cfg.Precision
	m.Saved.ReadTime = c.ReadTime - c.ReadTime%r.cfg.Precision
	m.Saved.QueueOffset = min(c.QueueOffset, c.MasterOffset)
	if !ok || m.Saved.ReadTime == 0 {
		m.Saved.State = State{ReadTime: now}
		if found {
			// RocketMQ: TimerMessageStore.recover
			m.Saved.ReadTime -= r.cfg.Precision * (timerfile.SlotCount/2 - 60)
			r.cfg.Logger.Warn("config/timercheck is missing or damaged: timed messages that are in the timer log may be delivered again", "since", time.UnixMilli(m.Saved.ReadTime))
		}
	}
	m.Saved.Position = noUnit
	if next := m.Saved.QueueOffset; next > 0 {
		if last := r.cfg.Store.Entries(protocol.TopicWheelTimer, 0, next-1, 1); len(last) > 0 {
			m.Saved.Last, m.Saved.Decided = last[0].PhysicalOffset, last[0].PhysicalOffset
		}
	}
	end, err := r.rebuildWheel(begin, math.MaxInt64)
	if err != nil {
		return "", err
	}
	if ok && end < c.Flushed {
		return "", r.log.damaged(end)
	}
	kept, err := r.withoutLostMessages(end)
	if err == nil && kept < end {
		_, err = r.rebuildWheel(begin, kept)
	}
	if err != nil {
		return "", err
	}
	m.Saved.End, m.Durable.End = kept, begin
	return "", r.log.cut(kept)
}

// startAgain empties the index. The caller adds all messages again that are not delivered.
func (r *recovery) startAgain(reason string) error {
	r.cfg.Logger.Warn("the index of timed messages is built again from the queue rmq_sys_wheel_timer", "reason", reason)
	r.last = noUnit
	clear(r.late)
	m := &r.check.Mark
	lost := r.deliveredSoFar()
	state := State{ReadTime: m.Saved.ReadTime - m.Saved.ReadTime%r.cfg.Precision, Position: noUnit, LogOffset: m.Saved.LogOffset}
	if m.Saved.Decided < m.Saved.Last { // The deliveries of the messages after Decided must be found in the commit log.
		state.LogOffset = firstOffset(state.LogOffset, max(m.Saved.Decided+1, 1))
	}
	*m = timerfile.Mark{Lost: lost, Saved: timerfile.Point{State: state}}
	if _, err := r.rebuildWheel(0, 0); err != nil {
		return err
	}
	return r.log.cut(0)
}

// deliveredSoFar returns the point that says which messages must not be added again to an index that is cleared.
func (r *recovery) deliveredSoFar() timerfile.Point {
	saved, earlier := &r.check.Mark.Saved, r.check.Mark.Lost
	p := timerfile.Point{ReadTime: saved.ReadTime, Due: saved.Due, Decided: saved.Decided}
	if saved.Last >= earlier.Decided {
		return p
	}
	// The index was built again before, or taken over from another master. It lacks the messages between saved.Last and
	// earlier.Decided: either they are not added yet, or they were left out because they were delivered.
	if earlier.ReadTime == 0 || !r.hasPassed(earlier.Decided) {
		return earlier
	}
	if earlier.ReadTime >= p.ReadTime {
		p.ReadTime, p.Due = earlier.ReadTime, max(p.Due, earlier.Due)
	}
	if saved.Decided == saved.Last { // No late message waits.
		p.Decided = earlier.Decided
	}
	return p
}

// hasPassed reports whether all messages of the queue up to a physical offset were added to the index, or left out.
func (r *recovery) hasPassed(physical int64) bool {
	next := r.check.Mark.Saved.QueueOffset
	if next == 0 {
		return false
	}
	entries := r.cfg.Store.Entries(protocol.TopicWheelTimer, 0, next-1, 2)
	return len(entries) == 1 || (len(entries) == 2 && entries[1].PhysicalOffset > physical)
}

// withoutLostMessages returns the end of the timer log without the units whose messages are no longer in the commit log. It
// also finds the last message.
func (r *recovery) withoutLostMessages(end int64) (int64, error) {
	for {
		at := r.log.before(end)
		if at == noUnit {
			return end, nil
		}
		r.last = noUnit
		if _, err := r.log.scan(at, at+timerfile.UnitSize, func(u *timerfile.Unit) { r.last = u.Physical }); err != nil {
			return 0, err
		}
		if r.last == noUnit {
			return 0, r.log.damaged(at)
		}
		if r.last < r.cfg.Store.LogEnd() {
			return end, nil
		}
		end = at
	}
}

// loadWheel reads the file of the wheel and adds the units of the timer log up to p. ok is false if the wheel does not belong
// to the log.
func (r *recovery) loadWheel(m timerfile.Mark, p timerfile.Point) (ok bool, err error) {
	if size, err := r.wheelFile.Size(); err != nil || size != timerfile.WheelBytes {
		return false, err
	}
	block := make([]byte, 1<<20/pageSize*pageSize)
	for at := int64(0); at < timerfile.WheelBytes; at += int64(len(block)) {
		n, err := r.wheelFile.ReadAt(block, at)
		if err != nil && !errors.Is(err, io.EOF) {
			if vfs.DataLost(err) {
				err = nil
			}
			return false, err
		}
		r.wheel.load(int(at/pageSize), block[:n])
	}
	if int64(r.wheel.sum) != m.Wheel || !r.cutWheel(p) {
		return false, nil
	}
	_, err = r.log.scan(min(m.Durable.End, p.End), p.End, func(u *timerfile.Unit) {
		if u.Slot >= p.ReadTime {
			r.wheel.add(u)
		}
	})
	return true, err
}

// cutWheel removes the units from the wheel that do not belong to p: delivered ones, and those behind its end.
func (r *recovery) cutWheel(p timerfile.Point) (ok bool) {
	for place := range timerfile.SlotCount {
		number := r.wheel.number(place)
		if number == 0 {
			continue
		}
		time, s := number*r.wheel.precision, timerfile.Slot{First: noUnit, Last: noUnit}
		if time < p.ReadTime {
			r.wheel.clear(time)
			continue
		}
		if r.wheel.at(place).Last < p.End {
			continue
		}
		err := r.log.chain(r.wheel.at(place).Last, func(u *timerfile.Unit) {
			if u.Position >= p.End {
				return
			}
			s.First, s.Last = u.Position, max(s.Last, u.Position)
			if u.Delete {
				s.Count--
			} else {
				s.Count++
			}
		})
		if err != nil {
			return false
		}
		if s.Last == noUnit {
			r.wheel.clear(time)
		} else {
			r.wheel.put(time, s)
		}
	}
	return true
}

// rebuildWheel fills an empty wheel with the units of the timer log in [from, to). It returns the position at which the log
// ends or is damaged.
func (r *recovery) rebuildWheel(from, to int64) (end int64, err error) {
	r.wheel = wheel{precision: r.cfg.Precision}
	for _, size := range []int64{0, timerfile.WheelBytes} {
		if err := r.wheelFile.Truncate(size); err != nil {
			return 0, err
		}
	}
	readTime := r.check.Mark.Saved.ReadTime
	return r.log.scan(from, to, func(u *timerfile.Unit) {
		if u.Slot >= readTime && u.Slot < readTime+r.cfg.Precision*timerfile.SlotCount {
			r.wheel.add(u)
		}
	})
}
