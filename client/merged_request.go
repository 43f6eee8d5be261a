// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/bornhost"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// mergedRequest is a request that collects the messages of several sends, and then waits for its response. Only the
// first attempt of a send can be part of a merged request. If no second message arrives, an ordinary request is sent.
//
// Thousands of asyncSends would not fit into the processor's caches. So the request keeps only a small mergedSend for
// each message, and creates an asyncSend again if the message fails.
type mergedRequest struct {
	box *outbox
	// first is the send of the first message. Once there are more, it holds what they have in common, such as the
	// route, the topic and the connection.
	first *asyncSend
	room  int // the number of bytes that are left for further messages
	// bornHost is the client for which the console sends all these messages, or the zero value.
	bornHost netip.AddrPort

	*mergedSends // nil while there is only one message

	// The response, a cancellation and a timeout can race to set the outcome of a message. mu guards the request from
	// the time it is written until ended is true. After that, only the goroutine that has ended it may use it.
	mu    sync.Mutex
	ended bool
}

// mergedSends holds the messages of a request. A later request reuses this memory.
type mergedSends struct {
	sends      []mergedSend
	properties []byte        // holds the properties of the messages
	watches    []func() bool // each stops a timer, or the watching of a context
}

var mergedSendsPool = sync.Pool{New: func() any { return new(mergedSends) }}

// mergedSend holds the parts of an asyncSend that differ between the messages of a request.
type mergedSend struct {
	call asyncCall
	content
	begin   time.Time
	timeout time.Duration // the length of the first attempt
	queueID int32
	// The properties of the message are mergedSends.properties[propertiesFrom:propertiesTo].
	propertiesFrom, propertiesTo int32
	selected                     bool // whether a sharding key has selected the queue
	detached                     bool // whether the send has left the request
}

// merged returns the parts of a that a request keeps. mergedRequest.detach does the reverse.
func (a *asyncSend) merged() mergedSend {
	o := &a.out
	return mergedSend{
		call:     a.call,
		content:  content{id: o.id, body: o.body, sysFlag: o.header.SysFlag, flag: o.header.Flag, events: o.events},
		begin:    a.trip.begin,
		timeout:  a.attemptDeadline.Sub(a.trip.begin),
		queueID:  int32(a.queue.ID),
		selected: a.selected != Queue{},
	}
}

// keep appends a message, and copies its properties.
func (m *mergedSends) keep(s *mergedSend, properties []byte) {
	s.propertiesFrom = int32(len(m.properties))
	m.properties = append(m.properties, properties...)
	s.propertiesTo = int32(len(m.properties))
	m.sends = append(m.sends, *s)
}

func (m *mergedSends) propertiesOf(s *mergedSend) []byte {
	return m.properties[s.propertiesFrom:s.propertiesTo]
}

func (s *mergedSend) deadline() time.Time { return s.begin.Add(s.timeout) }

// mergeBuffer is the reusable memory in which a request is encoded, or a response is decoded.
type mergeBuffer struct {
	body     []byte
	results  []multisend.Result
	finished []finishedCall
}

var mergeBuffers = sync.Pool{New: func() any { return new(mergeBuffer) }}

// unmergeable is the size of a message that needs a request of its own. No request has that much room.
const unmergeable = math.MaxInt

// mergedSize returns the number of bytes that a message takes in a merged request, or unmergeable. A large message stays
// alone, because a busy broker lets it wait for room only in a request of its own.
func mergedSize(properties, body []byte) int {
	m := multisend.Message{Properties: properties, Body: body}
	if m.Size() > multisend.BaseBytes || !m.Mergeable() {
		return unmergeable
	}
	return m.Size()
}

// accepts reports whether a message for the same route, broker and connection can join the request.
func (r *mergedRequest) accepts(ctx context.Context, size int, noWait bool) bool {
	if host, _ := bornhost.FromContext(ctx); host != r.bornHost {
		return false
	}
	// Do not mix messages with and without NoWait. All messages of a request share one response, so those with NoWait
	// could have to wait until the others are flushed to disk.
	return size <= r.room && noWait == r.first.noWait
}

