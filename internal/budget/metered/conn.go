// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metered

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
)

const (
	sampleBytes  = 32 << 10               // that are written before the socket is asked how many bytes it keeps
	samplePeriod = 200 * time.Millisecond // until a socket that keeps bytes is asked again
	writeBytes   = 64 << 10               // of one write to the socket, so that progress shows during a large one
	lingerTime   = 30 * time.Second       // for which the peer of a closed connection may still read the rest
)

// Endpoint holds what the connections of one protocol share.
type Endpoint struct {
	memory    *budget.Budget
	kind      string
	log       *slog.Logger
	evicted   faultlog.Fault
	overdraft budget.Overdraft // shared by all connections of the endpoint
}

// NewEndpoint returns an endpoint. memory may be nil. For kind, see budget.Peer.
func NewEndpoint(memory *budget.Budget, kind string, log *slog.Logger) *Endpoint {
	return &Endpoint{memory: memory, kind: kind, log: log, overdraft: budget.NewOverdraft()}
}

// Conn is an accepted connection with an account.
type Conn struct {
	net.Conn
	account   *budget.Account
	socket    syscall.RawConn // nil: the connection has none
	read      atomic.Uint64   // bytes
	awaited   atomic.Int32    // see Await
	closed    atomic.Bool
	resets    atomic.Bool  // see SetResetOnClose
	allowance atomic.Int64 // bytes, for the next Fetch

	mu         sync.Mutex // guards the rest
	user       string
	written    uint64
	sampled    uint64 // written at the last sample
	unsent     int    // charged for the socket
	sampling   bool   // a timer will take a sample
	writing    bool
	afterWrite []func()
	lingerEnd  time.Time // zero: the connection is open
}

// Accept opens the account of a connection. Closing the result closes both.
func (e *Endpoint) Accept(conn net.Conn) *Conn {
	c := &Conn{Conn: conn}
	if tcp := tcpOf(conn); tcp != nil {
		c.socket, _ = tcp.SyscallConn() // fails only for an invalid connection
	}
	c.allowance.Store(firstAllowance)
	c.account = e.memory.Open(budget.Peer{
		Kind:     e.kind,
		Addr:     conn.RemoteAddr().String(),
		Progress: c.progress,
		Close: func(reason error) {
			e.evicted.Failed(e.log, slog.LevelWarn, "connection closed to free memory",
				"protocol", e.kind, "addr", conn.RemoteAddr().String(), "err", reason)
			c.Abort()
		},
		Overdraft: e.overdraft,
	})
	return c
}

// Reservation returns an empty reservation in the account of the connection. The caller must release it.
func (c *Conn) Reservation() budget.Reservation { return c.account.Reservation() }

// underlying returns the first connection of a type among conn and those that it wraps, or the zero value.
func underlying[T any](conn net.Conn) T {
	for {
		found, ok := conn.(T)
		wrapper, wraps := conn.(interface{ NetConn() net.Conn })
		if ok || !wraps {
			return found
		}
		conn = wrapper.NetConn()
	}
}

// tcpConn is a *net.TCPConn, or a type that embeds one.
type tcpConn interface {
	syscall.Conn
	CloseWrite() error
}

func tcpOf(conn net.Conn) tcpConn { return underlying[tcpConn](conn) }

// SetUser sets an authenticated user as the owner of the connection's memory.
func (c *Conn) SetUser(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.user != name {
		c.user = name
		c.account.SetUser(name)
	}
}

// Await records that the server waits for the peer to send or to read, until the matching call of EndAwait. While memory is short,
// an awaited peer without progress is closed.
func (c *Conn) Await() { c.awaited.Add(1) }

// EndAwait undoes one call of Await.
func (c *Conn) EndAwait() { c.awaited.Add(-1) }

// progress is budget.Peer.Progress.
func (c *Conn) progress() (moved uint64, awaited bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unsent > 0 {
		c.sampleLocked()
	}
	return c.read.Load() + c.written - uint64(c.unsent), c.writing || c.unsent > 0 || c.awaited.Load() > 0
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.CountRead(n)
	return n, err
}

