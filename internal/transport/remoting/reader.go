// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// read is the main loop of the connection's reader goroutine. It receives and handles frames until the connection ends,
// and returns the reason for the end.
func (c *Conn) read() error {
	for !c.draining.Load() {
		n, err := c.in.fill()
		c.received.Add(uint64(n))
		c.memory.window.NoteRead(n)
		err = c.clearInterrupt(err)
		switch {
		case c.draining.Load():
			if err != nil && c.closed.Load() {
				return err
			}
		case err != nil:
			return err
		default:
			if err := c.batch(); err != nil {
				return err
			}
			c.yieldAfter(n)
			if c.pauseDue() {
				c.pause()
				if err := c.batch(); err != nil {
					return err
				}
			}
		}
	}
	return c.drain()
}

// batch handles all complete frames in the read buffer. If the peer reads the responses too slowly, the method blocks
// until the peer has caught up.
func (c *Conn) batch() error {
	for {
		peerSlow, err := c.handleFramesAndFlush()
		if err == errTLSHello {
			return c.startTLS()
		}
		if err == errLargeFrame {
			err = c.admitLarge()
			if err == nil {
				continue
			}
		}
		if err == errHTTP2 {
			c.handOver()
			return io.EOF
		}
		if err != nil || !peerSlow {
			return err
		}
		c.out.hold(false)
		c.out.waitBelowLimit()
	}
}

// handleFramesAndFlush handles the complete frames in the read buffer, calls the hook Config.AfterBatch, and writes the
// responses. peerSlow is true if it has stopped early, because the peer has too many responses left to read.
func (c *Conn) handleFramesAndFlush() (peerSlow bool, err error) {
	handled, peerSlow, err := c.handleFrames()
	if handled {
		c.endBatch()
	}
	return peerSlow, err
}

// handleFrames decodes and handles each complete frame in the read buffer. It does not block.
//
// handled is true if there was at least one frame. peerSlow is true if the method has stopped early, because the unsent
// responses exceed Config.OutgoingLimit. The remaining input then stays in the buffer.
func (c *Conn) handleFrames() (handled, peerSlow bool, err error) {
	c.x.Arrived = time.Now()
	c.memory.setAwaitsInput(false)
	c.out.recount(flushBytes)
	if c.in.fresh {
		if known, err := c.detectProtocol(); !known || err != nil {
			return false, false, err
		}
	}
	if c.turn.request && !c.turn.byCall {
		c.turn.request = false
		handled = true
		c.serve()
	}
	for !c.closed.Load() && !c.turn.request {
		frame, ok, err := c.in.next(c.cfg.MaxFrameBytes)
		if err != nil || !ok {
			if handled {
				c.x.clear()
			}
			if size, _ := c.in.largeFrame(); size > 0 && err == nil && c.memory.account != nil {
				err = errLargeFrame
			}
			return handled, false, err
		}
		handled = true
		c.x.Large = c.in.large > 0
		if err := c.handle(frame); err != nil {
			return handled, false, err
		}
		if c.in.large > 0 {
			c.endLarge()
		}
		if !c.turn.byCall && c.out.overLimit() {
			return handled, true, nil
		}
	}
	return handled, false, nil
}

// endBatch calls the hook Config.AfterBatch, and then writes the queued responses. A broker uses the hook to start
// writing the received messages to its commit log.
func (c *Conn) endBatch() {
	if c.cfg.AfterBatch != nil {
		c.cfg.AfterBatch()
	}
	c.out.flush()
}

