// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// progress is what a broker knows about the delayed and timed messages that another master has delivered.
type progress struct {
	mu        vsync.Mutex
	timers    *timer.Progress                            // of the master; nil if this broker is the master
	delivered func(context.Context) redelivery.Delivered // by the last master: see findDelivered
	// searchFrom is the physical offset from which on the log has the messages in delivered, until all of them were skipped. The next master
	// has to know them, too. Else it is math.MaxInt64.
	searchFrom atomic.Int64
	// savedFrom is searchFrom of the last run of this broker, until this broker or another one leads. nil: there was nothing to skip.
	savedFrom vsync.Pointer[int64]
	settled   atomic.Bool // the schedulers run: see State.Tasks
}

func (p *progress) setTimers(timers *timer.Progress) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timers = timers
}

// unskipped returns where the next run of this broker has to search for the deliveries of an earlier master, or nil.
func (p *progress) unskipped() *int64 {
	saved := p.savedFrom.Load() // first: findDelivered clears it last
	if from := p.searchFrom.Load(); from < math.MaxInt64 {
		return &from
	}
	return saved
}

// TimerProgress returns how far the master has delivered timed messages. It is nil at the master.
func (s *State) TimerProgress() *timer.Progress {
	s.progress.mu.Lock()
	defer s.progress.mu.Unlock()
	return s.progress.timers
}

func (s *State) applyTimerProgress(change []byte) error {
	p := new(timer.Progress)
	if err := javajson.Unmarshal(change, p); err != nil {
		return fmt.Errorf("decode the progress of timed messages: %w", err)
	}
	s.progress.setTimers(p)
	s.progress.savedFrom.Store(nil)
	return nil
}

// copyJavaTimers copies how far a Java master has delivered timed messages.
func (s *State) copyJavaTimers(ctx context.Context, m Master) error {
	resp, err := m.Call(ctx, requestTimeout, &remoting.Command{Code: protocol.GetTimerCheckPoint})
	if protocol.HasCode(err, protocol.RequestCodeNotSupported, protocol.SystemError) {
		return nil // it has no timed messages: RocketMQ 4, or timerWheelEnable=false
	}
	if err != nil {
		return err
	}
	c, ok := timerfile.DecodeJava(resp.Body)
	if !ok {
		return fmt.Errorf("decode the response of the master to %s: %x", protocol.CodeName(protocol.GetTimerCheckPoint), resp.Body)
	}
	_, end := s.store.QueueRange(protocol.TopicWheelTimer, 0)
	p := &timer.Progress{ReadTime: c.ReadTime, Decided: -1, LogOffset: s.store.LogEnd()}
	for _, last := range s.store.Entries(protocol.TopicWheelTimer, 0, min(c.QueueOffset, c.MasterOffset, end)-1, 1) {
		p.Decided = last.PhysicalOffset
	}
	p.First = s.d.Timers.FindFirst(s.store, p, s.TimerProgress())
	s.progress.setTimers(p)
	return nil
}

// findDelivered makes the schedulers skip the delayed and timed messages that the last master has delivered after it wrote down its progress.
// They are searched when the first message is due, because a new master must accept messages at once.
func (s *State) findDelivered() error {
	from, end := s.store.LogEnd(), s.store.LogEnd()
	if at := s.d.Delay.LogOffset(); at > 0 { // a Java master does not say it
		from = min(from, at)
	}
	if p := s.TimerProgress(); p != nil {
		from = min(from, p.LogOffset)
	}
	if saved := s.progress.savedFrom.Load(); saved != nil {
		from = min(from, *saved)
	}
	s.progress.searchFrom.Store(from)
	s.progress.savedFrom.Store(nil)
	var once vsync.Once
	var found redelivery.Delivered
	s.progress.delivered = func(ctx context.Context) redelivery.Delivered {
		once.Do(func() {
			var err error
			found, err = redelivery.FindDelivered(ctx, s.store, from, end)
			if err != nil {
				s.log.Error("some delayed messages are delivered again, because the log cannot be read", "err", err)
			}
		})
		return found
	}
	s.d.Delay.SetDelivered(s.progress.delivered)
	return nil
}

// DelayProgress returns the progress of delayed messages, for slaves and tools.
func (s *State) DelayProgress() []byte {
	if !s.Recording() {
		return s.d.Delay.Encode()
	}
	return s.d.Delay.Snapshot(min(s.progress.searchFrom.Load(), s.store.Released()))
}

// timedProgress returns the progress of timed messages for the slaves.
func (s *State) timedProgress() timer.Progress {
	p := s.d.Timers.Progress()
	p.LogOffset = min(p.LogOffset, s.progress.searchFrom.Load())
	return p
}

// openTimers opens the index of timed messages. One that was a slave continues where its master was.
func (s *State) openTimers() error {
	p := &s.progress
	p.mu.Lock()
	defer p.mu.Unlock()
	err := s.d.Timers.Open(s.store, p.timers, p.delivered)
	if err == nil {
		p.timers = nil
	}
	return err
}

const (
	// skipTime is how long a new master takes at most to skip the messages that the last one has delivered. All of them are due.
	skipTime         = 10 * time.Second
	progressInterval = time.Second // between two records with the progress of delayed and timed messages
	progressBytes    = 64 << 20    // of the log, after which it is written also if it is the same: so much a new master has to read
)

// recordProgress writes the progress of delayed and timed messages to the log until ctx ends, if changes are recorded.
func (s *State) recordProgress(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-s.recorder.Started():
	}
	var timers timer.Progress
	var added time.Time
	deliveries, last := int64(-1), int64(0)
	for {
		released := s.store.Released()
		// A slave of an earlier release keeps the log from the last progress record on. With tiered topics, each log file gets a record, so that slaves can
		// remove the files that were uploaded.
		old := released-last >= progressBytes || len(s.d.Topics.Tiered()) > 0 && released/s.d.LogFileBytes != last/s.d.LogFileBytes
		if s.progress.searchFrom.Load() < math.MaxInt64 && s.d.Timers.HasAdded() && s.progress.settled.Load() {
			if added.IsZero() {
				added = time.Now()
			}
			if time.Since(added) > skipTime {
				s.progress.searchFrom.Store(math.MaxInt64)
				old = true
			}
		}
		if n := s.d.Delay.Deliveries(); n != deliveries || old {
			s.term.Write(statelog.Delay, s.DelayProgress())
			deliveries, last = n, released
		}
		p := s.timedProgress()
		moved := p.First < released && p.First/s.d.LogFileBytes != timers.First/s.d.LogFileBytes
		if p.ReadTime != timers.ReadTime || p.Due != timers.Due || moved || old {
			s.term.Write(statelog.Timer, javajson.Marshal(&p, javajson.Bare))
			timers, last = p, released
		}
		background.Wait(ctx, sleep.UntilBeat(progressInterval), nil)
		if ctx.Err() != nil {
			return nil
		}
	}
}
