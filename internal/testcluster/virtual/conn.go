// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// conn is one end of a connection.
type conn struct {
	owner            *Process
	addr             *net.TCPAddr
	peer             *conn
	wake             chan struct{}
	incoming         []packet
	deadline         time.Time
	closed, timedOut bool
	dialed           bool // this end has opened the connection
	discardsUnsent   bool // see SetLinger

	writing       vsync.Mutex // held during a Write; locked before the network
	wakeWriter    chan struct{}
	writeDeadline time.Time
	sentAt        time.Time // when the last written byte has passed a Link with limited bandwidth
}

func newConn(owner *Process, addr *net.TCPAddr) *conn {
	return &conn{owner: owner, addr: addr, wake: make(chan struct{}, 1), wakeWriter: make(chan struct{}, 1)}
}

type packet struct {
	arrives time.Time
	data    []byte // nil: the peer has closed the connection
}

func (c *conn) Read(b []byte) (int, error) {
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	for {
		until := c.deadline
		switch {
		case c.closed:
			return 0, net.ErrClosed
		case c.timedOut:
			return 0, syscall.ETIMEDOUT
		case passed(c.deadline):
			return 0, os.ErrDeadlineExceeded
		case len(c.incoming) == 0 || c.owner.dropsLocked(c.peer.owner.host, c.owner.host):
		case passed(c.incoming[0].arrives):
			return c.takeLocked(b)
		case until.IsZero() || c.incoming[0].arrives.Before(until):
			until = c.incoming[0].arrives
		}
		c.owner.waitLocked(c.wake, until)
	}
}

func (c *conn) takeLocked(b []byte) (int, error) {
	p := &c.incoming[0]
	if p.data == nil {
		return 0, io.EOF
	}
	n := copy(b, p.data)
	if p.data = p.data[n:]; len(p.data) == 0 {
		c.incoming = c.incoming[1:]
	}
	return n, nil
}

func (c *conn) Write(b []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	if sent := c.peer.incoming; len(sent) > 0 && time.Since(sent[0].arrives) > lostAfter && c.owner.dropsLocked(c.owner.host, c.peer.owner.host) {
		c.timedOut, c.peer.incoming = true, nil
		c.sendLocked(nil)
		notify(c.wake)
	}
	for written := 0; ; {
		rate := c.bandwidthLocked()
		switch room := c.sentAt.Add(-transferTime(sendBufferBytes, rate)); {
		case c.closed:
			return written, net.ErrClosed
		case c.timedOut:
			return written, syscall.ETIMEDOUT
		case written == len(b):
			return written, nil
		case rate == 0 || !room.After(time.Now()):
			part := b[written:]
			if rate > 0 {
				part = part[:min(len(part), packetBytes)]
				c.sentAt = later(c.sentAt, time.Now()).Add(transferTime(len(part), rate))
			}
			c.owner.SentBytes.Add(int64(len(part)))
			c.sendLocked(bytes.Clone(part))
			written += len(part)
		case passed(c.writeDeadline):
			return written, os.ErrDeadlineExceeded
		case !c.writeDeadline.IsZero() && c.writeDeadline.Before(room):
			c.owner.waitLocked(c.wakeWriter, c.writeDeadline)
		default:
			c.owner.waitLocked(c.wakeWriter, room)
		}
	}
}

func (c *conn) sendLocked(data []byte) {
	c.peer.incoming = append(c.peer.incoming, packet{later(c.sentAt, time.Now()).Add(c.delayLocked()), data})
	notify(c.peer.wake)
}

func (c *conn) Close() error {
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	c.closeLocked()
	return nil
}

func (c *conn) closeLocked() {
	if !c.closed {
		c.closed = true
		delete(c.owner.conns, c)
		notify(c.wakeWriter)
		if c.discardsUnsent && c.owner.dropsLocked(c.owner.host, c.peer.owner.host) {
			c.peer.incoming = nil
		}
		c.sendLocked(nil)
		notify(c.wake)
	}
}

// SetLinger with 0 seconds makes Close drop the data that a cut holds back, as with a TCP socket.
func (c *conn) SetLinger(seconds int) error {
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	c.discardsUnsent = seconds == 0
	return nil
}

// PeerClosed reports whether the end of the connection has arrived, also behind unread data, as TCP_INFO does on Linux.
func (c *conn) PeerClosed() bool {
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	if len(c.incoming) == 0 || c.owner.dropsLocked(c.peer.owner.host, c.owner.host) {
		return false
	}
	last := c.incoming[len(c.incoming)-1]
	return last.data == nil && passed(last.arrives)
}

func (c *conn) LocalAddr() net.Addr  { return c.addr }
func (c *conn) RemoteAddr() net.Addr { return c.peer.addr }

func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	c.writeDeadline = t
	notify(c.wakeWriter)
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	c.deadline = t
	notify(c.wake)
	return nil
}
