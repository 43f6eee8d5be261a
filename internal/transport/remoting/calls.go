// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// callTable holds the requests that were sent and wait for a response. RocketMQ calls it responseTable.
type callTable struct {
	mu     sync.Mutex
	byID   map[int32]call // the key is the request id, which RocketMQ calls "opaque"
	last   int32          // the id of the last request; ids count upwards and wrap around
	closed error          // if not nil, new calls fail with this error

	timer *time.Timer // fires at the earliest deadline, to fail the calls that have timed out
	next  time.Time   // when the timer fires next; zero if it is not running

	retired bool // new calls are refused, and the connection closes when the pending calls have ended

	// sequential counts the calls that have ended one after another. It returns to 0 when calls overlap. So a count of
	// callsBeforePause or more shows that the client sends one request at a time (see readTurn).
	//
	// The field is written under mu, and read without the lock.
	sequential atomic.Int64
}

// call is a request that was sent and waits for its response. Its callback runs at most once, because only the
// goroutine that removes the call from the callTable may run the callback.
type call struct {
	done func(*Command, error)
	// deadline is when the call fails with ErrTimeout. If it is zero, the call waits until the response arrives or the
	// caller's context ends.
	deadline time.Time
	// borrowed is true if the response is not copied for the callback. The response then points into the read buffer,
	// and is valid only until the callback returns.
	borrowed bool
	// callerReads is true if the goroutine that sent the request reads the response from the socket itself. Normally
	// the connection's reader goroutine does that.
	callerReads bool
	// unpacks is true if the callback takes a copy of a compressed response. The goroutine that waits for the response
	// then unpacks it, so that other responses are not delayed.
	unpacks bool
}

// Call sends a request and blocks until the response arrives or ctx ends. The error wraps ErrClosed, ctx.Err(),
// ErrTooLarge or ErrPeerSlow. When ctx ends, the connection stays usable, and a late response is dropped.
func (c *Conn) Call(ctx context.Context, req *Command) (*Command, error) {
	return c.CallUntil(ctx, time.Time{}, req)
}

// CallUntil is like Call, but fails with ErrTimeout at a deadline. This is cheaper than a context with a deadline,
// which needs a timer for each call. The zero time means no deadline.
//
// If several goroutines call at once, their requests are written with one system call where possible.
func (c *Conn) CallUntil(ctx context.Context, deadline time.Time, req *Command) (*Command, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w: %w", c.RemoteAddr(), ErrNotSent, err)
	}
	type outcome struct {
		resp *Command
		err  error
	}
	if c.out.overLimit() {
		if err := c.waitBelowLimit(ctx, deadline); err != nil {
			return nil, fmt.Errorf("%s: %w: %w", c.RemoteAddr(), ErrNotSent, err)
		}
	}
	got := make(chan outcome, 1)
	k := call{
		done:        func(resp *Command, err error) { got <- outcome{resp, err} },
		deadline:    deadline,
		callerReads: c.takeTurn(),
		unpacks:     true,
	}
	if buffer := req.ResponseBuffer; buffer != nil {
		k.borrowed = true
		k.done = func(resp *Command, err error) {
			if err == nil && !c.isCompressed(resp) {
				resp = resp.cloneInto(buffer)
			}
			got <- outcome{resp, err}
		}
	}
	id, err := c.start(req, k, false)
	if err != nil {
		if k.callerReads {
			c.leaveTurn(false)
		}
		return nil, err
	}
	c.out.flushShared()
	if k.callerReads {
		c.readInCall(ctx, func() bool { return len(got) > 0 })
	}
	select {
	case o := <-got:
		if o.err != nil || !c.isCompressed(o.resp) {
			return o.resp, o.err
		}
		resp, err := c.unpack(o.resp)
		if err == nil && req.ResponseBuffer != nil {
			resp = resp.cloneInto(req.ResponseBuffer)
		}
		return resp, err
	case <-ctx.Done():
		c.take(id)
		return nil, fmt.Errorf("%s: %w", c.RemoteAddr(), ctx.Err())
	}
}

