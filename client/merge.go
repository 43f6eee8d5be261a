// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// A producer merges the messages that wait for the same topic at the same broker into one request (SEND_MESSAGES, see
// package multisend):
//
//  1. The producer sends single messages until the broker offers to accept merged requests. An offer is valid for one
//     connection, because the next connection may lead to another release.
//  2. From then on, the first attempt of a send goes into its topic's outbox, and the merger's goroutine is started.
//  3. That goroutine takes all sends that are in the outbox at that moment, and writes those for each broker in
//     their order. It never waits for further sends or for a response. A single send becomes a normal request.
//  4. Each send gets its own result. If that is a failure, the send continues alone, like any failed first attempt.

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
)

// merger holds the sends that wait to be written to brokers that accept merged requests. The zero value is empty.
type merger struct {
	offered atomic.Bool // whether any broker has announced that it accepts merged requests

	mu       sync.Mutex
	outboxes map[string]*outbox // by topic
	ready    []*outbox          // the outboxes that have sends
	running  bool               // whether a goroutine executes merger.run
	// written lets awaitWritten wait for the sends that are queued now. merger.run closes the channel after it has
	// added those sends to the write buffers of their connections. It is nil if no goroutine is waiting.
	written chan struct{}
}

// outbox holds the sends for one topic that wait to be combined into shared (merged) requests.
//
// A topic gets its outbox when one of its brokers first announces that it accepts merged requests. From then on, the
// sends to the topic's other brokers pass through the outbox too. A send that was written directly could otherwise
// overtake an earlier send that still waits in the outbox.
type outbox struct {
	// These fields are guarded by merger.mu.
	offers  map[string]uint64 // for each broker group, the id of the connection that accepts merged requests
	waiting []*asyncSend

	// These fields are used only by the merger's goroutine.
	writing []*asyncSend
	shares  queueShares
}

// maxOutboxes limits the number of topics for which the merger keeps an outbox (a list of waiting sends). If another
// topic would exceed the limit while no sends are waiting, all outboxes are deleted. Without this limit, the memory of
// a producer that keeps sending to new topics would grow without end.
const maxOutboxes = 4096

// noteOffer checks resp, the response to an ordinary send to q, for an offer: a header field with which the broker
// announces that it accepts several sends in one request. If the field is present, later sends for this topic and
// broker may be merged, as long as they use the connection conn. If conn is nil, noteOffer does nothing.
func (m *merger) noteOffer(topic string, q Queue, conn *remoting.Conn, resp *remoting.Command) {
	if _, offers := resp.Fields.Get(multisend.FieldOffer); !offers || conn == nil || !multisend.MergeableTopic(topic) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.outboxes == nil {
		m.outboxes = map[string]*outbox{}
		m.offered.Store(true)
	}
	box := m.outboxes[topic]
	if box == nil {
		if len(m.outboxes) >= maxOutboxes && !m.running {
			// No send is lost, because all outboxes are empty while merger.run is not running. A topic that is still in
			// use gets a new outbox when a response next announces that merged requests are accepted.
			clear(m.outboxes)
		}
		box = &outbox{offers: map[string]uint64{}}
		m.outboxes[topic] = box
	}
	box.offers[q.Broker] = conn.ID()
}

// withdrawOffer is called when a broker group has declined a merged request. Later sends from the given outbox to that
// broker group each get their own request, until a response announces again that merged requests are accepted.
func (m *merger) withdrawOffer(box *outbox, broker string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(box.offers, broker)
}

// add puts a send into the outbox of its topic. It returns false if the topic has no outbox. It does not block.
func (m *merger) add(a *asyncSend) bool {
	if !m.offered.Load() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	box := m.outboxes[a.out.topic]
	if box == nil {
		return false
	}
	if box.offers[a.queue.Broker] != a.trip.conn.ID() {
		a.alone = true
	}
	if len(box.waiting) == 0 {
		m.ready = append(m.ready, box)
	}
	box.waiting = append(box.waiting, a)
	if !m.running {
		m.running = true
		go m.run()
	}
	return true
}

// busy reports whether some sends may not have been written to their connections yet.
func (m *merger) busy() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.running
}

