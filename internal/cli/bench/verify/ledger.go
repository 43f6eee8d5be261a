// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
)

const (
	// delay is the delay of timed messages. It is also RocketMQ's default for delayLevel.
	delay      = 5 * time.Second
	delayLevel = 2
	// rounding is how early a message can be because brokers store times in milliseconds.
	rounding = time.Millisecond
	// maxSpans limits the memory of a ledger.
	maxSpans    = 250_000
	maxExamples = 10
)

var errTooManyFaults = errors.New("there were too many separate faults to record: use a shorter --duration")

// ledger records what happens to the messages of one kind. It is safe for concurrent use.
type ledger struct {
	created time.Time

	mu      sync.Mutex
	streams []stream
	counts  KindReport
	spans   int  // is the size of all sets
	full    bool // a number was not recorded, because of maxSpans
}

// stream holds the state of the messages of one queue. Their numbers begin at 1.
type stream struct {
	queue   string
	last    int64 // is the number of the latest send
	sending bool  // that send has not ended
	probed  int64 // is the highest round whose probe has arrived

	acknowledged, delivered, stored numbers

	// These are the times of the last progress. They are zero while no pause is measured.
	lastSend, lastDelivery time.Time
}

func newLedger(kind string, queues []string) *ledger {
	l := &ledger{created: time.Now(), counts: KindReport{Kind: kind}}
	for _, queue := range queues {
		l.streams = append(l.streams, stream{queue: queue})
	}
	return l
}

func (l *ledger) stamp(p purpose, stream int, number int64) stamp {
	return stamp{p, uint32(stream), number, time.Since(l.created)}
}

// begin returns the next numbered message of a stream.
func (l *ledger) begin(stream int) (stamp, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.full {
		return stamp{}, errTooManyFaults
	}
	s := &l.streams[stream]
	if s.last == 0 {
		s.lastSend = time.Now()
		s.lastDelivery = s.lastSend.Add(delayOf(l.counts.Kind))
	}
	s.last++
	s.sending = true
	return l.stamp(numbered, stream, s.last), nil
}

func delayOf(kind string) time.Duration {
	if kind == timed {
		return delay
	}
	return 0
}

// end records the outcome of a send. For a transaction, it must be called before the commit is sent.
func (l *ledger) end(m stamp, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.streams[m.stream]
	s.sending = false
	switch {
	case err != nil:
		l.counts.LastFailure = err.Error()
		if m.purpose == numbered {
			l.counts.Failed++
		}
	case m.purpose == rolledBack:
		l.counts.RolledBack++
	default:
		l.counts.SendPause.end(s.queue, &s.lastSend, m.purpose)
		if m.purpose == numbered {
			l.counts.Acknowledged++
			l.addLocked(&s.acknowledged, m.number)
		}
	}
}

func (l *ledger) addLocked(set *numbers, n int64) {
	l.full = l.full || l.spans >= maxSpans
	if !l.full {
		before := len(*set)
		*set = set.with(n)
		l.spans += len(*set) - before
	}
}

// decodeLocked returns the stamp in a body, and its stream. The stream is nil unless this run has sent the body.
func (l *ledger) decodeLocked(body []byte) (stamp, *stream) {
	m, ok := decodeStamp(body)
	if !ok || m.purpose > probe || m.stream >= uint32(len(l.streams)) {
		return m, nil
	}
	s := &l.streams[m.stream]
	if m.purpose == numbered && (m.number < 1 || m.number > s.last) {
		return m, nil
	}
	return m, s
}

// committed answers a broker's check of a transaction.
func (l *ledger) committed(body []byte) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m, s := l.decodeLocked(body)
	switch {
	case s == nil || m.purpose != numbered:
		return false, nil
	case s.sending && m.number == s.last:
		return false, client.ErrUndecided
	}
	return s.acknowledged.has(m.number), nil
}

// deliver records that the consumer has received a message.
func (l *ledger) deliver(body []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := &l.counts
	switch m, s := l.decodeLocked(body); {
	case l.full:
	case s == nil:
		c.Unexpected++
		c.example("a message is damaged, or was not sent by this run")
	case m.purpose == probe:
		s.probed = max(s.probed, m.number)
		if m.number > firstRound {
			c.DeliveryPause.end(s.queue, &s.lastDelivery, probe)
		}
	case m.purpose == rolledBack || (c.Kind == transactional && !s.acknowledged.has(m.number)):
		c.Unexpected++
		c.example("%s: a message arrived although its transaction was not committed", s.queue)
	case s.delivered.has(m.number):
		c.Repeated++
	default:
		l.deliverFirstLocked(m, s)
	}
}

func (l *ledger) deliverFirstLocked(m stamp, s *stream) {
	c := &l.counts
	// A send that has failed can be stored after later ones, so it has no place in the order.
	overtaken := s.delivered.find(m.number) < len(s.delivered)
	if c.Kind == ordered && overtaken && s.acknowledged.has(m.number) {
		c.Reordered++
		c.example("%s: number %d arrived after a later message", s.queue, m.number)
	}
	if early := m.sent + delayOf(c.Kind) - time.Since(l.created) - rounding; early > 0 {
		c.Early++
		c.MaxEarlySeconds = max(c.MaxEarlySeconds, early.Seconds())
	}
	c.Delivered++
	c.DeliveryPause.end(s.queue, &s.lastDelivery, numbered)
	l.addLocked(&s.delivered, m.number)
}

// found records that a message is still stored at the end of the run.
func (l *ledger) found(body []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m, s := l.decodeLocked(body); s != nil && m.purpose == numbered {
		l.addLocked(&s.stored, m.number)
	}
}

// probed returns nil if the probe of a round has passed through a stream.
func (l *ledger) probed(stream int, round int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch s := &l.streams[stream]; {
	case l.full:
		return errTooManyFaults
	case s.probed < round:
		return fmt.Errorf("no message passes through queue %s", s.queue)
	}
	return nil
}

// snapshot returns the counts so far, and the length of the longest pause that has not ended.
func (l *ledger) snapshot() (r KindReport, stalled time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r = l.counts
	r.Examples = append([]string(nil), r.Examples...)
	for _, s := range l.streams {
		r.Missing += s.acknowledged.without(s.delivered).count()
		stalled = max(stalled, r.SendPause.extend(s.queue, s.lastSend), r.DeliveryPause.extend(s.queue, s.lastDelivery))
	}
	return r, stalled
}

// judge returns the final counts, after all queues were read again.
func (l *ledger) judge() KindReport {
	r, _ := l.snapshot()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.full {
		r.Problem = errTooManyFaults.Error()
		return r
	}
	r.Missing = 0
	for _, s := range l.streams {
		gone := s.acknowledged.without(s.stored)
		r.lose(s.queue, gone, "are not in the topic")
		r.lose(s.queue, s.acknowledged.without(gone).without(s.delivered), "are stored, but were not delivered")
	}
	return r
}