// handle decodes and handles one frame. It returns an error if the frame is malformed.
func (c *Conn) handle(frame []byte) error {
	cmd := &c.x.Request
	if err := DecodeFrame(cmd, frame); err != nil {
		if !c.accepted && string(frame) == stopFrame[lengthBytes:] {
			return errServerStops
		}
		return err
	}
	if cmd.IsResponse() {
		// A client's response just copies the header format of the server's request, so it does not show which format
		// the client prefers. So take the peer's language, version and format from a response only if the peer is a
		// server.
		if !c.accepted {
			c.notePeer(cmd)
		}
		c.answer(cmd)
		return nil
	}
	c.notePeer(cmd)
	if cmd.Flag&flagOffer != 0 {
		c.answerOffer(cmd)
	}
	if c.ignoring && !cmd.IsOneway() {
		// The server is about to close the connection. It does not execute the request, so the client can safely repeat
		// the request on another connection.
		return nil
	}
	if c.refusing && !cmd.IsOneway() && cmd.Version > goAwayVersion {
		c.requests.Add(1)
		c.x.ReplyTo().Queue(&Command{Code: codeGoAway, Remark: "the server stops"})
		return nil
	}
	if c.turn.byCall {
		// A goroutine of the application is reading the socket, for example to get its response in Conn.Call (see
		// readTurn). It must not run request handlers. So leave the server's request to the connection's reader
		// goroutine.
		c.turn.request = true
		return nil
	}
	c.serve()
	return nil
}

// serve passes the request that was decoded last, c.x.Request, to the connection's handler.
func (c *Conn) serve() {
	cmd := &c.x.Request
	if !cmd.IsOneway() {
		c.requests.Add(1)
	}
	if c.handler == nil {
		remark := fmt.Sprintf(" request type %d not supported", cmd.Code)
		c.x.ReplyTo().Queue(&Command{Code: codeNotSupported, Remark: remark})
		return
	}
	c.handler.ServeCommand(&c.x)
}

// stopReading tells the reader goroutine to drain the connection. To drain means to answer the requests that were read,
// to make the client stop sending, and then to close the connection; see Conn.drain.
func (c *Conn) stopReading() {
	if !c.draining.CompareAndSwap(false, true) {
		return
	}
	_ = c.nc.SetReadDeadline(time.Unix(1, 0)) // a deadline in the past interrupts a blocked read
}

// These durations control how Conn.drain closes a connection gracefully when the server stops.
const (
	// quietTime is how long a stopping server waits for another request on a connection. If none arrives, the server
	// assumes that the client has stopped sending.
	quietTime = 30 * time.Millisecond
	// holdLimit is how long a stopping server may delay its responses to make a client stop sending. It applies to
	// clients that are too old for the response code GO_AWAY. Config.FullHold can replace this limit.
	holdLimit = 200 * time.Millisecond
	// leaveLimit is how long a stopping server waits for a client to stop sending. It applies to clients that support
	// the response code GO_AWAY, which tells them to use another connection. Config.FullHold can replace this limit.
	leaveLimit = 400 * time.Millisecond
	// lingerTime is how long a stopping server waits, after its last response, for the client to close the connection.
	// After that time, the server closes the connection itself.
	lingerTime = 200 * time.Millisecond
	// pauseLimit replaces lingerTime for an active Java client, which garbage collection may have paused. If that client
	// writes to a closed socket, it drops what it has not read, and waits for the timeouts of those requests.
	pauseLimit = 500 * time.Millisecond
	// activeTime is how long a client counts as active after its last request. A stopping server closes the connection
	// of an active client more carefully, because another request may be on its way. Conn.drain has the details.
	activeTime = 5 * time.Second
)

