// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// readTurn decides which goroutine reads a connection.
//
// Usually that is the connection's own goroutine, the reader. But if a client sends one request at a time, and the next one soon after the
// response, the reader pauses, and each call reads its own response. This saves the client a fifth of its CPU time, because no other
// goroutine and no other thread has to wake up.
//
// A call that begins during a pause either gets the turn or ends the pause, so there is always a goroutine that reads its response. A call
// with the turn passes responses to other calls, too, but leaves requests of the peer to the reader.
//
// Nobody reads between the last call and the end of the pause, which comes at most 2 * Config.callGap later. Requests of the peer wait for that
// long. If the peer closes the connection, the next call finds out before it sends its request.
type readTurn struct {
	shared bool // the reader may pause: this side has dialled, and it is a plain socket

	mu      sync.Mutex // held by the goroutine that reads; guards Conn.in, Conn.x and the next two fields
	byCall  bool       // that goroutine is a caller
	request bool       // Conn.x contains a request that a call has left to the reader

	paused atomic.Bool   // calls may take the turn
	resume chan struct{} // receives a value when paused becomes false

	// Used by the reader only.
	last    time.Time // when it last read something after calls that did not overlap
	singles int64     // callTable.sequential at that time
}

// callsBeforePause is how many calls must follow each other, without overlap, before the reader pauses.
const callsBeforePause = 8

// init prepares t for a reader that has the turn.
func (t *readTurn) init(shared bool) {
	if t.shared = shared; shared {
		t.resume = make(chan struct{}, 1)
		t.mu.Lock()
	}
}

// endPause lets the reader continue when the goroutine that has the turn leaves it.
func (t *readTurn) endPause() {
	if t.paused.Load() && t.paused.CompareAndSwap(true, false) { // Load is cheaper if there is no pause
		t.resume <- struct{}{}
	}
}

// pauseDue reports whether the reader has read the response to the last of several calls that have followed each other quickly. While calls
// overlap, it changes nothing, because callers on other processors read the same cache line.
func (c *Conn) pauseDue() bool {
	t := &c.turn
	singles := c.calls.sequential.Load()
	if !t.shared || singles < callsBeforePause {
		return false
	}
	gap, isNew := c.x.Arrived.Sub(t.last), singles != t.singles
	t.last, t.singles = c.x.Arrived, singles
	return isNew && gap <= c.cfg.callGap
}

// pause lets calls read until one of them leaves something to the reader, or until nothing was received for Config.callGap. The reader calls
// it and has the turn before and after.
//
// The ticker must run during the whole pause, see quickRead.
func (c *Conn) pause() {
	t := &c.turn
	tick := time.NewTicker(c.cfg.callGap)
	defer tick.Stop()
	t.paused.Store(true)
	t.mu.Unlock()
	defer t.mu.Lock()
	if c.calls.pending() > 0 { // a call that began before the pause
		t.endPause()
	}
	for received := c.received.Load(); ; {
		select {
		case <-t.resume:
			return
		case <-c.quit:
			t.endPause()
		case <-tick.C:
			before := received
			if received = c.received.Load(); received == before {
				t.endPause()
			}
		}
	}
}

// takeTurn gives the turn to a call that has not sent its request, if the reader pauses. It handles what has arrived before. If it returns
// true, the call has to leave the turn.
func (c *Conn) takeTurn() bool {
	t := &c.turn
	if !t.paused.Load() {
		return false
	}
	if !t.mu.TryLock() {
		t.endPause()
		return false
	}
	if !t.paused.Load() { // the reader waits for the turn
		t.mu.Unlock()
		return false
	}
	t.byCall = true
	n, _, err := c.in.tryFill()
	c.handleInCall(n, err)
	return true
}

// leaveTurn ends the turn of a call. If the call has got its response, the next call may take the turn.
func (c *Conn) leaveTurn(answered bool) {
	t := &c.turn
	if !answered || t.request || len(c.in.unread()) > 0 {
		t.endPause()
	}
	t.byCall = false
	t.mu.Unlock()
}

// readInCall reads until ended returns true, ctx ends, or the reader has to continue. Then it leaves the turn.
func (c *Conn) readInCall(ctx context.Context, ended func() bool) {
	if ctx.Done() != nil {
		defer context.AfterFunc(ctx, c.interrupt)()
	}
	for !ended() && !c.turn.request && !c.closed.Load() && ctx.Err() == nil {
		c.handleInCall(c.in.fill())
	}
	c.leaveTurn(ended())
}

// handleInCall handles what a call has read.
func (c *Conn) handleInCall(n int, err error) {
	c.received.Add(uint64(n))
	if err = c.clearInterrupt(err); err == nil && n > 0 {
		_, err = c.handleFramesAndFlush()
	}
	if err != nil {
		c.shut(err)
	}
}

// interrupt wakes the goroutine that reads, because a call may have ended without a response. If it is another goroutine meanwhile, that one
// continues.
func (c *Conn) interrupt() {
	if c.turn.shared {
		_ = c.nc.SetReadDeadline(time.Unix(1, 0))
	}
}

// clearInterrupt returns the error of a read, or nil if interrupt has caused it.
func (c *Conn) clearInterrupt(err error) error {
	if err != nil && c.turn.shared && errors.Is(err, os.ErrDeadlineExceeded) {
		return c.nc.SetReadDeadline(time.Time{})
	}
	return err
}
