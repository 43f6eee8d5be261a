// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"sync"
	"time"
)

// handlerContext is the context of one call of a handler. It works like context.WithDeadline, but creates its timer
// only when Done is first called. Most handlers never call Done, so they avoid the cost of a timer.
type handlerContext struct {
	parent   context.Context
	deadline time.Time

	// mu guards the fields below.
	mu     sync.Mutex
	timed  context.Context // nil until the first call of Done
	cancel context.CancelFunc
	ended  bool
}

var _ context.Context = (*handlerContext)(nil)

// end cancels the context when the handler has returned.
func (c *handlerContext) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	if c.timed != nil {
		c.cancel()
	}
}

// current returns the standard context to which Err and Value pass their calls. Before the first call of Done, that is
// c.parent. Afterwards it is c.timed, a child of c.parent that ends at the deadline. The second result reports whether
// the handler has returned.
func (c *handlerContext) current() (ctx context.Context, ended bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timed != nil {
		return c.timed, c.ended
	}
	return c.parent, c.ended
}

// Deadline returns the time set by HandlerTimeout.
func (c *handlerContext) Deadline() (time.Time, bool) { return c.deadline, true }

// Done returns a channel that is closed when the context ends.
func (c *handlerContext) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timed == nil {
		c.timed, c.cancel = context.WithDeadline(c.parent, c.deadline)
		if c.ended {
			c.cancel()
		}
	}
	return c.timed.Done()
}

// Err returns why the context has ended, or nil.
func (c *handlerContext) Err() error {
	ctx, ended := c.current()
	switch err := ctx.Err(); {
	case err != nil:
		return err
	case ended:
		return context.Canceled
	case !time.Now().Before(c.deadline):
		return context.DeadlineExceeded
	}
	return nil
}

// Value returns the parent's value for key.
//
// After Done has created c.timed with context.WithDeadline, the lookup goes through c.timed. This makes it cheaper for
// a handler to derive a context, for example with context.WithCancel(c):
//  1. WithCancel calls c.Done, which creates c.timed.
//  2. WithCancel calls c.Value with a private key, to look for a context of the standard library. It gets c.timed.
//  3. WithCancel registers the new context with c.timed, which will cancel it directly.
//
// If step 2 did not find c.timed, WithCancel would start a goroutine to wait for c.Done.
func (c *handlerContext) Value(key any) any {
	ctx, _ := c.current()
	return ctx.Value(key)
}
