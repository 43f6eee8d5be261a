// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package resolve

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// Dialer opens connections. *net.Dialer is one.
type Dialer interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Dial opens a TCP connection to HOST:PORT. It tries the addresses of a name in turn, beginning with the one that worked last. The error
// is that of the look-up, or of the first address.
func (c *Cache) Dial(ctx context.Context, d Dialer, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if _, notIP := netip.ParseAddr(host); err != nil || notIP == nil || host == "" {
		return d.DialContext(ctx, "tcp", addr)
	}
	ips, confirmed, err := c.addresses(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	var first error
	for i, ip := range ips {
		conn, err := dialShare(ctx, d, net.JoinHostPort(ip.String(), port), len(ips)-i)
		if err == nil {
			c.connected(host, connection{conn, ip}, confirmed)
			return conn, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// dialShare connects to the first of a number of addresses, within its share of the remaining time.
func dialShare(ctx context.Context, d Dialer, addr string, addresses int) (net.Conn, error) {
	if end, limited := ctx.Deadline(); limited && addresses > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)/time.Duration(addresses))
		defer cancel()
	}
	return d.DialContext(ctx, "tcp", addr)
}

// connection is a connection to one address of a name.
type connection struct {
	net.Conn
	ip netip.Addr
}

// closed reports whether the owner has closed the connection. It is not wrapped to find this out, because owners use its socket.
func (c connection) closed() bool {
	socket, ok := c.Conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// connected moves the address of a new connection to the front, and watches the connection if it is unconfirmed.
func (c *Cache) connected(host string, conn connection, confirmed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nameLocked(host)
	if i := slices.Index(n.addrs, conn.ip); i > 0 {
		n.addrs = slices.Concat(n.addrs[i:i+1], n.addrs[:i], n.addrs[i+1:])
	}
	if confirmed {
		return
	}
	n.unconfirmed = append(n.unconfirmed, conn)
	if n.running == nil && len(n.unconfirmed) == 1 { // otherwise confirmLocked is called later
		c.confirmLocked(host, n)
	}
}

// confirmLocked closes the unconfirmed connections whose address the name no longer has. If the last look-up has failed, it plans another
// one, because nobody else needs the name while the connections are open.
func (c *Cache) confirmLocked(host string, n *name) {
	if n.err == nil {
		for _, conn := range n.unconfirmed {
			if !slices.Contains(n.addrs, conn.ip) {
				go func() { _ = conn.Close() }() // Close waits for running reads, so not under the lock
			}
		}
		n.unconfirmed = nil
	}
	if n.unconfirmed = slices.DeleteFunc(n.unconfirmed, connection.closed); len(n.unconfirmed) == 0 {
		return
	}
	began := n.began
	time.AfterFunc(n.pause, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if n.began.Equal(began) {
			c.beginLocked(host, n)
		}
	})
}
