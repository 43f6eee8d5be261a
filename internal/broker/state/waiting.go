// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"context"

	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// waiting returns the tables of messages that wait in the log until the broker itself delivers them.
func (s *State) waiting() []Component {
	return []Component{s.delayComponent(), s.transactionComponent(), s.timerComponent(), s.moveComponent()}
}

func (s *State) delayComponent() Component {
	const file = "delayOffset.json"
	delay := s.d.Delay
	return Component{
		Name: protocol.PendingDelayed, Kind: statelog.Delay.Name, Apply: anywhere(delay.Apply), copy: s.copyDelay,
		Files: []string{file}, Flush: s.flushDelay, notRun: delay.Save,
		Backup: func(b *Backup) { b.Files[file] = delay.Snapshot(min(s.progress.searchFrom.Load(), b.Applied)) },
		Lead: func() error {
			if !s.d.Replica && s.saved < 0 { // the progress is this broker's own
				return nil
			}
			return s.findDelivered()
		},
		Run: func(ctx context.Context) error {
			s.progress.settled.Store(true)
			return delay.Run(ctx, s.store)
		},
		Wake: func(a store.Arrival) {
			if a.Topic == protocol.TopicSchedule && !s.follows() {
				delay.Arrived(a.QueueID)
			}
		},
		Needs:   func() int64 { return delay.FirstUndelivered(s.store) },
		Waiting: func(end int64) (int64, error) { return delay.Waiting(s.store, end) },
		Move:    delay.Move,
		Pending: func() (n int64) {
			for _, id := range s.store.QueueIDs(protocol.TopicSchedule) {
				first, end := s.store.QueueRange(protocol.TopicSchedule, id)
				n += max(end-max(first, delay.Offset(int(id)+1)), 0)
			}
			return n
		},
	}
}

func (s *State) copyDelay(ctx context.Context, m Master) error {
	resp, err := m.Call(ctx, requestTimeout, &remoting.Command{Code: protocol.GetAllDelayOffset})
	if err != nil {
		return err
	}
	return s.d.Delay.Apply(resp.Body)
}

// flushDelay saves the progress of delayed messages. A master cannot leave that to its scheduler, because the next start skips the progress
// records that are in the log now.
func (s *State) flushDelay() error {
	if !s.Leads() {
		return s.d.Delay.Save()
	}
	if !s.progress.settled.Load() { // the progress may cover records that an election can remove
		return nil
	}
	s.DelayProgress() // sets the physical offset from which the next start looks for deliveries
	return s.d.Delay.Flush(s.store)
}

// transactionComponent is not copied: each broker finds the pending transactions in its log.
func (s *State) transactionComponent() Component {
	m := s.d.Transactions
	return Component{
		Name: protocol.PendingTransactions, Files: []string{"transactions.json"}, Derived: true, Follow: m.RunSlave, Run: m.Run, Needs: m.First,
		Waiting: m.Waiting, Move: m.Move,
		Lead: func() error {
			if s.d.Replica {
				return m.Lead()
			}
			return m.Load(s.store)
		},
		Arrived: func(a store.Arrival) { m.Arrived(&a) },
		Pending: func() int64 { return int64(m.Len()) },
	}
}

// timerComponent is copied and saved with the queue locks. Its Lead uses what that of the delayed messages has found.
func (s *State) timerComponent() Component {
	timers := s.d.Timers
	return Component{
		Name: protocol.PendingTimers, Kind: statelog.Timer.Name, Apply: anywhere(s.applyTimerProgress), Lead: s.openTimers, Run: timers.Run, Close: s.closeTimers,
		Waiting: timers.Waiting, Move: timers.Move,
		Wake: func(a store.Arrival) {
			if a.Topic == protocol.TopicWheelTimer && !s.follows() {
				timers.Arrived()
			}
		},
		Needs: func() int64 {
			if p := s.TimerProgress(); p != nil {
				return p.FirstWaiting(s.store)
			}
			if s.Leads() {
				return timers.FirstUndelivered()
			}
			return new(timer.Progress).FirstWaiting(s.store) // a former master that has not reached the next one: any message may be undelivered
		},
		Pending: func() int64 {
			_, end := s.store.QueueRange(protocol.TopicWheelTimer, 0)
			n := max(end-timers.Enqueued(), 0) // not in the index yet
			for _, count := range timers.Counts() {
				n += max(count, 0)
			}
			return n
		},
	}
}
