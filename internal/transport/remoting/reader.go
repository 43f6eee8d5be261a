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

// read reads and handles requests until the connection ends. It returns the reason.
func (c *Conn) read() error {
	for !c.draining.Load() {
		n, err := c.in.fill()
		c.received.Add(uint64(n))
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

// batch handles all complete frames that were read. It blocks while the peer is too slow to read the responses.
func (c *Conn) batch() error {
	for {
		slow, err := c.framesAndFlush()
		if err == errTLSHello {
			return c.startTLS()
		}
		if err == errLargeFrame {
			if err = c.admitLarge(); err == nil {
				continue
			}
		}
		if err == errHTTP2 {
			c.handOver()
			return io.EOF
		}
		if err != nil || !slow {
			return err
		}
		c.out.hold(false)
		c.out.waitBelowLimit()
	}
}

// framesAndFlush is frames, and then commits and answers the requests.
func (c *Conn) framesAndFlush() (slow bool, err error) {
	handled, slow, err := c.frames()
	if handled {
		c.endBatch()
	}
	return slow, err
}

// frames handles the complete frames that were read, without blocking. It stops early if too many bytes wait to be written;
// slow is then true. In a call it stops at the first request, which is left to the reader.
func (c *Conn) frames() (handled, slow bool, err error) {
	c.x.Arrived = time.Now()
	c.memory.setAwaitsInput(false)
	c.out.recount(flushBytes)
	if c.in.fresh {
		if known, err := c.detectProtocol(); !known || err != nil {
			return false, false, err
		}
	}
	if c.turn.request && !c.turn.byCall {
		c.turn.request, handled = false, true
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
		handled, c.x.Large = true, c.in.large > 0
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

// endBatch commits the work of the handled requests, then writes the responses.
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
		if !c.accepted { // a response of a client only repeats the form of our request
			c.notePeer(cmd)
		}
		c.answer(cmd)
		return nil
	}
	c.notePeer(cmd)
	if c.ignoring && !cmd.IsOneway() {
		return nil // the peer repeats it on another connection
	}
	if c.refusing && !cmd.IsOneway() && cmd.Version > goAwayVersion {
		c.requests.Add(1)
		c.x.ReplyTo().Queue(&Command{Code: codeGoAway, Remark: "the server stops"})
		return nil
	}
	if c.turn.byCall {
		c.turn.request = true
		return nil
	}
	c.serve()
	return nil
}

// serve passes the request in c.x to the handler.
func (c *Conn) serve() {
	cmd := &c.x.Request
	if !cmd.IsOneway() {
		c.requests.Add(1)
	}
	if c.handler == nil {
		c.x.ReplyTo().Queue(&Command{Code: codeNotSupported, Remark: fmt.Sprintf(" request type %d not supported", cmd.Code)})
		return
	}
	c.handler.ServeCommand(&c.x)
}

// stopReading signals the reader to stop. The reader waits for the responses to the requests that it has read, and then
// closes the connection.
func (c *Conn) stopReading() {
	if !c.draining.CompareAndSwap(false, true) {
		return
	}
	_ = c.nc.SetReadDeadline(time.Unix(1, 0)) // ends a blocked read
}

const (
	quietTime  = 30 * time.Millisecond  // a drained connection is closed when no request has arrived for this time
	holdLimit  = 200 * time.Millisecond // for how long responses are held back, and requests executed
	leaveLimit = 400 * time.Millisecond // for how long requests of a client that supports GO_AWAY may continue to arrive
	lingerTime = 200 * time.Millisecond // how long a drained connection waits for the peer to close it first
	activeTime = 5 * time.Second        // a client that has sent something within this time is expected to send more
)

// drain ends the connection of a client that does not understand the announcement of a stop. A request that crosses the end of the connection
// gets no response: Java clients report an error, or wait for their timeout. So drain makes the client stop sending first:
//
//   - A client that supports GO_AWAY gets it as the response to its next requests. It then uses another connection.
//   - For other clients, requests are executed, but responses are held back. When all of the client's threads wait for one, it gets all
//     responses together with the end of the connection.
//
// Then drain closes the sending direction and waits for the peer to close. Closing the socket with unread bytes would reset the connection, and
// the peer might lose the last responses. Requests that still arrive are not executed, so they can be repeated, except for oneway requests: nobody
// would repeat those, such as the commit of a transaction.
//
// A Java client that sends asynchronously does not stop: after holdLimit, its requests are no longer executed. One that seems to have stopped may only
// be paused, for example by its garbage collector. Therefore the last response to an active Java client is followed by outgoing.failPending. Idle ones
// do not get that, because they would log an error.
func (c *Conn) drain() error {
	limit := leaveLimit
	language, version := c.Peer()
	holds := version <= goAwayVersion
	if holds {
		limit = cmp.Or(c.cfg.holdLimit, holdLimit)
		c.out.hold(true)
	}
	c.refusing = true
	err := c.readUntilQuiet(limit, holds)
	c.out.hold(false)
	if err != nil {
		return err
	}
	c.out.waitAnswered()
	c.ignoring = true
	if _, err := c.fillWithin(0); err != nil {
		return err
	}
	if err := c.unreadBatch(); err != nil {
		return err
	}
	if language == LanguageJava && time.Since(c.x.Arrived) < activeTime {
		c.out.failPending()
		c.out.waitAnswered()
	}
	half, ok := c.in.stream.(interface{ CloseWrite() error })
	if !ok || c.closed.Load() || half.CloseWrite() != nil {
		return errShutdown
	}
	_ = c.nc.SetReadDeadline(time.Now().Add(lingerTime))
	for {
		if _, err := c.in.fill(); err != nil {
			return errShutdown
		}
		if err := c.batch(); err != nil {
			return err
		}
	}
}

// readUntilQuiet handles requests until all are answered and no more arrive. After limit, it is enough that none is in the socket, and if responses
// are held back, it returns in any case.
func (c *Conn) readUntilQuiet(limit time.Duration, holds bool) error {
	for began := time.Now(); ; {
		if err := c.unreadBatch(); err != nil {
			return err
		}
		answered, late := c.Unanswered() <= 0, time.Since(began) > limit
		wait := quietTime // a client may send the next request when it has the response
		if late && answered && !holds {
			wait = 0
		}
		n, err := c.fillWithin(wait)
		if err != nil || n == 0 && answered || late && holds {
			return err
		}
	}
}

// unreadBatch is batch, but does nothing if no bytes were read.
func (c *Conn) unreadBatch() error {
	if len(c.in.unread()) == 0 {
		return nil
	}
	return c.batch()
}

// fillWithin is fill, but returns no bytes and no error if nothing has arrived after d.
func (c *Conn) fillWithin(d time.Duration) (n int, err error) {
	_ = c.nc.SetReadDeadline(time.Now().Add(d))
	n, err = c.in.fill()
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return n, err
	}
	if c.in.raw == nil {
		return 0, nil
	}
	// On a busy machine, the process may have been paused until after the deadline. Then there can be requests in the socket.
	_ = c.nc.SetReadDeadline(time.Time{})
	n, _, err = c.in.tryFill()
	return n, err
}
