// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"net"
)

// relayOutgoingLimit is the OutgoingLimit of a relay connection. Above the limit it would stop reading responses.
const relayOutgoingLimit = 32 << 20

// Relay returns a connection on nc that carries the requests of an accepted connection to another server. It has the language and the version
// of that client, counts its buffers in the client's account, and reads responses no faster than the client does. It flushes the client after
// each batch of responses. Requests of the server go to h, and closed is called at the end. After Close, Relay closes nc and returns ErrClosed.
func (c *Client) Relay(nc net.Conn, client *Conn, h Handler, closed func()) (*Conn, error) {
	cfg := *c.cfg
	cfg.Language, cfg.Version = client.Peer()
	cfg.OutgoingLimit, cfg.callGap = relayOutgoingLimit, -1 // callers never read: they are the readers of other connections
	raw := rawConn(nc)
	setNonblock(raw)
	relay := newConn(nc, raw, h, &cfg, c.watchdog, false, c.conns.Done)
	relay.memory.account, relay.memory.socket = client.Account(), raw
	cfg.AfterBatch = func() { relay.keepPaceWith(client) }
	cfg.ConnClosed = func(*Conn, error) {
		relay.returnMemory()
		closed()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		_ = nc.Close()
		return nil, ErrClosed
	}
	c.conns.Add(1)
	relay.open()
	go func() { relay.end(relay.read()) }()
	return relay, nil
}

// keepPaceWith writes the responses that the reader of a relay connection has queued for its client. If the client has not taken earlier ones, it
// waits until there is room for the next read, or until either connection is closed.
func (c *Conn) keepPaceWith(client *Conn) {
	client.Flush()
	if client.out.pending.Load()+client.memory.unsent.Load() < uncountedBytes || c.in.large > 0 {
		return
	}
	if client.out.overLimit() {
		_ = client.out.waitBelowLimitContext(connContext{c}) // the next read finds out that c is closed
	}
	c.memory.countInput(0) // a caller that waits for memory should hold none
	if a := client.Account(); a.Reserve(connContext{c}, minReadBytes) == nil {
		a.Release(minReadBytes)
	}
}

// returnMemory removes a relay connection that has ended from the account of its client.
func (c *Conn) returnMemory() {
	m := &c.memory
	m.countInput(0)
	m.count(&m.unpacked, 0)
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	m.count(&m.output, 0)
}

// TakesCalls reports whether the connection is open, and its server has not announced that it stops.
func (c *Conn) TakesCalls() bool { return !c.closed.Load() && !c.leaving.Load() }

// Dismiss ends an accepted connection as Server.Shutdown does, after the responses to its requests. It does not wait.
func (c *Conn) Dismiss() { c.announceStop() }
