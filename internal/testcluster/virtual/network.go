// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	Latency = time.Millisecond
	// lostAfter is the time after which a connection breaks whose data cannot be delivered, as with TCP_USER_TIMEOUT.
	lostAfter = 10 * time.Second
)

// Network is TCP in memory. Writes never block.
type Network struct {
	mu        sync.Mutex // guards the network with its interfaces, listeners and connections
	listeners map[string]*listener
	conns     map[*conn]bool
	cuts      map[*Route]bool
	dialed    int
	SentBytes atomic.Int64
}

// Route reports whether a fault applies to the packets from one host to another.
type Route func(from, to string) bool

// NewNetwork returns a network without faults.
func NewNetwork() *Network {
	return &Network{listeners: map[string]*listener{}, conns: map[*conn]bool{}, cuts: map[*Route]bool{}}
}

// Cut drops packets until heal is called.
func (n *Network) Cut(drops Route) (heal func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[&drops] = true
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.cuts, &drops)
		for c := range n.conns {
			notify(c.wake)
		}
	}
}

func (n *Network) dropsLocked(from, to string) bool {
	for drops := range n.cuts {
		if from != to && (*drops)(from, to) {
			return true
		}
	}
	return false
}

// notify wakes the goroutine that waits for a channel of capacity 1.
func notify(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// waitLocked releases the lock until wake is notified, or until a time that is not zero.
func (n *Network) waitLocked(wake chan struct{}, until time.Time) {
	n.mu.Unlock()
	defer n.mu.Lock()
	if until.IsZero() {
		<-wake
		return
	}
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-wake:
	case <-timer.C:
	}
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

// Process is the network as one process uses it. It implements environ.Network.
type Process struct {
	*Network
	host   string
	killed bool
}

// Process returns the sockets of a new process on the host with an IP address.
func (n *Network) Process(host string) *Process { return &Process{Network: n, host: host} }

// Host returns the IP address of the process.
func (s *Process) Host() string { return s.host }

// Kill closes the sockets of the process, and refuses new ones.
func (s *Process) Kill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.killed = true
	for _, l := range s.listeners {
		if l.owner == s {
			l.closeLocked()
		}
	}
	for c := range s.conns {
		if c.owner == s {
			c.closeLocked()
		}
	}
}

func (s *Process) Dead() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.killed
}

func (s *Process) Listen(_ context.Context, _, addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || at.Port() == 0 || s.killed || s.listeners[addr] != nil {
		return nil, syscall.EADDRINUSE
	}
	s.listeners[addr] = &listener{owner: s, addr: net.TCPAddrFromAddrPort(at), wake: make(chan struct{}, 1)}
	return s.listeners[addr], nil
}

func (s *Process) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return s.DialContext(ctx, "tcp", addr)
}

func (s *Process) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	for pause := Latency; sleep.For(ctx, pause); pause = time.Second {
		if c, err := s.connect(addr); c != nil || err != nil {
			return c, err
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
}

// connect returns neither a connection nor an error if the handshake is dropped.
func (s *Process) connect(addr string) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if to := hostOf(addr); !s.killed && (s.dropsLocked(s.host, to) || s.dropsLocked(to, s.host)) {
		return nil, nil
	}
	l := s.listeners[addr]
	if l == nil || s.killed {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	s.dialed++
	near := &conn{owner: s, addr: &net.TCPAddr{IP: net.ParseIP(s.host).To4(), Port: 32768 + s.dialed%32768}, wake: make(chan struct{}, 1)}
	far := &conn{owner: l.owner, addr: l.addr, wake: make(chan struct{}, 1), peer: near}
	near.peer, s.conns[near], s.conns[far] = far, true, true
	l.backlog = append(l.backlog, far)
	notify(l.wake)
	return near, nil
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

type listener struct {
	owner    *Process
	addr     *net.TCPAddr
	wake     chan struct{}
	backlog  []*conn
	deadline time.Time
	closed   bool
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	defer notify(l.wake) // for another Accept
	for {
		switch {
		case l.closed:
			return nil, net.ErrClosed
		case passed(l.deadline):
			return nil, os.ErrDeadlineExceeded
		case len(l.backlog) > 0:
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
		l.owner.waitLocked(l.wake, l.deadline)
	}
}

func (l *listener) SetDeadline(t time.Time) error {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	l.deadline = t
	notify(l.wake)
	return nil
}

func (l *listener) Close() error {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	l.closeLocked()
	return nil
}

func (l *listener) closeLocked() {
	if !l.closed {
		l.closed = true
		delete(l.owner.listeners, l.addr.String())
		for _, c := range l.backlog {
			c.closeLocked()
		}
		notify(l.wake)
	}
}

// conn is one end of a connection.
type conn struct {
	owner            *Process
	addr             *net.TCPAddr
	peer             *conn
	wake             chan struct{}
	incoming         []packet
	deadline         time.Time
	closed, timedOut bool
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
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	if sent := c.peer.incoming; len(sent) > 0 && time.Since(sent[0].arrives) > lostAfter && c.owner.dropsLocked(c.owner.host, c.peer.owner.host) {
		c.timedOut, c.peer.incoming = true, nil
		c.sendLocked(nil)
		notify(c.wake)
	}
	switch {
	case c.closed:
		return 0, net.ErrClosed
	case c.timedOut:
		return 0, syscall.ETIMEDOUT
	case len(b) > 0:
		c.owner.SentBytes.Add(int64(len(b)))
		c.sendLocked(bytes.Clone(b))
	}
	return len(b), nil
}

func (c *conn) sendLocked(data []byte) {
	c.peer.incoming = append(c.peer.incoming, packet{time.Now().Add(Latency), data})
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
		c.sendLocked(nil)
		notify(c.wake)
	}
}

func (c *conn) LocalAddr() net.Addr              { return c.addr }
func (c *conn) RemoteAddr() net.Addr             { return c.peer.addr }
func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }

func (c *conn) SetReadDeadline(t time.Time) error {
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	c.deadline = t
	notify(c.wake)
	return nil
}