// awaitWritten blocks until the sends that are in the outboxes now have been added to the buffers of their connections.
// A send that bypasses the outboxes calls it first, so that it does not overtake an earlier SendAsync.
//
// The wait needs no deadline, because merger.run never waits for the network. At most, its loop has to finish the
// current iteration and one more.
func (m *merger) awaitWritten() {
	if !m.offered.Load() {
		return
	}
	m.mu.Lock()
	if m.running && m.written == nil {
		m.written = make(chan struct{})
	}
	written := m.written
	m.mu.Unlock()
	if written != nil {
		<-written
	}
}

// run writes the sends of the ready outboxes until there are none. A write does not block, so a slow broker delays no
// other broker.
func (m *merger) run() {
	var boxes []*outbox
	var conns []*remoting.Conn
	for {
		var written chan struct{}
		boxes, written = m.takeReady(boxes[:0])
		for _, box := range boxes {
			conns = box.write(conns)
		}
		if written != nil {
			close(written)
		}
		if len(boxes) == 0 {
			return
		}
		for _, conn := range conns {
			conn.Flush()
		}
		conns = conns[:0]
	}
}

// takeReady collects the work for one iteration of merger.run. It appends each outbox that has sends to boxes, and
// moves those sends from outbox.waiting to outbox.writing. If no outbox has sends, takeReady marks the merger as
// stopped, and merger.run must return.
//
// If the returned channel is not nil, callers of awaitWritten are waiting on it. The caller must close the channel
// after writing the sends.
func (m *merger) takeReady(boxes []*outbox) (ready []*outbox, written chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, box := range m.ready {
		box.waiting, box.writing = box.writing, box.waiting
	}
	boxes = append(boxes, m.ready...)
	m.ready = m.ready[:0]
	m.running = len(boxes) > 0
	written = m.written
	m.written = nil
	return boxes, written
}

// write adds the sends in b.writing to the buffers of their connections. It appends these connections to conns.
func (b *outbox) write(conns []*remoting.Conn) []*remoting.Conn {
	b.shares.gather(b.writing)
	slices.SortStableFunc(b.writing, func(x, y *asyncSend) int { return strings.Compare(x.queue.Broker, y.queue.Broker) })
	for rest := b.writing; len(rest) > 0; {
		if conn := rest[0].trip.conn; len(conns) == 0 || conns[len(conns)-1] != conn {
			conns = append(conns, conn)
		}
		n := mergeable(rest)
		if n == 1 {
			rest[0].write()
		} else {
			writeMerged(b, rest[:n])
		}
		rest = rest[n:]
	}
	b.writing = emptied(b.writing)
	return conns
}

// mergeable returns how many of the sends, from the first on, go into the next request. The result is at least 1.
func mergeable(sends []*asyncSend) int {
	first := sends[0]
	size := 0
	for n, a := range sends {
		m := a.message()
		size += m.Size()
		fits := n < multisend.MaxMessages && size <= multisend.MaxBytes
		sameWay := a.trip.conn == first.trip.conn && a.queue.Broker == first.queue.Broker
		// All messages of a request share one response. Keep messages with NoWait apart from the others, whose response
		// may be delayed until the broker has flushed them to disk.
		similar := sameWay && a.noWait == first.noWait
		if !fits || !similar || a.alone || !m.Mergeable() {
			return max(n, 1)
		}
	}
	return len(sends)
}

// mergeSendsFrom is the number of concurrent calls of Send from which their messages are merged. With fewer calls, the
// handover to the merger's goroutine costs more than the merging saves.
const mergeSendsFrom = 8

// mergesSend reports whether a call of Send passes its message to the merger, which combines several messages into one
// request. The argument concurrent is the number of calls of Send that are in progress.
//
// Merging is faster only with many concurrent calls. But while the merger still has messages to write, even a single
// call uses it. A message that was written directly could overtake the message of an earlier SendAsync.
func (p *Producer) mergesSend(concurrent int) bool {
	if p.cfg.selectQueue != nil || !p.merger.offered.Load() {
		return false
	}
	return concurrent >= mergeSendsFrom || p.merger.busy()
}

// sendMerged sends m like SendAsync, so that it can share a request with other messages, and waits for the result.
func (p *Producer) sendMerged(ctx context.Context, m *Message) (SendResult, error) {
	c := &asyncCall{ctx: ctx, finished: make(chan struct{})}
	if failed := p.sendUnbatched(c, m); failed != nil {
		return SendResult{}, failed
	}
	<-c.finished
	return c.result, c.err
}
