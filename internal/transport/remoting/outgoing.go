// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/goddard-mq/goddard/internal/transport/nowait"
)

// outgoing is the sending side of a connection.
//
// Commands are encoded into one buffer. A flush writes all of it with one system call that does not block. If the socket
// does not accept everything, a writer goroutine continues until everything is written. That goroutine also writes to a
// connection that is not a socket, such as a pipe, and encrypts large buffers. Only one goroutine writes at a time; it
// also writes what others add to the buffer meanwhile.
type outgoing struct {
	conn   *Conn
	stream net.Conn
	raw    syscall.RawConn // is nil unless stream is a plain socket
	socket *nowait.Socket  // is below stream if that is TLS on a socket of the system

	mu      sync.Mutex
	changed sync.Cond // on mu: pending became smaller, a response was added, or closed
	waiting int       // goroutines that wait on changed
	enc     encoder   // enc.b is the buffer
	blk     *block    // memory of enc.b
	sending bool      // a goroutine uses cur
	waits   bool      // it is the writer goroutine, which may wait for the peer
	closed  bool
	held    bool // nothing is written until hold(false), unless the buffer is large
	cur     currentWrite

	sharing atomic.Bool // a goroutine in flushShared will write the buffer

	pending   atomic.Int64  // bytes that are not written yet; changed under mu
	sent      atomic.Uint64 // bytes written
	responses atomic.Int64
	writer    sync.WaitGroup
}

// currentWrite is the data being written. It belongs to the goroutine that set outgoing.sending.
type currentWrite struct {
	head, body []byte // what remains; body belongs to the caller of Conn.write
	blk        *block // memory of head
	encrypted  int    // bytes at the start of head that outgoing.socket has taken, but not sent completely
	once, all  func(fd uintptr) bool
	n          int
	err        error
}

const (
	// directBodyBytes is the size from which a body is written without being copied into the buffer. Measurements show that
	// for smaller ones it is better to write several responses at once.
	directBodyBytes = 64 << 10
	// flushBytes is the size of the buffer from which it is written without a flush.
	flushBytes = 256 << 10
	// headerBytes is an estimate of the size of a frame without its body.
	headerBytes = 384
)

func (o *outgoing) init(c *Conn, nc net.Conn, raw syscall.RawConn) {
	o.conn, o.stream, o.raw = c, nc, raw
	o.changed.L = &o.mu
	o.cur.once = func(fd uintptr) bool {
		o.cur.n, _, o.cur.err = writeSocket(fd, o.cur.head, o.cur.body, c.turn.paused.Load())
		return true
	}
	o.cur.all = func(fd uintptr) bool {
		for len(o.cur.head) > 0 {
			n, again, err := writeSocket(fd, o.cur.head, nil, false)
			o.wrote(n)
			o.wake()
			if o.cur.err = err; err != nil {
				return true
			}
			if again {
				o.shrinkCurrent()
				return false
			}
		}
		return true
	}
}

// write encodes a command into the buffer and, if flush is set, writes the buffer. The error wraps ErrClosed, ErrTooLarge or
// ErrPeerSlow. cmd is not used after write returns.
func (c *Conn) write(cmd *Command, m meta, flush bool) error {
	o := &c.out
	o.mu.Lock()
	direct := o.raw != nil && !o.sending && (len(cmd.Body) >= directBodyBytes || cmd.File != nil)
	if cmd.File != nil && !direct {
		o.mu.Unlock()
		return c.writeCopy(cmd, m, flush)
	}
	if err := o.appendLocked(cmd, m, direct); err != nil {
		o.mu.Unlock()
		switch err {
		case ErrClosed:
			return c.closedError()
		case ErrPeerSlow:
			if m.isResponse() {
				c.shut(err) // otherwise the peer would wait for this response
			}
			return fmt.Errorf("%s: %w", c.RemoteAddr(), err)
		}
		return err
	}
	if m.isResponse() {
		o.responses.Add(1)
	}
	switch {
	case cmd.File != nil:
		o.sendFile(cmd.File)
	case direct:
		o.send(cmd.Body)
	case !o.sending && (flush && !o.held || len(o.enc.b) >= flushBytes):
		o.send(nil)
	default:
		o.countLocked(false)
		o.wakeLocked()
		o.mu.Unlock()
	}
	return nil
}