// add adds a further message to the request. size is its mergedSize.
func (r *mergedRequest) add(s *mergedSend, properties []byte, size int) {
	if r.mergedSends == nil {
		r.mergedSends = mergedSendsPool.Get().(*mergedSends)
		first := r.first.merged()
		r.keep(&first, r.first.out.header.Properties)
	}
	r.keep(s, properties)
	r.room -= size
	if len(r.sends) == multisend.MaxMessages {
		r.room = 0
	}
}

// detach removes a message from the request, and returns it as a send that waits only for its outcome. The caller must
// give it one, for example by calling asyncSend.answered.
func (r *mergedRequest) detach(s *mergedSend) *asyncSend {
	s.detached = true
	first := r.first
	a := newAsyncSend()
	a.p = first.p
	a.call = s.call
	a.route = first.route
	a.firstAttempt = first.firstAttempt
	a.queue.ID = int(s.queueID)
	a.trip.begin = s.begin
	a.deadline = s.begin.Add(a.p.cfg.sendTimeout)
	a.attemptDeadline = s.deadline()
	a.refs.Store(1)
	a.p.cfg.prepare(&a.out, first.out.topic, &s.content, r.propertiesOf(s), s.begin)
	if s.selected {
		a.selected = a.queue
	} else if a.route.Dedup {
		a.out.home = a.queue.Broker
	}
	return a
}

// detachAll detaches those of the sends that are still in the request, and calls f with each.
func (r *mergedRequest) detachAll(sends []mergedSend, f func(*asyncSend)) {
	for i := range sends {
		if s := &sends[i]; !s.detached {
			f(r.detach(s))
		}
	}
}

// write adds the request to the write buffer of its connection. It does not block.
func (r *mergedRequest) write() {
	first := r.first
	if r.mergedSends == nil {
		first.writeAlone()
		return
	}
	buffer := mergeBuffers.Get().(*mergeBuffer)
	defer mergeBuffers.Put(buffer)
	buffer.body = buffer.body[:0]
	deadline := first.attemptDeadline
	for i := range r.sends {
		s := &r.sends[i]
		buffer.body = multisend.AppendMessage(buffer.body, &multisend.Message{
			QueueID:       s.queueID,
			SysFlag:       s.sysFlag,
			Flag:          s.flag,
			BornTimestamp: s.begin.UnixMilli(),
			Properties:    r.propertiesOf(s),
			Body:          s.body,
		})
		if own := s.deadline(); own.After(deadline) {
			deadline = own
		}
	}
	// No send may end before this point, because the application could then overwrite a body that is being copied.
	r.watch(deadline)
	req := &remoting.Command{Code: protocol.SendMessages, Body: buffer.body, Header: &multisend.Header{
		ProducerGroup: first.out.header.ProducerGroup,
		Topic:         first.out.header.Topic,
		BrokerName:    readOnly(first.queue.Broker),
	}}
	if r.bornHost.IsValid() {
		bornhost.Set(req, r.bornHost)
	}
	if _, err := first.trip.conn.Begin(first.p.cfg.cluster.credentials.sign(req), deadline, r.answered); err != nil {
		r.end()
		r.detachAll(r.sends, (*asyncSend).resumeUnsent)
		r.release()
	}
}

// deadlineSlack is how late a message in a merged request may time out. This tolerance lets messages share the timeout
// of their request, so that they need no timers of their own.
//
// The request times out at the latest deadline of its messages. Suppose that this is after 1000 ms:
//   - A message with a deadline at 995 ms shares that timeout. It fails 5 ms late, which is within deadlineSlack.
//   - A message with a deadline at 900 ms would fail 100 ms late. That exceeds deadlineSlack, so it gets its own timer.
const deadlineSlack = 10 * time.Millisecond

