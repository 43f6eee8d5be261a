// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// minProgress is the number of bytes that must arrive within each timeout of Download.
const minProgress = 1 << 10

// Download is Call for a response that may be large, or may have to wait behind a large one. On a slow network, such a response would
// never arrive within a fixed timeout. So the timeout begins again as long as the connection is in the middle of receiving a frame. After the
// timeout, the error wraps ErrTimeout.
func (c *Client) Download(ctx context.Context, addr string, req *Command, timeout time.Duration) (*Command, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if c.waitForStall(ctx, addr, timeout) {
			cancel(ErrTimeout)
		}
	}()
	resp, err := c.Call(ctx, addr, req)
	if err != nil && errors.Is(context.Cause(ctx), ErrTimeout) {
		return nil, fmt.Errorf("%s: %w", addr, ErrTimeout)
	}
	return resp, err
}

// waitForStall returns true after a period in which no large frame from addr has made progress, or false when ctx ends.
func (c *Client) waitForStall(ctx context.Context, addr string, period time.Duration) bool {
	var before uint64
	if conn := c.Current(addr); conn != nil {
		before = conn.received.Load()
	}
	for {
		if !sleep.For(ctx, period) {
			return false
		}
		conn := c.Current(addr)
		if conn == nil || conn.in.held.Load() == 0 { // complete responses to other requests are no reason to wait
			return true
		}
		received := conn.received.Load()
		if received < before+minProgress {
			return true
		}
		before = received
	}
}
