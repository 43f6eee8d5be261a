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
	offered atomic.Bool // whether any broker has made an offer

	mu       sync.Mutex
	outboxes map[string]*outbox // by topic
	ready    []*outbox          // the outboxes that have sends
	running  bool               // whether a goroutine executes merger.run
	// written is closed when the next round of merger.run has written its sends. It is nil if nobody waits for that.
	written chan struct{}
}

// outbox holds the sends for one topic. A topic gets its outbox with the first offer of one of its brokers. From then
// on, the sends to all of its brokers pass through the outbox, so that no send overtakes another.
type outbox struct {
	// These fields are guarded by merger.mu.
	offers  map[string]uint64 // for each broker group, the id of the connection on which it has made its offer
	waiting []*asyncSend

	// These fields are used only by the merger's goroutine.
	writing []*asyncSend
	shares  queueShares
}

// maxOutboxes is the number of outboxes at which an idle merger drops all of them. Without this limit, a producer that
// sends to ever new topics would keep an outbox for each.
const maxOutboxes = 4096

// noteOffer records the offer in the response to a single send to q, if there is one. conn may be nil.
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
			clear(m.outboxes) // all are empty, and the topics in use get theirs again with the next offer
		}
		box = &outbox{offers: map[string]uint64{}}
		m.outboxes[topic] = box
	}
	box.offers[q.Broker] = conn.ID()
}

// withdrawOffer stops the merging of an outbox's sends to a broker group, until that group makes its next offer.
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
// The wait needs no deadline. It lasts at most two rounds of merger.run, which never waits for the network.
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

// takeReady appends the ready outboxes to boxes, and moves the waiting sends of each to its field writing. If no outbox
// is ready, the merger's goroutine must end. Unless written is nil, the caller must close it after writing the sends.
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
		// A message with NoWait must not wait for the response to a message that waits for the disk.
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

// mergesSend reports whether a call of Send hands its message to the merger. concurrent is the number of calls that
// are in progress. A single call does so while the merger is busy, so that it does not overtake an earlier SendAsync.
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