// waitBelowLimit blocks until the peer has read so much that the unsent bytes are within Config.OutgoingLimit. It
// returns an error if ctx ends or the deadline passes first.
func (c *Conn) waitBelowLimit(ctx context.Context, deadline time.Time) error {
	if deadline.IsZero() {
		return c.out.waitBelowLimitContext(ctx)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	return c.out.waitBelowLimitContext(ctx)
}

// Go sends a request without waiting for the response. It calls the given callback exactly once. The callback gets
// either the response, which it may keep, or an error that wraps ErrTimeout, ErrClosed, ErrTooLarge or ErrPeerSlow.
//
// The callback must not block, because that would delay all other responses. It usually runs on the goroutine that
// reads the socket, which can even be the caller of an unrelated Conn.Call (see readTurn).
//
// If the request cannot be sent, the callback may run before Go returns.
func (c *Conn) Go(req *Command, timeout time.Duration, done func(*Command, error)) {
	if _, err := c.start(req, call{done: done, deadline: time.Now().Add(timeout)}, true); err != nil {
		done(nil, err)
	}
}

// Queue is like Conn.Go, but leaves the request in a buffer. One call of Flush can then write many requests together.
//
// Call Flush afterwards. You can omit Flush in the connection's request handler, and in a callback that receives a
// response. Both run on the goroutine that reads the connection, which flushes by itself.
//
// The response points into the connection's read buffer, so it is valid only until the callback returns.
func (c *Conn) Queue(req *Command, timeout time.Duration, done func(*Command, error)) {
	k := call{done: done, deadline: time.Now().Add(timeout), borrowed: true}
	if _, err := c.start(req, k, false); err != nil {
		done(nil, err)
	}
}

// Oneway sends a request that gets no response. The error wraps ErrClosed, ErrTooLarge or ErrPeerSlow. A nil error
// does not mean that the request has arrived.
func (c *Conn) Oneway(req *Command) error {
	if c.takeTurn() {
		c.leaveTurn(true)
	}
	id := c.calls.nextID()
	return c.write(c.signed(req), c.requestMeta(id, req.Flag|FlagOneway), true)
}

func (c *Conn) signed(req *Command) *Command {
	if edit := c.requestEditor.Load(); edit != nil {
		req = (*edit)(req)
	}
	if c.cfg.EditRequest != nil {
		req = c.cfg.EditRequest(c, req)
	}
	if c.cfg.Sign == nil {
		return req
	}
	return c.cfg.Sign(req)
}

func (c *Conn) requestMeta(id, flag int32) meta {
	return meta{
		opaque:     id,
		flag:       flag&^(FlagResponse|compressionFlags) | c.compression.takeFlags(),
		version:    c.cfg.Version,
		language:   c.cfg.Language,
		serializer: c.requestSerializer(),
	}
}

// start adds a call to the table of pending calls, and sends its request. If flush is false, the request is only
// buffered. If start returns an error, the call's callback never runs.
func (c *Conn) start(req *Command, k call, flush bool) (id int32, err error) {
	id, err = c.calls.add(c, k)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	if !k.callerReads {
		c.turn.endPause()
	}
	err = c.write(c.signed(req), c.requestMeta(id, req.Flag&^FlagOneway), flush)
	if err == nil {
		return id, nil
	}
	_, stillPending := c.take(id)
	if !stillPending {
		// Another goroutine has already ended the call, for example by closing the connection. That goroutine passes
		// the error to the callback k.done. Return nil, so that the failure is not reported twice.
		return id, nil
	}
	if errors.Is(err, ErrClosed) || errors.Is(err, ErrPeerSlow) {
		err = fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	return 0, err
}

func (t *callTable) nextID() int32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last++
	return t.last
}

func (t *callTable) add(c *Conn, k call) (int32, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed != nil {
		return 0, t.closed
	}
	if t.retired {
		return 0, c.closedError()
	}
	if t.byID == nil {
		t.byID = make(map[int32]call)
	}
	for t.last++; ; t.last++ {
		if _, used := t.byID[t.last]; !used {
			break
		}
	}
	t.byID[t.last] = k
	if !k.deadline.IsZero() && (t.next.IsZero() || k.deadline.Before(t.next)) {
		t.setTimerLocked(c, k.deadline)
	}
	return t.last, nil
}

// pending returns the number of calls without a response.
func (t *callTable) pending() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.byID)
}

