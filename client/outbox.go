// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"time"

	"github.com/goddard-mq/goddard/internal/transport/bornhost"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// outbox collects the messages for one topic into requests, until the merger writes them. A topic gets its outbox when
// one of its brokers first announces that it accepts merged requests.
//
// A message that cannot be merged passes through the outbox too. If it were written directly to the connection, it
// could overtake an earlier message that is still waiting in the outbox.
type outbox struct {
	// These fields are guarded by merger.mu.
	offers  map[string]offer          // by the name of the broker group
	waiting []*mergedRequest          // oldest first
	open    map[string]*mergedRequest // the newest waiting request of each broker group; only it takes more messages
	burst   burst

	writing []*mergedRequest // used only by the merger's goroutine
}

// offer is a broker's announcement that it accepts merged requests.
type offer struct {
	conn  uint64 // the id of the connection on which the announcement arrived
	bytes int    // the limit for the messages of one request
}

// burst describes the messages of a request that may go to any queue. They all follow the first one to its queue. So
// only the first one needs an asyncSend, a route, a queue, a connection and a time limit, and storing and pulling the
// messages takes fewer operations.
type burst struct {
	request *mergedRequest // nil if there is no burst
	queueID int32
	timeout time.Duration // the length of the first attempt
	turn    uint32        // the turn of round robin that has chosen the queue
	extra   int           // the number of messages after the first
}

// add queues a message whose queue and connection are chosen. The caller must not use a afterwards.
func (b *outbox) add(a *asyncSend) {
	r := b.open[a.queue.Broker]
	joins := r != nil && r.first.trip.conn == a.trip.conn && r.first.route == a.route && r.accepts(a.call.ctx, a.mergedSize, a.noWait)
	if !joins {
		if r != nil {
			r.room = 0 // A later message in r would overtake a.
		}
		r = &mergedRequest{box: b, first: a}
		r.bornHost, _ = bornhost.FromContext(a.call.ctx)
		if offer := b.offers[a.queue.Broker]; offer.conn == a.trip.conn.ID() && a.mergedSize != unmergeable {
			r.room = offer.bytes - a.mergedSize
		}
		b.open[a.queue.Broker] = r
		b.waiting = append(b.waiting, r)
	}
	if a.anyQueue && r.room > 0 {
		b.endBurst()
		b.burst = burst{
			request: r,
			queueID: int32(a.queue.ID),
			timeout: a.attemptDeadline.Sub(a.trip.begin),
			turn:    a.turn,
		}
	}
	if joins {
		s := a.merged()
		r.add(&s, a.out.header.Properties, a.mergedSize)
		a.release()
	}
}

// extendBurst adds a message that has no queue yet to the current burst, if it fits. It reports whether it did.
func (b *outbox) extendBurst(s *mergedSend, properties []byte, size int, noWait bool) bool {
	r := b.burst.request
	if r == nil || !r.accepts(s.call.ctx, size, noWait) {
		b.endBurst()
		return false
	}
	s.queueID = b.burst.queueID
	s.timeout = b.burst.timeout
	b.burst.extra++
	r.add(s, properties, size)
	return true
}

// endBurst ends the current burst, if there is one, and makes later messages prefer the other queues.
func (b *outbox) endBurst() {
	if b.burst.extra > 0 {
		first := b.burst.request.first
		first.p.rotation.useAhead(first.route.Topic, len(first.route.Write), b.burst.turn, b.burst.extra)
	}
	b.burst = burst{}
}

// take moves the waiting requests to b.writing.
func (b *outbox) take() {
	b.endBurst()
	clear(b.open)
	b.waiting, b.writing = b.writing, b.waiting
}

// write adds the requests in b.writing to the buffers of their connections. It appends these connections to conns.
func (b *outbox) write(conns []*remoting.Conn) []*remoting.Conn {
	for _, r := range b.writing {
		if conn := r.first.trip.conn; len(conns) == 0 || conns[len(conns)-1] != conn {
			conns = append(conns, conn)
		}
		r.write()
	}
	b.writing = emptied(b.writing)
	return conns
}
