// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
)

// Client has one connection per address. It connects on demand, and again after a connection is lost (RocketMQ:
// NettyRemotingClient).
type Client struct {
	handler  Handler
	dial     func(ctx context.Context, addr string) (net.Conn, error)
	cfg      *Config
	watchdog *watchdog

	mu      sync.Mutex
	links   map[string]*link
	closed  bool
	retired []*Conn         // may still have pending calls, oldest first
	ctx     context.Context // of the dials, ended by Close
	cancel  context.CancelFunc
	conns   sync.WaitGroup
}

// link is the connection to an address, or the attempt to connect.
type link struct {
	ready chan struct{} // closed when conn or err is set
	conn  *Conn
	err   error
}

// NewClient returns a client. Requests that servers send go to h, which may be nil. If dial is nil, the client uses TCP, with
// TLS if cfg.TLS is set.
func NewClient(h Handler, dial func(ctx context.Context, addr string) (net.Conn, error), cfg Config) *Client {
	full := cfg.withDefaults()
	if dial == nil {
		dial = full.dial
	}
	c := &Client{handler: h, dial: dial, cfg: full, watchdog: newWatchdog(full), links: make(map[string]*link)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

func (c *Config) dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	if c.TLS != nil {
		t := tls.Dialer{NetDialer: &d, Config: c.TLS}
		return t.DialContext(ctx, "tcp", addr)
	}
	return d.DialContext(ctx, "tcp", addr)
}

// Call sends a request to addr and waits for the response or the end of ctx. It returns the errors of Client.Conn and
// Conn.Call.
func (c *Client) Call(ctx context.Context, addr string, req *Command) (*Command, error) {
	conn, err := c.Conn(ctx, addr)
	if err != nil {
		return nil, err
	}
	return conn.Call(ctx, req)
}

// Oneway sends a request without a response to addr. ctx limits the time to connect.
func (c *Client) Oneway(ctx context.Context, addr string, req *Command) error {
	conn, err := c.Conn(ctx, addr)
	if err != nil {
		return err
	}
	return conn.Oneway(req)
}

// Conn returns the connection to addr. If there is none, it connects; concurrent callers share the attempt. The error wraps
// ErrClosed after Close, ctx.Err(), or the error of the attempt.
func (c *Client) Conn(ctx context.Context, addr string) (*Conn, error) {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil, fmt.Errorf("client: %w", ErrClosed)
	}
	l := c.links[addr]
	if l == nil || l.lost() {
		l = &link{ready: make(chan struct{})}
		c.links[addr] = l
		c.conns.Add(1)
		go c.connect(addr, l)
	}
	c.mu.Unlock()
	select {
	case <-l.ready:
		return l.conn, l.err
	case <-ctx.Done():
		return nil, &ConnectError{addr, ctx.Err()}
	}
}

// Current returns the open connection to addr, or nil if there is none.
func (c *Client) Current(addr string) *Conn {
	c.mu.Lock()
	l := c.links[addr]
	c.mu.Unlock()
	if l == nil {
		return nil
	}
	select {
	case <-l.ready:
		if !l.lost() {
			return l.conn
		}
	default:
	}
	return nil
}

// All returns the open connections by address.
func (c *Client) All() map[string]*Conn {
	c.mu.Lock()
	addrs := slices.Collect(maps.Keys(c.links))
	c.mu.Unlock()
	open := map[string]*Conn{}
	for _, addr := range addrs {
		if conn := c.Current(addr); conn != nil {
			open[addr] = conn
		}
	}
	return open
}

// maxRetired is the number of retired connections that a client keeps open. If there are more, the oldest is closed.
const maxRetired = 8

// Retire stops using the connection old to addr, so that the next call of Conn opens a new one. It is used when the peer
// announces that it will shut down, or seems to be gone. Pending calls on old can still be answered; then it is closed.
func (c *Client) Retire(addr string, old *Conn) {
	if c.unlink(addr, old) {
		old.Retire()
	}
}

// unlink removes old if it is the current connection to addr, and closes the oldest retired connection if there are too
// many.
func (c *Client) unlink(addr string, old *Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.links[addr]
	if l == nil {
		return false
	}
	select {
	case <-l.ready:
		if l.conn != old {
			return false
		}
	default: // a new attempt is running already
		return false
	}
	delete(c.links, addr)
	c.retired = append(slices.DeleteFunc(c.retired, (*Conn).Closed), old)
	if len(c.retired) > maxRetired {
		_ = c.retired[0].Close()
	}
	return true
}

// lost reports whether the attempt failed, the connection is closed, or the server has announced that it stops.
func (l *link) lost() bool {
	select {
	case <-l.ready:
		return l.conn == nil || l.conn.Closed() || l.conn.leaving.Load()
	default:
		return false
	}
}

// connect connects to addr for all callers that wait for l. Its time limit is DialTimeout and not the context of the first
// caller.
func (c *Client) connect(addr string, l *link) {
	ctx, cancel := context.WithTimeout(c.ctx, c.cfg.DialTimeout)
	defer cancel()
	nc, cfg, err := c.dialWithConfig(ctx, addr)
	if err != nil {
		l.err = &ConnectError{addr, err}
		c.forget(addr, l)
	} else {
		l.conn = startConn(nc, c.handler, cfg, c.watchdog, false, func() { c.forget(addr, l) })
		c.mu.Lock()
		closed := c.closed
		c.mu.Unlock()
		if closed {
			l.conn.shut(nil)
		}
	}
	close(l.ready)
}

// forget removes l after its connection has ended or the attempt failed.
func (c *Client) forget(addr string, l *link) {
	c.mu.Lock()
	if c.links[addr] == l {
		delete(c.links, addr)
	}
	c.mu.Unlock()
	c.conns.Done()
}

// Close closes all connections and waits for their goroutines. Pending calls fail with ErrClosed. Close must not be called by
// a handler or a callback.
func (c *Client) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	for _, conn := range c.watchdog.list(nil) {
		conn.shut(nil)
	}
	c.conns.Wait()
	return nil
}