// appendLocked encodes a command into the buffer, without its body if direct is set. After an error the buffer is unchanged.
func (o *outgoing) appendLocked(cmd *Command, m meta, direct bool) error {
	cfg := o.conn.cfg
	body := cmd.BodyLen()
	switch {
	case o.closed:
		return ErrClosed
	case body > cfg.MaxFrameBytes:
		return tooLarge(body, cfg)
	case o.pending.Load()+int64(body) > int64(cfg.hardLimit()):
		return ErrPeerSlow
	}
	space := headerBytes + len(cmd.Remark)
	if !direct {
		space += body
	}
	o.growLocked(space)
	before := len(o.enc.b)
	if err := o.enc.frame(cmd, m, !direct); err != nil {
		return err
	}
	size := len(o.enc.b) - before
	if direct {
		size += body
	}
	if size > cfg.MaxFrameBytes {
		o.enc.b = o.enc.b[:before]
		return tooLarge(size, cfg)
	}
	o.pending.Add(int64(size))
	return nil
}

func tooLarge(size int, cfg *Config) error {
	return fmt.Errorf("%w: %d bytes, limit %d", ErrTooLarge, size, cfg.MaxFrameBytes)
}

// flush writes the buffer unless another goroutine is writing.
func (o *outgoing) flush() {
	o.mu.Lock()
	if o.sending || o.closed || o.held || len(o.enc.b) == 0 {
		o.mu.Unlock()
		return
	}
	o.send(nil)
}

// hold determines whether commands stay in the buffer. With false, it writes those that do.
func (o *outgoing) hold(held bool) {
	o.mu.Lock()
	o.held = held
	o.mu.Unlock()
	o.flush()
}

// stopFrame is what failPending sends. Goddard's servers get it too, because they present themselves as Java peers.
const stopFrame = "\x00\x00\x00\x04\x00\x00\x00\x01"

// failPending makes a Java client close the connection and repeat all requests without a response at another broker, because the length of the
// header in this frame is invalid. When the server closes the connection, it waits for the timeouts of these requests instead: always
// before version 5.0, and in later ones if it has received GO_AWAY.
func (o *outgoing) failPending() {
	frame := []byte(stopFrame)
	o.mu.Lock()
	if !o.closed {
		o.growLocked(len(frame))
		o.enc.b = append(o.enc.b, frame...)
		o.pending.Add(int64(len(frame)))
	}
	o.mu.Unlock()
	o.flush()
}

// flushShared is flush, but lets goroutines that are ready to run add their commands first: one system call then writes the
// commands of all.
//
// If no other call is pending, there is nobody to wait for.
func (o *outgoing) flushShared() {
	if o.conn.calls.pending() < 2 {
		o.flush()
		return
	}
	if !o.sharing.CompareAndSwap(false, true) {
		return // another goroutine calls flush after this, which includes the caller's command
	}
	runtime.Gosched()
	o.sharing.Store(false)
	o.flush()
}

// send writes the buffer, then body, without blocking. The caller holds mu; send unlocks it.
func (o *outgoing) send(body []byte) {
	o.sending = true
	for {
		o.nextLocked(body)
		body = nil
		raw, socket := o.raw, o.socket
		if raw == nil && (socket == nil || len(o.cur.head) > nowait.MaxSend) {
			o.goWrite()
			return
		}
		o.mu.Unlock()
		var err error
		if raw != nil {
			err = o.sendPlain(raw)
		} else {
			err = o.sendEncrypted()
		}
		if err != nil {
			o.fail(err)
			return
		}
		left := len(o.cur.head) + len(o.cur.body)
		if len(o.cur.body) > 0 {
			o.copyRest()
		}
		o.mu.Lock()
		if left > 0 {
			o.goWrite()
			return
		}
		o.cur.blk.release()
		o.cur.blk = nil
		if len(o.enc.b) == 0 || o.closed {
			o.stop()
			return
		}
	}
}

// sendPlain writes what a plain socket accepts at once.
func (o *outgoing) sendPlain(raw syscall.RawConn) error {
	if err := raw.Write(o.cur.once); err != nil {
		return err
	}
	if n := o.cur.n; n > 0 {
		o.wrote(n)
	}
	return o.cur.err
}

// sendEncrypted encrypts the next part of the current write, and sends it without waiting. If the socket does not accept all
// of it, the part counts as unwritten until flushEncrypted returns, and its encrypted copy counts in the memory budget.
func (o *outgoing) sendEncrypted() error {
	n := min(len(o.cur.head), nowait.MaxSend)
	held, err := o.socket.Send(o.stream, o.cur.head[:n])
	switch {
	case err != nil:
		return err
	case held == 0:
		o.wrote(n)
	default:
		o.cur.encrypted = n
		o.countEncrypted(held)
	}
	return nil
}