// drain gracefully closes the connection of a RocketMQ client, such as the Java client, when the server stops.
// Goddard's own clients get a shutdown notice instead (Conn.announceStop), and close their connections themselves.
//
// If the server simply closed the socket, a request that is just being sent would get no response. A Java client would
// then report an error or wait for its timeout. So the server first makes the client stop sending, and closes the
// connection only afterwards.
func (c *Conn) drain() error {
	// First make the client stop sending. There are two ways:
	//   - If the client supports the response code GO_AWAY, answer its next requests with that code. The client then
	//     uses another connection.
	//   - Otherwise execute its requests, but delay the responses. Each thread of the client waits for its response,
	//     and sends no further request. The server can then respond and close the connection with no request in
	//     transit.
	limit, quiet := leaveLimit, quietTime
	language, version := c.Peer()
	holdsResponses := version <= goAwayVersion
	if holdsResponses {
		limit = cmp.Or(c.cfg.holdLimit, holdLimit)
		c.out.hold(true)
	}
	if c.cfg.FullHold > 0 && time.Since(c.x.Arrived) < activeTime {
		limit, quiet = c.cfg.FullHold, c.cfg.FullHold
	}
	c.refusing = true
	err := c.readUntilQuiet(quiet, limit, holdsResponses)
	c.out.hold(false)
	if err != nil {
		return err
	}
	c.out.waitAnswered()
	// From now on, discard new requests without executing them, so that the client can safely repeat them elsewhere.
	// Oneway requests, such as the commit of a transaction, are still executed, because no client repeats them.
	c.ignoring = true
	if _, err := c.fillWithin(0); err != nil {
		return err
	}
	if err := c.unreadBatch(); err != nil {
		return err
	}
	// A Java client that has sent a request in the last 5 s (activeTime) may send one more. For example, it sends
	// asynchronously, or garbage collection has delayed one of its threads. The server would now discard that request,
	// and the client would wait for a response until its timeout.
	//
	// So send an invalid frame on purpose. The client cannot decode it, closes the connection itself, and at once
	// repeats its unanswered requests at another broker. An idle client gets no such frame: it is unlikely to send
	// again, and would only log an error.
	linger := lingerTime
	if language == LanguageJava && time.Since(c.x.Arrived) < activeTime {
		linger = cmp.Or(c.cfg.pauseLimit, pauseLimit)
		c.out.failPending()
		c.out.waitAnswered()
	}
	// Close only the sending direction, and wait for the client to close. Closing a socket that has unread bytes would
	// reset the connection, and the client might lose the last responses.
	half, ok := c.in.stream.(interface{ CloseWrite() error })
	if !ok || c.closed.Load() || half.CloseWrite() != nil {
		return errShutdown
	}
	_ = c.nc.SetReadDeadline(time.Now().Add(linger))
	for {
		if _, err := c.in.fill(); err != nil {
			return errShutdown
		}
		if err := c.batch(); err != nil {
			return err
		}
	}
}

// readUntilQuiet handles a client's requests until the client stops sending, so that a stopping server can close the
// connection without interrupting a request. Normally it returns when all responses are ready and nothing has arrived
// for the duration quiet. If the connection ends, it returns an error.
//
// A busy client may never be silent for that long. So after the duration limit, readUntilQuiet stops waiting for
// silence:
//   - If the caller is holding back the responses (holdsResponses), it returns even if requests are unanswered. The
//     client must not wait too long for its responses.
//   - Otherwise it returns as soon as all responses are ready and the socket is empty.
func (c *Conn) readUntilQuiet(quiet, limit time.Duration, holdsResponses bool) error {
	began := time.Now()
	for {
		if err := c.unreadBatch(); err != nil {
			return err
		}
		answered := c.Unanswered() <= 0
		late := time.Since(began) > limit
		// Wait for the next request for the duration quiet, or until the time limit if that comes first. Normally wait
		// at least 30 ms (quietTime), so that a client that has just got a response has time to send again.
		wait := max(min(quiet, limit-time.Since(began)), quietTime)
		if late && answered && !holdsResponses {
			// The time limit has passed and all responses are ready. So do not wait, and read only what has already
			// arrived.
			wait = 0
		}
		n, err := c.fillWithin(wait)
		if err != nil || (n == 0 && answered) || (late && holdsResponses) {
			return err
		}
	}
}

// unreadBatch handles the complete frames that are still in the read buffer. It does nothing if the buffer is empty.
func (c *Conn) unreadBatch() error {
	if len(c.in.unread()) == 0 {
		return nil
	}
	return c.batch()
}

// fillWithin reads from the socket into the read buffer. If nothing arrives within d, it returns 0 and no error.
func (c *Conn) fillWithin(d time.Duration) (n int, err error) {
	_ = c.nc.SetReadDeadline(time.Now().Add(d))
	n, err = c.in.fill()
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return n, err
	}
	if c.in.raw == nil {
		return 0, nil
	}
	// A timeout does not prove that the socket is empty. On a busy machine, the deadline can pass before the read
	// starts. The read then fails at once, even if data has arrived. So clear the deadline and try one non-blocking
	// read.
	_ = c.nc.SetReadDeadline(time.Time{})
	n, _, err = c.in.tryFill()
	return n, err
}
