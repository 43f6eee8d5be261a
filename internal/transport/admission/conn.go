// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admission

import (
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
)

// Conn is an accepted connection without its PROXY header. RemoteAddr returns the address of the client.
type Conn struct {
	net.Conn
	client atomic.Pointer[net.TCPAddr] // nil until the address is known, and if the socket has no TCP address

	// Only the goroutine that reads the connection uses these fields.
	trusted  []netip.Prefix
	examined bool   // the start of the connection was searched for a header
	err      error  // why that search has failed
	unread   []byte // bytes that were read from the socket, and that Read has not returned yet
}

// Accept wraps a new connection. It does not block: the first call of Begin or Read reads the PROXY header. trusted
// has the addresses of the load balancers that may send a header.
func Accept(socket net.Conn, trusted []netip.Prefix) *Conn {
	return &Conn{Conn: socket, trusted: trusted}
}

// Resume wraps a connection whose start another server has examined with Peer.SkipHeader. unread holds the bytes after
// the header that this server has already read.
func Resume(socket net.Conn, client netip.AddrPort, unread []byte) *Conn {
	c := &Conn{Conn: socket, examined: true, unread: unread}
	c.setClient(client)
	return c
}

func (c *Conn) setClient(addr netip.AddrPort) {
	if addr.IsValid() {
		c.client.Store(net.TCPAddrFromAddrPort(addr))
	}
}

// Begin reads the PROXY header if there is one, and blocks until the first byte of the client has arrived. The
// deadline of the connection limits the wait. If Begin fails, Read returns the same error.
func (c *Conn) Begin() error {
	if !c.examined {
		c.examined = true
		c.err = c.skipHeader()
	}
	return c.err
}

func (c *Conn) skipHeader() error {
	const readBytes = 4 << 10 // holds a whole TLS hello, which a wrapped connection may examine in its first read
	peer := Peer{Addr: AddrPortOf(c.Conn.RemoteAddr())}
	var received []byte
	for {
		received = slices.Grow(received, readBytes)
		n, readErr := c.Conn.Read(received[len(received):cap(received)])
		received = received[:len(received)+n]
		skipped, done, err := peer.SkipHeader(received, c.trusted)
		received = received[skipped:]
		switch {
		case err != nil:
			return err
		case done:
			c.unread = received
			c.setClient(peer.Addr)
			return nil
		case readErr != nil:
			return readErr
		}
	}
}

// Buffered returns the bytes that Read will return before it reads from the socket again. After Begin has succeeded,
// they include the first byte of the client.
func (c *Conn) Buffered() []byte { return c.unread }

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	if err := c.Begin(); err != nil {
		return 0, err
	}
	if len(c.unread) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	if len(c.unread) == 0 {
		c.unread = nil // frees the buffer
	}
	return n, nil
}

// RemoteAddr returns the address of the client. Until Begin has succeeded, it returns the remote address of the socket.
func (c *Conn) RemoteAddr() net.Addr {
	if client := c.client.Load(); client != nil {
		return client
	}
	return c.Conn.RemoteAddr()
}

// NetConn returns the socket.
func (c *Conn) NetConn() net.Conn { return c.Conn }
