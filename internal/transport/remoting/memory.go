// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

// How an accepted connection counts its buffers and its socket in Config.Memory. large_frame.go reserves memory for requests.

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"

	"github.com/goddard-mq/goddard/internal/budget"
)

// uncountedBytes is the size below which waiting responses are not counted, so that small ones cost no lock and no system call.
const uncountedBytes = 32 << 10

// connMemory is the part of a connection in the memory budget. It is zero for a dialled connection, except for that of Client.Relay.
type connMemory struct {
	account *budget.Account
	socket  syscall.RawConn // also with TLS; nil: not a socket of the system

	// Used by the reader only.
	input    int // bytes in the account for the read buffer
	unpacked int // bytes in the account for the plain body of a compressed response
	window   budget.Window

	user        atomic.Value // string
	awaitsInput atomic.Bool  // the reader waits for the rest of a frame

	// Changed under outgoing.mu.
	output    int          // bytes in the account for responses
	writing   int          // size of the block that is being written
	encrypted int          // size of the memory in which outgoing.socket keeps unsent bytes
	measured  uint64       // outgoing.sent when unsent was measured
	unsent    atomic.Int64 // bytes in the socket

	moved, received, taken uint64 // at the last call of Conn.progress
}

func (c *Conn) openAccount(socket syscall.RawConn) {
	c.memory.socket = socket
	c.memory.window = c.cfg.Memory.Window(socket)
	c.memory.account = c.cfg.Memory.Open(budget.Peer{
		Kind: "classic", Progress: c.progress, Close: func(reason error) { c.shut(fmt.Errorf("%w: %w", ErrPeerSlow, reason)) },
	})
}

// closeAccount returns the memory of a connection whose socket is about to be closed. When the server stops, clients still get what is in the socket.
func (c *Conn) closeAccount(reason error) {
	m := &c.memory
	if !errors.Is(reason, errShutdown) && budget.Unsent(m.socket) >= uncountedBytes {
		budget.DiscardUnsent(m.socket)
	}
	if c.accepted { // a relay connection uses the account of its client
		m.account.Close()
	}
}

// Account returns the account of an accepted connection, otherwise nil. A handler reserves memory there before it reads messages, and releases
// it after ReplyTo.Send or ReplyTo.Queue: from then on, the connection counts the response until the peer has taken it.
func (c *Conn) Account() *budget.Account { return c.memory.account }

// SetUser counts the memory of the connection for a user.
func (c *Conn) SetUser(name string) {
	if m := &c.memory; m.user.Load() != name {
		m.user.Store(name)
		m.account.SetUser(name)
	}
}

// count changes one of the amounts in the account to n.
func (m *connMemory) count(amount *int, n int) {
	if n > *amount {
		m.account.Charge(n - *amount)
	} else if n < *amount {
		m.account.Release(*amount - n)
	}
	*amount = n
}

// countInput counts the buffer that the reader keeps while it waits for the peer.
func (m *connMemory) countInput(size int) {
	if size <= idleReadBytes {
		size = 0
	}
	m.count(&m.input, size)
	m.setAwaitsInput(size > 0)
}

func (m *connMemory) setAwaitsInput(awaits bool) {
	if m.awaitsInput.Load() != awaits { // Load is cheaper
		m.awaitsInput.Store(awaits)
	}
}

// countLocked counts the buffers of responses, and what the socket holds. It asks the kernel if measure is set or much was written.
func (o *outgoing) countLocked(measure bool) {
	m := &o.conn.memory
	if m.account == nil {
		return
	}
	if sent := o.sent.Load(); measure || sent-m.measured >= uncountedBytes {
		m.measured = sent
		m.unsent.Store(int64(budget.Unsent(m.socket)))
	}
	n := cap(o.enc.b) + m.writing + m.encrypted + int(m.unsent.Load())
	if n < uncountedBytes || o.closed {
		n = 0
	}
	m.count(&m.output, n)
}

// countEncrypted sets the size of the memory in which outgoing.socket keeps unsent bytes.
func (o *outgoing) countEncrypted(size int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.conn.memory.encrypted = size
	o.countLocked(false)
}

// recount finds out how much the peer has taken, if the socket held more than a number of bytes. The kernel does not report that by itself.
func (o *outgoing) recount(above int64) {
	if o.conn.memory.unsent.Load() > above {
		o.mu.Lock()
		o.countLocked(true)
		o.mu.Unlock()
	}
}

// progress implements budget.Peer.Progress. While responses wait, further requests are no progress.
func (c *Conn) progress() (moved uint64, awaited bool) {
	m, o := &c.memory, &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	o.countLocked(true)
	unsent := uint64(m.unsent.Load()) // with TLS, it can exceed the bytes that were written
	received, taken := c.received.Load(), max(m.measured-min(unsent, m.measured), m.taken)
	unread := m.output > 0 && (o.waits || unsent > 0)
	if m.moved += taken - m.taken; !unread {
		m.moved += received - m.received
	}
	m.received, m.taken = received, taken
	return m.moved, unread || m.awaitsInput.Load()
}

// ReserveCopy reserves memory for a Clone of x without waiting, and reports whether there was room. The caller must
// release the reservation.
func (x *Exchange) ReserveCopy() (memory budget.Reservation, ok bool) {
	const uncounted = 1 << 10 // the limit on the number of requests bounds the memory of smaller copies
	memory = x.Conn.Account().Reservation()
	size := x.Request.Size()
	switch {
	case size <= uncounted:
		ok = true
	case x.Large: // the copy replaces the read buffer
		memory.Set(size)
		ok = true
	default:
		ok = memory.GrowExact(size) || memory.GrowControl(size)
	}
	return memory, ok
}
