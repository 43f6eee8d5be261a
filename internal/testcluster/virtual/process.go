// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"context"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/resolve"
)

// Process is the network as one process uses it. It implements environ.Network.
type Process struct {
	*Network
	host     string
	resolver *resolve.Cache

	killed, exhausted bool
}

// Process returns the sockets of a new process on the host with an IP address.
func (n *Network) Process(host string) *Process {
	p := &Process{Network: n, host: host}
	p.resolver = resolve.New(p.askDNS)
	return p
}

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

// Dead reports whether the process was killed.
func (s *Process) Dead() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.killed
}

// SetExhausted sets whether the process is out of file descriptors. Then it can neither open nor accept connections.
func (s *Process) SetExhausted(exhausted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.exhausted = exhausted
}

// Listen opens a port at any IP address. An empty or unspecified address stands for that of the process, and port 0 for a free one.
func (s *Process) Listen(_ context.Context, _, addr string) (net.Listener, error) {
	if host, port, err := net.SplitHostPort(addr); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		addr = net.JoinHostPort(s.host, port)
	}
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, opError("listen", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for choose := at.Port() == 0; choose; choose = s.listeners[at.String()] != nil {
		s.chosenPorts++
		// Above the ports of testport.Claim, which must stay free while their server restarts.
		at = netip.AddrPortFrom(at.Addr(), uint16(40000+s.chosenPorts*4%12000)) // a broker also opens the ports next to its own
	}
	switch {
	case s.exhausted:
		return nil, opError("listen", syscall.EMFILE)
	case s.killed || s.listeners[at.String()] != nil:
		return nil, opError("listen", syscall.EADDRINUSE)
	}
	l := &listener{owner: s, addr: net.TCPAddrFromAddrPort(at), wake: make(chan struct{}, 1)}
	s.listeners[at.String()] = l
	return l, nil
}

func opError(op string, err error) error { return &net.OpError{Op: op, Net: "tcp", Err: err} }

// Dial connects to HOST:PORT. It looks up a host name as servers do, see Network.SetName.
func (s *Process) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return s.resolver.Dial(ctx, ipDialer{s}, addr)
}

// DialContext is Dial.
func (s *Process) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	return s.Dial(ctx, addr)
}

// ipDialer connects a process to IP addresses.
type ipDialer struct{ *Process }

func (s ipDialer) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	for pause := Latency; sleep.For(ctx, pause); pause = time.Second {
		if c, err := s.connect(addr); c != nil || err != nil {
			return c, err
		}
	}
	return nil, opError("dial", ctx.Err())
}

// connect returns neither a connection nor an error if the handshake is dropped.
func (s *Process) connect(addr string) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.exhausted {
		return nil, opError("dial", syscall.EMFILE)
	}
	if to := hostOf(addr); !s.killed && (s.dropsLocked(s.host, to) || s.dropsLocked(to, s.host) || s.losesHandshakeLocked(s.host, to)) {
		return nil, nil
	}
	l := s.listeners[addr]
	if l == nil || s.killed {
		return nil, opError("dial", syscall.ECONNREFUSED)
	}
	s.dialed++
	near := newConn(s, &net.TCPAddr{IP: net.ParseIP(s.host).To4(), Port: 32768 + s.dialed%32768})
	near.dialed = true
	far := newConn(l.owner, l.addr)
	near.peer, far.peer, s.conns[near], s.conns[far] = far, near, true, true
	l.backlog = append(l.backlog, far)
	notify(l.wake)
	return near, nil
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}
