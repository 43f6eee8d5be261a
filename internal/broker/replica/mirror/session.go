// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// session copies the log over one connection. It holds a few responses and one incomplete record in memory, whatever the lag is.
type session struct {
	f       *Follower
	link    Link
	source  Source
	goddard bool
	ahead   *readAhead         // is used only with a Goddard source
	asks    chan chan struct{} // see awaitLog
	wake    chan struct{}
	ended   chan struct{}
	// finishing is set while the log is copied only for awaitLog. A fenced source still writes some state records
	// (statelog.Kind.BehindFence). A broker with more of them than the first master would have to cut its log, and then
	// read all of it again.
	finishing vsync.Pointer[time.Time] // until when

	// Used by copyLog only.
	end     int64  // where the next record belongs
	partial []byte // the beginning of that record
	waiters []waiter
}

// waiter waits until the mirror has reached an offset.
type waiter struct {
	offset  int64
	reached chan struct{}
}

const (
	busyPause  = 50 * time.Millisecond  // between two questions for the end of the log. Large reads cost the source less than many small ones
	idlePause  = 200 * time.Millisecond // likewise, if the last one has brought nothing
	rangeLife  = time.Second            // a mirror that is far behind asks again after this time
	maxPartial = 64 << 20               // no request that sends a message is larger
)