// watch fails each message as soon as its context ends or its attempt times out, even if the other messages of the
// request keep waiting. requestDeadline is the time at which the whole request times out.
func (r *mergedRequest) watch(requestDeadline time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	// Consecutive messages whose contexts end together share one watch.
	for rest := r.sends; len(rest) > 0; {
		ctx := rest[0].call.ctx
		done := ctx.Done()
		n := 1
		for n < len(rest) && rest[n].call.ctx.Done() == done {
			n++
		}
		if sends := rest[:n]; done != nil {
			r.watches = append(r.watches, context.AfterFunc(ctx, func() { r.fail(sends, ctx.Err()) }))
		}
		rest = rest[n:]
	}
	// A message whose deadline is close to that of the request needs no timer. It times out together with the request.
	// Likewise, the messages just before one with a timer share that timer.
	for rest := r.sends; len(rest) > 0; {
		from := len(rest) - 1
		deadline := rest[from].deadline()
		if rest[from].mayTimeOutAt(requestDeadline) {
			rest = rest[:from]
			continue
		}
		for from > 0 && rest[from-1].mayTimeOutAt(deadline) {
			from--
		}
		sends := rest[from:]
		timer := time.AfterFunc(time.Until(deadline), func() { r.fail(sends, remoting.ErrTimeout) })
		r.watches = append(r.watches, timer.Stop)
		rest = rest[:from]
	}
}

// mayTimeOutAt reports whether t is the deadline of the attempt, or at most deadlineSlack later.
func (s *mergedSend) mayTimeOutAt(t time.Time) bool {
	late := t.Sub(s.begin) - s.timeout
	return late >= 0 && late <= deadlineSlack
}

// fail ends the attempts of some sends with the given cause, unless they have already ended. The request is not
// withdrawn, so the broker may still store the messages.
func (r *mergedRequest) fail(sends []mergedSend, cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ended {
		err := fmt.Errorf("%s: %w", r.first.trip.addr, cause)
		r.detachAll(sends, func(a *asyncSend) { a.answered(nil, err) })
	}
}

// end keeps cancellations and timeouts away from the remaining messages. The caller must give each of them an outcome.
func (r *mergedRequest) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	for _, stop := range r.watches {
		stop()
	}
}

// release returns the memory of a request that has ended to its pool.
func (r *mergedRequest) release() {
	r.first.release()
	r.sends = emptied(r.sends)
	r.watches = emptied(r.watches)
	r.properties = r.properties[:0]
	mergedSendsPool.Put(r.mergedSends)
}

// answered is the callback that receives the response to the request, or its error. It must not block. resp is valid
// only during the call.
func (r *mergedRequest) answered(resp *remoting.Command, err error) {
	r.end()
	defer r.release()
	switch {
	case err == nil && resp.Code == protocol.Success:
		r.passResults(resp)
	case err == nil && resp.Code == multisend.Declined:
		// The broker has declined the merged request, so send each message again in a request of its own. This can
		// happen on a connection that has accepted merged requests before. For example:
		//  1. The client is connected to a Goddard server that is not the master, and that forwards sends to the
		//     master.
		//  2. A failover elects a new master.
		//  3. The new master is a Java broker, which has no merged requests.
		r.first.p.merger.withdrawOffer(r.box, r.first.queue.Broker)
		r.detachAll(r.sends, (*asyncSend).repeatAlone)
	default:
		r.detachAll(r.sends, func(a *asyncSend) { a.answered(resp, err) })
	}
}

// passResults gives each send its result from the response.
func (r *mergedRequest) passResults(resp *remoting.Command) {
	buffer := mergeBuffers.Get().(*mergeBuffer)
	defer mergeBuffers.Put(buffer)
	buffer.results = slices.Grow(buffer.results[:0], len(r.sends))[:len(r.sends)]
	results := buffer.results
	defer clear(results)
	if err := multisend.DecodeResults(results, resp.Fields, resp.Body); err != nil {
		r.detachAll(r.sends, func(a *asyncSend) { a.answered(nil, err) })
		return
	}
	first := r.first
	first.p.s.noteForwarded(first.trip.addr, resp)
	now := time.Now()
	for i := range r.sends {
		s := &r.sends[i]
		// Let first stand for this message, which saves detaching it if it is stored.
		first.out.id = s.id
		first.out.events = s.events
		first.trip.begin = s.begin
		switch result := &results[i]; {
		case s.detached:
		case result.Code == multisend.Declined:
			r.detach(s).repeatAlone()
		case result.Code == protocol.Success && first.setResult(resp, &result.Header, now):
			buffer.finished = append(buffer.finished, finishedCall{asyncCall: s.call, result: first.result})
		default:
			single := remoting.Command{Code: result.Code, Remark: result.Remark, Fields: header.Collect(&result.Header)}
			r.detach(s).answered(&single, nil)
		}
	}
	first.p.completeAll(buffer.finished)
	buffer.finished = emptied(buffer.finished)
}
