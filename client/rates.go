// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rates counts how many messages of one topic a consumer has pulled, has handled successfully, and has failed to
// handle. The consumer reports the figures of the last minute to admin tools.
type rates struct {
	mu    sync.Mutex
	slots [rateSlots]rateSlot // a ring with the counters of the last six 10-second periods
}

const (
	rateSlots = 6
	slotTime  = 10 * time.Second
)

// rateSlot holds the counts and total durations of a consumer's pulls and handler calls during one 10-second period.
type rateSlot struct {
	number           int64 // identifies the period: its Unix time divided by slotTime
	pulled           int64
	handled, failed  int64
	pulls, calls     int64
	pulling, calling time.Duration
}

// at returns the counters of the 10-second period that contains the given time. The caller must hold r.mu.
func (r *rates) at(now time.Time) *rateSlot {
	number := now.UnixNano() / int64(slotTime)
	s := &r.slots[number%rateSlots]
	if s.number != number {
		*s = rateSlot{number: number}
	}
	return s
}

// addPull counts a pull.
func (r *rates) addPull(now time.Time, messages int, took time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.at(now)
	s.pulled, s.pulls, s.pulling = s.pulled+int64(messages), s.pulls+1, s.pulling+took
}

// addCall records one call of the application's handler: its duration, and how many of its messages have succeeded and
// failed. err is the handler's result. Any error other than a BatchError counts all messages as failed.
func (r *rates) addCall(now time.Time, messages int, err error, took time.Duration) {
	failed := 0
	if each, ok := err.(BatchError); ok {
		failed = each.failed()
	} else if err != nil {
		failed = messages
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.at(now)
	s.calls, s.calling = s.calls+1, s.calling+took
	s.failed, s.handled = s.failed+int64(failed), s.handled+int64(messages-failed)
}

// lastMinute returns the consumer's statistics for the last minute: the pulled, handled and failed messages per second,
// and the mean duration of a pull and of a handler call in milliseconds.
func (r *rates) lastMinute(now time.Time) protocol.ConsumeStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	var sum rateSlot
	oldest := now.UnixNano()/int64(slotTime) - rateSlots
	for _, s := range r.slots {
		if s.number <= oldest {
			continue
		}
		sum.pulled, sum.handled, sum.failed = sum.pulled+s.pulled, sum.handled+s.handled, sum.failed+s.failed
		sum.pulls, sum.calls, sum.pulling, sum.calling = sum.pulls+s.pulls, sum.calls+s.calls, sum.pulling+s.pulling, sum.calling+s.calling
	}
	const seconds = float64(rateSlots * slotTime / time.Second)
	mean := func(total time.Duration, n int64) float64 {
		return float64(total.Microseconds()) / 1000 / float64(max(n, 1))
	}
	return protocol.ConsumeStatus{
		PullTPS: float64(sum.pulled) / seconds, PullRT: mean(sum.pulling, sum.pulls), ConsumeRT: mean(sum.calling, sum.calls),
		ConsumeOKTPS: float64(sum.handled) / seconds, ConsumeFailedTPS: float64(sum.failed) / seconds, ConsumeFailedMsgs: sum.failed,
	}
}
