// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package intake

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/metered"
)

// ErrBusy is returned if other requests have used up Limits.TotalBytes.
var ErrBusy = errors.New("the requests in progress need too much memory")

// WindowBytes is the flow control window that the server must use for calls. A Reader widens it when it has reserved the memory.
const WindowBytes = 64 << 10

const (
	// freeBytes of each request do not count for TotalBytes and, except in a send, not for the budget. So large sends cannot keep consumers and
	// heartbeats out.
	freeBytes     = 8 << 10
	usualOverhead = 4 << 10              // of a decoded request; reserved together with its size
	maxWait       = 5 * budget.StallTime // for memory
)

// Kind decides which memory a request gets.
type Kind int

// Kinds of requests.
const (
	Send    Kind = iota // has messages
	Stream              // begins a call that may last long
	Control             // is answered soon, and may use the reserve of the budget
)

// Limits holds the limits that requests have in addition to the budget.
type Limits struct {
	RequestBytes int   // of one encoded request
	TotalBytes   int64 // memory of all requests
	WaitingBytes int64 // flow control windows of the requests that wait for memory
	used         atomic.Int64

	mu      sync.Mutex // guards the rest
	waiting int64      // requests
	byConn  map[*metered.Conn]int64
}

// Used returns the bytes that count for TotalBytes now.
func (l *Limits) Used() int64 { return l.used.Load() }

// beginWait reports whether another request of a connection may wait. A connection gets at most as many places as are left.
func (l *Limits) beginWait(conn *metered.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byConn[conn] >= l.WaitingBytes/WindowBytes-l.waiting {
		return false
	}
	if l.byConn == nil {
		l.byConn = map[*metered.Conn]int64{}
	}
	l.byConn[conn]++
	l.waiting++
	return true
}

func (l *Limits) endWait(conn *metered.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting--
	if l.byConn[conn]--; l.byConn[conn] == 0 {
		delete(l.byConn, conn)
	}
}

// Reserve adds memory to the current request, and may wait for it. The error is ErrBusy, or wraps budget.ErrNoMemory.
func (r *Reader) Reserve(ctx context.Context, size int) error {
	if err := r.hold(ctx, r.budgeted(r.held+size)-r.memory.Used()); err != nil {
		return err
	}
	more := int64(max(r.held+size, freeBytes) - max(r.held, freeBytes))
	if more > 0 && r.limits.used.Add(more) > r.limits.TotalBytes {
		r.limits.used.Add(-more)
		return ErrBusy
	}
	r.held += size
	return nil
}

// budgeted returns how many bytes of a request count for the budget.
func (r *Reader) budgeted(size int) int {
	if r.kind == Send {
		return size
	}
	return max(size-freeBytes, 0)
}

// hold reserves bytes of the budget.
func (r *Reader) hold(ctx context.Context, n int) error {
	if n <= 0 || r.kind == Control && r.memory.GrowControl(n) || r.memory.GrowExact(n) {
		return nil
	}
	wait := maxWait
	if deadline, ok := ctx.Deadline(); ok { // a refusal tells the client more than a timeout
		wait = min(wait, time.Until(deadline)/4*3)
	}
	if r.memory.Used() > 0 {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		return r.memory.GrowOrOverdraw(ctx, n)
	}
	// While the Reader waits for memory, the client keeps sending until the call's HTTP/2 flow control window is full.
	// Package grpc buffers these bytes outside the budget. To keep this uncounted memory low, the window is small
	// (WindowBytes), and only a limited number of calls may wait.
	if !r.limits.beginWait(r.conn) {
		return fmt.Errorf("too many requests wait: %w", budget.ErrNoMemory)
	}
	defer r.limits.endWait(r.conn)
	return r.memory.GrowBefore(ctx, n, time.Now().Add(wait))
}

func (r *Reader) free(size int) {
	if less := max(r.held, freeBytes) - max(r.held-size, freeBytes); less > 0 {
		r.limits.used.Add(-int64(less))
	}
	r.held -= size
	r.memory.Set(r.budgeted(r.held))
}

// Release returns the memory of the current request.
func (r *Reader) Release() {
	r.free(r.held)
	r.memory.Release()
}