// flushEncrypted waits until the socket has accepted the part that sendEncrypted has left.
func (o *outgoing) flushEncrypted() error {
	if err := o.socket.Flush(); err != nil {
		return err
	}
	o.wrote(o.cur.encrypted)
	o.cur.encrypted = 0
	o.countEncrypted(0)
	return nil
}

// nextLocked starts to write the buffer, followed by body.
func (o *outgoing) nextLocked(body []byte) {
	o.cur.head, o.cur.blk, o.cur.body = o.enc.b, o.blk, body
	o.conn.memory.writing = cap(o.enc.b)
	o.enc.b, o.blk = nil, nil
}

// shrinkCurrent is called before the writer waits for the peer. It frees a large block of which the socket has taken half,
// because a peer that stops reading would otherwise hold these bytes twice.
func (o *outgoing) shrinkCurrent() {
	t := &o.cur
	if t.blk == nil || len(t.blk.mem) <= largestPooled || len(t.head) > len(t.blk.mem)/2 {
		return
	}
	o.copyRest()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.conn.memory.writing = len(t.blk.mem)
	o.countLocked(false)
}

// copyRest copies the unwritten part of the current write, with the caller's body, into a new block.
func (o *outgoing) copyRest() {
	t := &o.cur
	blk := borrow(len(t.head) + len(t.body))
	n := copy(blk.mem, t.head)
	n += copy(blk.mem[n:], t.body)
	t.blk.release()
	t.blk, t.head, t.body = blk, blk.mem[:n], nil
}

// wrote removes n written bytes.
func (o *outgoing) wrote(n int) {
	t := &o.cur
	o.sent.Add(uint64(n))
	o.pending.Add(-int64(n))
	k := min(n, len(t.head))
	t.head = t.head[k:]
	t.body = t.body[n-k:]
}

// goWrite starts the writer goroutine, which may wait for the peer. The caller holds mu; goWrite unlocks it.
func (o *outgoing) goWrite() {
	if o.closed {
		o.stop()
		return
	}
	o.writer.Add(1)
	o.waits = true
	o.conn.memory.writing = max(len(o.cur.blk.mem), len(o.cur.head))
	o.countLocked(false)
	o.wakeLocked()
	o.mu.Unlock()
	go o.writeAll()
}

// writeAll writes until the buffer is empty.
func (o *outgoing) writeAll() {
	defer o.writer.Done()
	for {
		if err := o.writeCurrent(); err != nil {
			o.fail(err)
			return
		}
		o.mu.Lock()
		o.cur.blk.release()
		o.cur.blk = nil
		if len(o.enc.b) == 0 || o.closed {
			o.stop()
			return
		}
		o.nextLocked(nil)
		o.countLocked(false)
		o.wakeLocked()
		o.mu.Unlock()
	}
}

func (o *outgoing) writeCurrent() error {
	o.mu.Lock()
	stream, raw, socket := o.stream, o.raw, o.socket
	o.mu.Unlock()
	if raw != nil {
		if err := raw.Write(o.cur.all); err != nil {
			return err
		}
		return o.cur.err
	}
	for len(o.cur.head) > 0 {
		var err error
		switch {
		case socket == nil:
			var n int
			n, err = stream.Write(o.cur.head[:min(len(o.cur.head), minReadBytes)])
			o.wrote(n)
		case o.cur.encrypted > 0:
			o.shrinkCurrent()
			err = o.flushEncrypted()
		default:
			err = o.sendEncrypted()
		}
		o.wake()
		if err != nil {
			return err
		}
	}
	return nil
}

// fail closes the connection because writing returned err.
func (o *outgoing) fail(err error) {
	o.mu.Lock()
	o.stop()
	o.conn.shut(fmt.Errorf("write: %w", err))
}

// stop ends the caller's turn as the writer. The caller holds mu; stop unlocks it.
func (o *outgoing) stop() {
	o.sending, o.waits = false, false
	o.cur.blk.release()
	o.cur.head, o.cur.body, o.cur.blk = nil, nil, nil
	if o.closed {
		o.discardLocked()
	}
	o.conn.memory.writing = 0
	o.countLocked(false)
	o.wakeLocked()
	o.mu.Unlock()
}