// take removes a call from the connection's callTable and returns it. The second result is false if the call was
// already removed.
func (c *Conn) take(id int32) (call, bool) {
	t := &c.calls
	t.mu.Lock()
	k, ok := t.byID[id]
	delete(t.byID, id)
	none := len(t.byID) == 0
	if ok && none {
		t.sequential.Add(1)
	} else if t.sequential.Load() > 0 {
		t.sequential.Store(0)
	}
	last := t.retired && none
	t.mu.Unlock()
	if last {
		c.shut(nil)
	}
	return k, ok
}

// Retire closes the connection as soon as no call waits for a response. New calls fail with ErrClosed.
func (c *Conn) Retire() {
	t := &c.calls
	t.mu.Lock()
	t.retired = true
	last := len(t.byID) == 0
	t.mu.Unlock()
	if last {
		c.shut(nil)
	}
}

// answer delivers a received response to the caller that sent the request. If that caller no longer waits, for example
// after a timeout, the response is dropped.
func (c *Conn) answer(resp *Command) {
	if resp.announcesStop() {
		// The server is stopping, and announces that with a special response that belongs to no request. Close the
		// connection once the pending calls have ended.
		c.leaving.Store(true)
		c.Retire()
		return
	}
	if resp.Flag&flagSide != 0 && !c.accepted && c.cfg.compresses() {
		c.noteSide(resp)
		return
	}
	k, ok := c.take(resp.Opaque)
	compressed := c.isCompressed(resp)
	if !compressed {
		resp.Flag &^= flagCompressed // A later agreement must not change the meaning of this response.
	}
	switch {
	case !ok:
	case compressed && k.unpacks:
		k.done(resp.Clone(), nil)
	case compressed:
		c.answerUnpacked(k, resp)
	case k.borrowed:
		k.done(resp, nil)
	default:
		k.done(resp.Clone(), nil)
	}
}

// failAll ends all calls with err. Later calls fail with the same error.
func (t *callTable) failAll(err error) {
	t.mu.Lock()
	t.closed = err
	calls := t.byID
	t.byID = nil
	if t.timer != nil {
		t.timer.Stop()
	}
	t.mu.Unlock()
	for _, k := range calls {
		k.done(nil, err)
	}
}

// setTimerLocked sets the timer to fire at the given time. The timer then fails the calls that have timed out.
func (t *callTable) setTimerLocked(c *Conn, at time.Time) {
	t.next = at
	if t.timer == nil {
		t.timer = time.AfterFunc(time.Until(at), func() { t.expire(c) })
		return
	}
	t.timer.Reset(time.Until(at))
}

// expireGap is the minimum time between two runs of callTable.expire, which looks for calls that have timed out. Each
// run scans all pending calls. With the gap, many calls with nearly the same deadline need only one scan.
const expireGap = time.Millisecond

// expire fails the calls whose deadline has passed, and sets the timer for the next deadline.
func (t *callTable) expire(c *Conn) {
	now := time.Now()
	var late []call
	t.mu.Lock()
	if t.closed != nil {
		t.mu.Unlock()
		return
	}
	t.next = time.Time{}
	for id, k := range t.byID {
		switch {
		case k.deadline.IsZero():
		case !k.deadline.After(now):
			late = append(late, k)
			delete(t.byID, id)
		case t.next.IsZero() || k.deadline.Before(t.next):
			t.next = k.deadline
		}
	}
	if !t.next.IsZero() {
		if soon := now.Add(expireGap); t.next.Before(soon) {
			t.next = soon
		}
		t.setTimerLocked(c, t.next)
	}
	last := t.retired && len(t.byID) == 0
	t.mu.Unlock()
	if last {
		defer c.shut(nil)
	}
	if len(late) == 0 {
		// It is normal that no call has timed out. Resetting the timer for each response would be expensive, so the
		// timer stays set for a call that was answered in time. With a timeout of 3 s, the timer fires about every 3 s
		// even on a healthy connection.
		return
	}
	err := fmt.Errorf("%s: %w", c.RemoteAddr(), ErrTimeout)
	for _, k := range late {
		k.done(nil, err)
	}
	c.interrupt()
}
