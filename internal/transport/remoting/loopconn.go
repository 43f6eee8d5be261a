// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"fmt"
	"net"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting/eventloop"
)

// loopConn wraps the socket of a Conn that is read by an event loop.
//
// A Conn interrupts its reader by calling Close or SetReadDeadline on the socket, which ends a blocked Read. But an
// event loop waits for many sockets at once, not in Read, so it would not notice these calls. Therefore loopConn
// overrides both methods, and also wakes the event loop.
type loopConn struct {
	*net.TCPConn
	conn   *Conn
	handle *eventloop.Handle
}

var _ eventloop.Conn = (*loopConn)(nil)

// startOnLoop is like startConn, but lets an event loop read the accepted connection instead of a new goroutine.
func startOnLoop(tcp *net.TCPConn, loops *eventloop.Group, h Handler, cfg *Config, w *watchdog, ended func()) {
	l := &loopConn{TCPConn: tcp}
	raw := rawConn(tcp)
	l.handle = loops.NewHandle(l, raw)
	l.conn = newConn(l, raw, h, cfg, w, true, ended)
	l.conn.flushSoon = l.handle.FlushSoon
	l.conn.open()
	if err := l.handle.Watch(); err != nil {
		go l.Detached(fmt.Errorf("watch the socket: %w", err))
	}
}

// Close closes the socket, and wakes the event loop so that it notices the close.
func (l *loopConn) Close() error {
	defer l.handle.Interrupt()
	return l.TCPConn.Close()
}

// SetReadDeadline sets the deadline, and wakes the event loop so that it notices the change.
func (l *loopConn) SetReadDeadline(t time.Time) error {
	defer l.handle.Interrupt()
	return l.TCPConn.SetReadDeadline(t)
}

// detachBytes decides when a connection is too busy for an event loop. If one call of HandleInput reads or writes at
// least this many bytes, the connection moves to a goroutine of its own.
//
// An event loop saves work by combining the small inputs of many connections. A connection with large inputs gains
// nothing from that. It is faster on its own goroutine, which can run in parallel on another core.
const detachBytes = 64 << 10

// HandleInput reads what has arrived and handles the complete requests. It never blocks, because it runs on an event
// loop, whose other connections would have to wait.
//
// Some work has to block, such as a TLS handshake, and so cannot run on an event loop. For such work, HandleInput sets
// Detach in its result. The event loop then moves the connection to a goroutine of its own.
func (l *loopConn) HandleInput(peerClosed bool) (r eventloop.Result) {
	c := l.conn
	switch {
	case c.closed.Load():
		r.Err = net.ErrClosed
		return r
	case c.draining.Load():
		r.Detach = true
		return r
	}
	var full bool
	r.Bytes, full, r.Err = c.in.tryFill()
	// When the server stops, stopReading makes reads fail on purpose, so the error does not mean that the connection is
	// broken. The connection must now be closed gracefully. That blocks, so move it from the event loop to its own
	// goroutine.
	if r.Err != nil && c.draining.Load() {
		r.Err = nil
		r.Detach = true
	}
	if r.Err != nil || r.Bytes == 0 {
		return r
	}
	c.received.Add(uint64(r.Bytes))
	c.memory.window.NoteRead(r.Bytes)
	r.More = full || peerClosed
	before := c.out.total()
	var slow bool
	r.Handled, slow, r.Err = c.handleFrames()
	if r.Err == errTLSHello || r.Err == errHTTP2 || r.Err == errLargeFrame {
		r.Err = nil
		r.Detach = true
	}
	if slow || r.Bytes >= detachBytes || c.out.total()-before >= detachBytes {
		r.Detach = true
	}
	c.in.shrink()
	return r
}

// Flush writes the queued responses. It implements eventloop.Conn.
func (l *loopConn) Flush() { l.conn.out.flush() }

// Detached is called when the connection has left its event loop. It reads the connection on the calling goroutine
// until the connection ends. If err is not nil, the connection has already failed, and Detached closes it with err as
// the reason.
func (l *loopConn) Detached(err error) {
	c := l.conn
	c.endBatch()
	if c.out.overLimit() {
		c.out.waitBelowLimit()
	}
	if err == nil && len(c.in.unread()) > 0 {
		err = c.batch()
	}
	if err == nil {
		err = c.read()
	}
	c.end(err)
}
