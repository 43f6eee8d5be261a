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
	timed  context.Context // nil until Done is first called; then context.WithDeadline(c.parent, c.deadline)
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

// current returns the context to which Err and Value pass their calls, and reports whether the handler has returned.
//
// That context is c.parent until Done is called. Done needs a channel that closes at the deadline, so it creates
// c.timed with context.WithDeadline. From then on, current returns c.timed.
func (c *handlerContext) current() (ctx context.Context, ended bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timed != nil {
		return c.timed, c.ended
	}
	return c.parent, c.ended
}

// Deadline returns the time at which the handler's call began, plus the duration set by the option HandlerTimeout.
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

// Value returns the value that c.parent has for key.
func (c *handlerContext) Value(key any) any {
	// If Done has created c.timed, ask that context and not c.parent. This saves a goroutine when a handler calls
	// context.WithCancel(c) or a similar function. WithCancel calls Value to look for a context of the standard library
	// behind c. If it finds none, it has to start a goroutine that waits for c.Done.
	ctx, _ := c.current()
	return ctx.Value(key)
}
