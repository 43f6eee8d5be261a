// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package eventloop

import (
	"sync/atomic"
	"syscall"
)

// Handle is the registration of a connection with its loop.
type Handle struct {
	conn Conn
	sock syscall.RawConn
	loop *loop

	detached    atomic.Bool // set when slot is freed
	flushQueued atomic.Bool

	// Guarded by loop.mu.
	slot        int32
	interrupted bool // Interrupt was called before Watch
	peerClosed  bool // epoll reports this only once
	blocked     bool // its handler blocks a goroutine that no longer runs the loop
}

// Watch starts watching the socket: from now on the loop calls Conn.HandleInput.
func (h *Handle) Watch() error { return h.loop.watch(h) }

// Interrupt schedules a call of Conn.HandleInput although nothing may have arrived, for example
// because the connection was closed. It does nothing once the connection is detached.
func (h *Handle) Interrupt() {
	l := h.loop
	l.mu.Lock()
	defer l.mu.Unlock()
	if h.slot == noSlot {
		h.interrupted = true
		return
	}
	l.interruptLocked(h)
}

// FlushSoon schedules a call of Conn.Flush on the loop. If the connection is detached, it calls
// Conn.Flush itself.
func (h *Handle) FlushSoon() {
	if h.flushQueued.Load() {
		return
	}
	if h.detached.Load() || !h.loop.queueFlush(h) {
		h.conn.Flush()
	}
}
