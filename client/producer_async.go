// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// SendAsync sends a message like [Producer.Send], but does not wait for the result. The result goes to a callback, the
// function done. The caller must not change the body before the callback is called. Messages that are in flight at the
// same time may be stored in any order.
//
// SendAsync blocks while [MaxInFlight] messages have no result yet. With [Linger], it may also wait for the topic's
// route, if a sharding key or the [SelectQueue] function chooses the queue.
//
// # The callback
//
// SendAsync calls the callback exactly once, on another goroutine. If the callback is nil, the result is ignored.
// Callbacks may run concurrently, and one that blocks does not delay the others. A callback must not call Flush or
// Close, because these methods wait for it to return.
//
// If ctx ends before the message has a result, the callback receives the error of ctx. So if the send must outlive a
// request to a web server, wrap the context of that request with [context.WithoutCancel].
//
// # Messages that are sent together
//
// If several messages are waiting for the same broker, the producer sends them in one network write. Without Linger, it
// never delays a message to collect more.
//
// With a Goddard broker, the producer also combines the waiting messages of one topic into a single request. Combined
// messages without a sharding key go to the same queue.
func (p *Producer) SendAsync(ctx context.Context, m *Message, done func(SendResult, error)) {
	ctx, m = p.cfg.tracers.sendStart(ctx, m)
	c := asyncCall{ctx: ctx, done: done, traced: m != nil, period: p.inFlight.add()}
	if err := p.inFlight.begin(ctx); err != nil {
		p.callbacks.add(finishedCall{asyncCall: c, err: wrap(opSend(m), "", err)})
	} else if failed := p.beginAsync(c, m); failed != nil {
		p.complete(c, SendResult{}, failed)
	}
}

// beginAsync begins to send m. c holds the context and the callback that were passed to SendAsync. If beginAsync
// returns an error, the caller must report that error. Otherwise the send will report its own result, by calling
// Producer.complete.
//
// Once Close has begun, beginAsync refuses the message. For a message that was accepted, Close waits until its callback
// has returned.
func (p *Producer) beginAsync(c asyncCall, m *Message) *Error {
	if p.closed.Load() {
		return p.closedError(m)
	}
	if !p.lingers(m) {
		// Close waits for this call, because p.inFlight has counted it before the check above.
		return p.sendUnbatched(c, m)
	}
	if !p.register() {
		return p.closedError(m)
	}
	defer p.sends.Done()
	_, _, failed := p.batches.add(c.ctx, m, &c)
	return failed
}

// Flush blocks until all earlier calls of [Producer.SendAsync] have a result and their callbacks have returned. If ctx
// ends first, Flush returns an error that wraps the error of ctx.
func (p *Producer) Flush(ctx context.Context) error {
	p.batches.sendAll()
	select {
	case <-p.inFlight.flushed():
		return nil
	case <-ctx.Done():
		return invalid("flush", ctx.Err())
	}
}

// inFlight tracks the unfinished sends of SendAsync. It enforces MaxInFlight, and lets Flush and Close wait for them.
type inFlight struct {
	slots chan struct{} // a semaphore with the capacity MaxInFlight; one element for each send without a result

	mu      sync.Mutex
	current *flushPeriod
}

// flushPeriod counts the unfinished calls of SendAsync that began between two calls of Flush. Each Flush starts a new
// period and waits only for the earlier periods. So Flush can return even while other goroutines keep sending.
type flushPeriod struct {
	// earlierDone is closed when the SendAsync calls of all earlier periods have finished. A period is the time from
	// one call of Flush to the next.
	earlierDone <-chan struct{}
	calls       sync.WaitGroup
}

func newInFlight(limit int) *inFlight {
	none := make(chan struct{})
	close(none)
	return &inFlight{slots: make(chan struct{}, limit), current: &flushPeriod{earlierDone: none}}
}

// begin counts one more call of SendAsync as in flight. At the limit MaxInFlight, it first waits until another send has
// its result. If begin returns nil, the caller must call inFlight.end when its send has ended.
func (f *inFlight) begin(ctx context.Context) error {
	select {
	case f.slots <- struct{}{}:
		return nil
	default:
	}
	select {
	case f.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%d messages in flight (MaxInFlight): %w", cap(f.slots), ctx.Err())
	}
}

func (f *inFlight) end() { <-f.slots }

// add records a new call of SendAsync, so that a later Flush or Close waits for it. After the application's callback
// has returned, the caller must call calls.Done on the returned flushPeriod.
func (f *inFlight) add() *flushPeriod {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.current.calls.Add(1)
	return f.current
}

// flushed returns a channel that is closed when all earlier calls of SendAsync have a result and their callbacks have
// returned.
func (f *inFlight) flushed() <-chan struct{} {
	done := make(chan struct{})
	f.mu.Lock()
	g := f.current
	f.current = &flushPeriod{earlierDone: done}
	f.mu.Unlock()
	go func() {
		<-g.earlierDone
		g.calls.Wait()
		close(done)
	}()
	return done
}

// SendOneway sends a message without requesting a response. It blocks while the topic's route is requested or a
// connection is opened. A nil error does not mean that a broker has received the message.
func (p *Producer) SendOneway(ctx context.Context, m *Message) error {
	ctx, m = p.cfg.tracers.sendStart(ctx, m)
	err := p.sendOneway(ctx, m)
	p.cfg.tracers.sendEnd(ctx, m, SendResult{}, err)
	return err
}

func (p *Producer) sendOneway(ctx context.Context, m *Message) error {
	o, err := p.cfg.outgoing(m, time.Now())
	if err != nil {
		return invalid(opSend(m), err)
	}
	end, err := p.beginSend(opSend(m))
	if err != nil {
		return err
	}
	defer end()
	deadline := time.Now().Add(p.cfg.sendTimeout)
	r, failed := p.route(ctx, deadline, o.topic)
	if failed != nil {
		return failed
	}
	var q Queue
	if p.cfg.selectsQueue(m) {
		if q, failed = p.selectQueue(m, r); failed != nil {
			return failed
		}
	}
	if q == (Queue{}) && r.Dedup {
		q = p.homeQueue(r, p.homeFor(r, o))
	} else if q == (Queue{}) {
		q = p.pick(r, nil)
	}
	addr, failed := p.master(r, q)
	if failed != nil {
		p.s.refreshSoon(o.topic)
		return failed
	}
	p.merger.awaitWritten()
	begin := time.Now()
	conn, err := p.s.conn(ctx, deadline, addr)
	if err == nil {
		err = conn.Oneway(p.cfg.cluster.credentials.sign(o.command(q)))
	}
	if err != nil {
		failed = p.s.failure(opQueue(q), addr, err)
		p.attempted(o.topic, q.Broker, addr, time.Since(begin), failed)
		return failed
	}
	return nil
}
