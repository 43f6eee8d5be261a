// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// This file lets a producer send several messages in one request, called a merged request (SEND_MESSAGES, see package
// multisend). The messages must be for the same topic and the same broker.
//
//  1. At first, each message gets its own request, until the broker announces in a response that it accepts merged
//     requests. The announcement applies only to that connection, because after a reconnect the broker may be running
//     another version.
//  2. From then on, the producer puts new messages into a waiting list for their topic, called the outbox. It starts a
//     background goroutine to send them.
//  3. That goroutine takes all messages that are in the outbox, and sends each broker its messages in their original
//     order. It never waits for more messages or for a response. If there is only one message for a broker, the
//     goroutine sends a normal request.
//  4. Each message gets its own result. If a message fails, the normal rules for retries apply. Retries are not merged.

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
)

// merger combines the messages of separate Send and SendAsync calls into shared requests, called merged requests. It
// holds the messages until its goroutine writes them to their connections. The zero value is ready to use.
type merger struct {
	offered atomic.Bool // whether any broker has announced that it accepts merged requests

	mu       sync.Mutex
	outboxes map[string]*outbox // by topic
	ready    []*outbox          // the outboxes in which messages are waiting to be sent
	running  bool               // whether a goroutine executes merger.run
	// written wakes the goroutines that are blocked in awaitWritten. merger.run closes this channel when it has written
	// the messages that they wait for. It is nil until a goroutine needs it.
	written chan struct{}
}

// maxOutboxes limits the number of topics for which the merger keeps an outbox (a list of messages that wait to be
// merged). Without a limit, a producer that keeps sending to new topics would use more and more memory.
//
// When a new topic would exceed the limit, the merger deletes all outboxes, but only if it is idle. So a busy producer
// can exceed the limit for a while.
const maxOutboxes = 4096

// noteOffer turns on merging for a topic and a broker, if the broker's response resp announces that it accepts merged
// requests. The announcement applies only to sends on the connection conn.
//
// If the connection has already closed, the caller may pass a nil conn, and noteOffer does nothing.
func (m *merger) noteOffer(topic string, q Queue, conn *remoting.Conn, resp *remoting.Command) {
	limit := multisend.Offered(resp.Fields)
	if limit == 0 || conn == nil || !multisend.MergeableTopic(topic) {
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
			// Forget all topics, to limit memory use. A topic that is still in use is added again after its next send.
			//
			// No unsent message is lost. m.running is false here, which means that the merger has already written all
			// its messages to their connections.
			clear(m.outboxes)
		}
		box = &outbox{offers: map[string]offer{}, open: map[string]*mergedRequest{}}
		m.outboxes[topic] = box
	}
	box.offers[q.Broker] = offer{conn: conn.ID(), bytes: limit}
}

// withdrawOffer stops merging the outbox's messages for a broker group that has declined a merged request. Merging
// resumes when that broker group announces again that it accepts merged requests.
func (m *merger) withdrawOffer(box *outbox, broker string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(box.offers, broker)
}

// add puts a message into its topic's outbox, so that it can share a request with other messages. It does not block. It
// returns false if the topic has no outbox. The caller must then write the message itself.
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
	if len(box.waiting) == 0 {
		m.ready = append(m.ready, box)
	}
	box.add(a)
	if !m.running {
		m.running = true
		go m.run()
	}
	return true
}

// extendBurst adds a message without a sharding key to the current burst of its topic. size is its mergedSize. The
// result is false if there is no burst that can take the message. The caller must then choose a queue.
func (m *merger) extendBurst(topic string, s *mergedSend, properties []byte, size int, noWait bool) bool {
	if !m.offered.Load() || s.call.ctx.Err() != nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	box := m.outboxes[topic]
	return box != nil && box.extendBurst(s, properties, size, noWait)
}

// busy reports whether some messages may not have been written to their connections yet.
func (m *merger) busy() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.running
}

// awaitWritten blocks briefly, until all messages that were passed to merger.add before this call are in the write
// buffers of their connections.
//
// Call it before writing a message directly to a connection. Otherwise that message could overtake the message of an
// earlier SendAsync.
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
		// This wait needs no deadline. merger.run never waits for the network, and it closes the channel by the end of
		// its next round at the latest.
		<-written
	}
}

// run writes the waiting messages of all topics to their connections, and returns when no message is waiting any more.
// A write does not block, so a slow broker does not delay the messages for other brokers.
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

// takeReady prepares the next round of merger.run. It moves the waiting messages of each outbox to outbox.writing. It
// appends these outboxes to the slice boxes, and returns that slice. If no message is waiting, it records that the
// merger has stopped, and merger.run must return.
//
// If the returned channel is not nil, the caller must close it after writing the messages. Closing it wakes the
// goroutines that are blocked in awaitWritten.
func (m *merger) takeReady(boxes []*outbox) (ready []*outbox, written chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, box := range m.ready {
		box.take()
	}
	boxes = append(boxes, m.ready...)
	m.ready = m.ready[:0]
	m.running = len(boxes) > 0
	written = m.written
	m.written = nil
	return boxes, written
}

// mergeSendsFrom is how many calls of Send must be in progress before the producer starts to combine their messages
// into shared requests. With fewer calls, passing the messages to another goroutine costs more than combining saves.
const mergeSendsFrom = 8

// mergesSend reports whether a call of Send should pass its message to the merger, which combines several messages into
// one request. concurrent is the number of sends in progress. There are two reasons to use the merger:
//   - So many sends are in progress that merging is faster.
//   - The merger holds a message of an earlier SendAsync, which a direct write could overtake.
func (p *Producer) mergesSend(concurrent int) bool {
	if p.cfg.selectQueue != nil || !p.merger.offered.Load() {
		return false
	}
	return concurrent >= mergeSendsFrom || p.merger.busy()
}

// sendMerged sends m like SendAsync, so that it can share a request with other messages, and waits for the result.
func (p *Producer) sendMerged(ctx context.Context, m *Message) (SendResult, error) {
	c := asyncCall{ctx: ctx, finished: make(chan finishedCall, 1)}
	if failed := p.sendUnbatched(c, m); failed != nil {
		return SendResult{}, failed
	}
	finished := <-c.finished
	return finished.result, finished.err
}
