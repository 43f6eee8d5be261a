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

// current returns c.timed if Done has created it, and c.parent otherwise. It also reports whether the handler has
// returned.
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

// Value returns the parent's value for key. If Done has created c.timed, the standard context that holds the timer,
// Value asks that context. This makes child contexts cheaper: package context finds c.timed through Value, and then
// needs no extra goroutine to pass a cancellation on to a child.
func (c *handlerContext) Value(key any) any {
	ctx, _ := c.current()
	return ctx.Value(key)
}