// CountRead counts bytes that were read from the socket without Read.
func (c *Conn) CountRead(n int) { c.read.Add(uint64(n)) }

// Write implements net.Conn. It must not be called concurrently.
func (c *Conn) Write(b []byte) (written int, err error) {
	for n := 0; written < len(b) && err == nil; written += n {
		c.mu.Lock()
		c.writing = true
		c.mu.Unlock()
		n, err = c.Conn.Write(b[written:min(written+writeBytes, len(b))])
		for _, f := range c.endWrite(n) {
			f()
		}
	}
	return written, err
}

// endWrite counts written bytes, and returns the functions of AfterWrite.
func (c *Conn) endWrite(n int) (waiting []func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.written += uint64(n); c.written-c.sampled >= sampleBytes {
		c.sampleLocked()
	}
	waiting, c.afterWrite, c.writing = c.afterWrite, nil, false
	return waiting
}

// AfterWrite calls f when the write in progress has ended, or at once if there is none.
func (c *Conn) AfterWrite(f func()) {
	c.mu.Lock()
	writing := c.writing
	if writing {
		c.afterWrite = append(c.afterWrite, f)
	}
	c.mu.Unlock()
	if !writing {
		f()
	}
}

// sampleLocked charges the account with what the socket keeps.
func (c *Conn) sampleLocked() {
	if c.socket == nil || c.account == nil {
		return
	}
	unsent := budget.Unsent(c.socket)
	c.account.Charge(max(unsent-c.unsent, 0))
	c.account.Release(max(c.unsent-unsent, 0))
	if c.unsent, c.sampled = unsent, c.written; unsent > 0 && !c.sampling {
		c.sampling = true
		time.AfterFunc(samplePeriod, c.sampleAgain)
	}
}

func (c *Conn) sampleAgain() {
	c.mu.Lock()
	c.sampling = false
	c.sampleLocked()
	over := !c.lingerEnd.IsZero() && (c.unsent == 0 || time.Now().After(c.lingerEnd))
	c.mu.Unlock()
	if over {
		c.Abort()
	}
}

// CloseWrite ends the direction to the peer. Package http does so before it closes a connection with an unread request.
func (c *Conn) CloseWrite() error {
	if tcp := tcpOf(c.Conn); tcp != nil {
		return tcp.CloseWrite()
	}
	return nil
}

// SetResetOnClose sets whether the peer gets an error instead of the end of the data when the connection is closed.
// That includes the end of the process. It has no effect on a connection without a socket.
func (c *Conn) SetResetOnClose(reset bool) {
	socket := underlying[interface{ SetLinger(seconds int) error }](c.Conn)
	if socket == nil {
		return
	}
	c.resets.Store(reset)
	seconds := -1 // the default: the kernel sends the rest after the close
	if reset {
		seconds = 0
	}
	_ = socket.SetLinger(seconds) // fails only for a closed connection
}

// Close implements net.Conn. The kernel would keep the unsent bytes of a closed socket, where nobody could count or free them. So a socket
// with many is only shut down, and closed when the peer has taken them.
func (c *Conn) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	c.account.BeginClose()
	if !c.resets.Load() && c.linger() {
		return c.SetDeadline(time.Unix(1, 0)) // ends reads and writes
	}
	c.account.Close()
	return c.Conn.Close()
}

// linger reports whether sampleAgain will close the socket.
func (c *Conn) linger() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unsent > 0 {
		c.sampleLocked()
	}
	if c.unsent <= sampleBytes || c.CloseWrite() != nil {
		return false
	}
	c.lingerEnd = time.Now().Add(lingerTime)
	return true
}

// Abort closes the connection at once, and discards what the peer has not taken.
func (c *Conn) Abort() {
	c.closed.Store(true)
	c.account.BeginClose()
	if c.socket != nil && budget.Unsent(c.socket) > 0 {
		budget.DiscardUnsent(c.socket)
	}
	_ = c.Conn.Close()
	c.account.Close()
}

// Closed reports whether Close or Abort was called.
func (c *Conn) Closed() bool { return c.closed.Load() }