// runSession connects to the master of the source, and copies its log until that fails.
func (f *Follower) runSession(ctx context.Context) error {
	addr, err := f.findMaster(ctx)
	if err != nil {
		return err
	}
	call, disconnect, err := f.d.Remote.connect(ctx, addr)
	if err != nil {
		return err
	}
	defer disconnect()
	s := &session{
		f: f, link: Link{Group: f.d.Group, Addr: addr, FileSize: f.d.FileSize, Call: call},
		asks: make(chan chan struct{}, 8), wake: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	defer close(s.ended)
	s.ahead = f.d.Remote.newReadAhead(s.link)
	defer s.ahead.discard()
	if err = s.open(ctx); err == nil { // first: the settings of a source with another history do not belong to this log
		err = f.d.Inherit(s.link.Settings)
	}
	if err == nil {
		f.d.Logger.Info("copying the source of the mirror", "source", addr, "kind", s.source.Kind(), "offset", s.end)
		f.locked(func() { f.fault, f.progress.SourceAddr, f.progress.SourceKind = nil, addr, s.source.Kind() })
		f.session.Store(s)
		defer f.session.Store(nil)
		f.d.State.Connected()
		err = background.RunAll(ctx, s.copyLog, s.watchMaster)
	}
	if err != nil {
		return fmt.Errorf("copy %s: %w", addr, err)
	}
	return nil
}

// open opens the Source, and checks that its log continues that of the mirror.
func (s *session) open(ctx context.Context) (err error) {
	f := s.f
	if err := f.m.Store.Disk().Failed(); err != nil {
		return fmt.Errorf("the log of the mirror accepts nothing until the server is started again: %w", err)
	}
	if s.link.Settings, err = settingsOf(ctx, s.link.Call, s.link.Addr); err != nil {
		return err
	}
	if err := s.checkSettings(); err != nil {
		return err
	}
	if s.goddard = IsGoddard(s.link.Settings); s.goddard {
		s.source = goddardSource{s.link, f.d.Format, s.ahead}
	} else if s.source, err = f.d.Java(ctx, s.link); err != nil {
		return err
	}
	r, err := s.source.Range(ctx)
	if err != nil {
		return err
	}
	begin, end := f.m.Store.LogRange()
	if s.end = end; begin == end {
		s.end = max(end, r.Begin)
	}
	if f.last < max(r.Begin, begin) {
		return s.accept(r)
	}
	record, err := f.m.Store.Repairer().Record(f.last)
	if err != nil {
		return fmt.Errorf("read the last record of the mirror, at offset %d: %w", f.last, err)
	}
	if err := s.source.Check(ctx, f.last, record); err != nil {
		return err
	}
	return s.accept(r)
}

func (s *session) checkSettings() error {
	d, settings := &s.f.d, s.link.Settings
	switch size := settings["mappedFileSizeCommitLog"]; {
	case settings["brokerName"] != d.Group:
		return fmt.Errorf("the broker there belongs to group %.100q", settings["brokerName"])
	case size != strconv.FormatInt(d.FileSize, 10):
		return fmt.Errorf("%w: its mappedFileSizeCommitLog has changed from %d to %.20s. Start a new mirror", ErrUnsupported, d.FileSize, size)
	// The owner in the archive decides, see package tier. But a source of an earlier release records none, and a new mirror is told at once.
	case d.TierURL != "" && settings["tieredStoreURL"] == d.TierURL, s.f.SourceAddr() == "" && archive.SameURL(settings["tieredStoreURL"], d.TierURL):
		return fmt.Errorf("%w: both have the same tieredStoreURL, and would delete each other's objects. Give the mirror another one", ErrUnsupported)
	}
	return nil
}

// accept notes the range of the source, and returns an error if the mirror cannot continue in it.
func (s *session) accept(r Range) error {
	s.f.locked(func() { s.f.progress.SourceEnd = r.Confirmed })
	s.f.sourceBegin.Store(r.Begin)
	if s.end < r.Begin {
		return fmt.Errorf("%w: the mirror ends at offset %d, and the source begins at %d", ErrOvertaken, s.end, r.Begin)
	}
	return nil
}

// watchMaster returns an error when the name servers have another master. The old one may go on answering.
func (s *session) watchMaster(ctx context.Context) error {
	for {
		if background.Wait(ctx, masterPause, nil); ctx.Err() != nil {
			return nil
		}
		if addr, err := s.f.findMaster(ctx); err == nil && addr != s.link.Addr {
			return fmt.Errorf("%s has become the master", addr)
		}
	}
}

// awaitLog blocks until the mirror has everything that the source has written before the call.
func (s *session) awaitLog(ctx context.Context) error {
	reached := make(chan struct{})
	for asks := s.asks; ; asks = nil {
		select {
		case asks <- reached:
			background.Notify(s.wake)
		case <-reached:
			return nil
		case <-s.ended:
			return errReconnected
		case <-ctx.Done():
			return fmt.Errorf("the mirror has not reached the end of the source's log: %w", ctx.Err())
		}
	}
}

func (s *session) copyLog(ctx context.Context) error {
	for ctx.Err() == nil {
		if until := s.finishing.Load(); until != nil && time.Now().Before(*until) && len(s.asks)+len(s.waiters) == 0 {
			background.Wait(ctx, time.Until(*until), s.wake)
			continue
		}
		before := s.end
		behind, err := s.round(ctx)
		switch {
		case err != nil:
			return err
		case behind && s.end > before:
		case s.end > before || behind || len(s.waiters) > 0 || s.f.Phase() == protocol.MirrorForwarding:
			background.Wait(ctx, busyPause, s.wake)
		default:
			background.Wait(ctx, idlePause, s.wake)
		}
	}
	return nil
}

// round asks for the end of the log and copies up to there, for rangeLife at most.
func (s *session) round(ctx context.Context) (behind bool, err error) {
	for len(s.asks) > 0 {
		s.waiters = append(s.waiters, waiter{math.MaxInt64, <-s.asks})
	}
	asked := s.f.m.Store.TimeOfDay()
	r, err := s.source.Range(ctx)
	if err == nil {
		err = s.accept(r)
	}
	if err != nil {
		return false, err
	}
	for began := time.Now(); s.end < r.Confirmed && time.Since(began) < rangeLife; {
		data, err := s.source.Read(ctx, s.end+int64(len(s.partial)), r.Confirmed)
		if err == nil && len(data) == 0 {
			break
		}
		if err == nil {
			err = s.append(ctx, data, r.Confirmed)
		}
		if err != nil {
			return false, err
		}
	}
	if s.end >= r.Confirmed {
		s.f.completeUntil(asked.UnixMilli())
	}
	for i := range s.waiters { // the end of a DLedger log is an estimate until it is reached
		s.waiters[i].offset = min(s.waiters[i].offset, max(r.Written, r.Confirmed))
	}
	s.waiters = slices.DeleteFunc(s.waiters, func(w waiter) bool {
		if w.offset <= s.end {
			close(w.reached)
		}
		return w.offset <= s.end
	})
	return s.end < r.Confirmed, nil
}

// append stores the complete records of what was received. confirmed is where a record of the source ends.
func (s *session) append(ctx context.Context, data []byte, confirmed int64) error {
	f, st := s.f, s.f.m.Store
	if len(s.partial) > 0 {
		s.partial = append(s.partial, data...)
		data = s.partial
	}
	size, err := st.Copier().AppendReplicated(s.end, data)
	f.noteRecords(s.end, data[:size])
	s.end, s.partial = s.end+int64(size), append(s.partial[:0], data[size:]...)
	if n := int64(len(s.partial)); err == nil && (n > maxPartial || n > 0 && s.end+n >= confirmed) {
		err = fmt.Errorf("the record at offset %d has an invalid size", s.end)
	}
	if err != nil && s.goddard {
		if copied, _ := f.m.CopyDamaged(ctx, tables{f}.Call, s.end, s.partial); copied { // otherwise the first error says more
			s.end, s.partial, err = st.LogEnd(), s.partial[:0], nil
		}
	}
	st.Confirm(st.LogEnd())
	return err
}

// noteRecords is called with records and blanks that the store has accepted.
func (f *Follower) noteRecords(offset int64, data []byte) {
	var last []byte
	for at := 0; at < len(data); at += int(binary.BigEndian.Uint32(data[at:])) {
		if binary.BigEndian.Uint32(data[at+4:]) != message.MagicBlank {
			f.last, last = offset+int64(at), data[at:]
		}
	}
	var r message.Record
	if _, err := message.DecodeRecord(last, &r, false); err == nil {
		f.completeUntil(r.StoreTimestamp)
	}
}

// findLastRecord reads the last file of the log, unless Follower.last is known.
func (f *Follower) findLastRecord() error {
	begin, end := f.m.Store.LogRange()
	if f.last >= 0 || begin == end {
		return nil
	}
	last, stored := int64(-1), int64(0)
	if err := f.m.Store.EachRecord((end-1)/f.d.FileSize*f.d.FileSize, func(r *message.Record) bool {
		last, stored = r.PhysicalOffset, r.StoreTimestamp
		return true
	}); err != nil {
		return fmt.Errorf("find the last record of the mirror: %w", err)
	}
	f.last = last
	f.completeUntil(stored)
	return nil
}
