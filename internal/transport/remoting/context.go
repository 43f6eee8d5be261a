// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"time"
)

// Context returns a context that ends when the connection of the request is closed, because then no client waits for the
// response. Handlers that run for a long time should use it. It does not allocate.
func (x *Exchange) Context() context.Context { return connContext{x.Conn} }

// connContext is a context that ends when the connection is closed.
type connContext struct{ conn *Conn }

func (connContext) Deadline() (deadline time.Time, ok bool) { return time.Time{}, false }
func (c connContext) Done() <-chan struct{}                 { return c.conn.quit }
func (connContext) Value(any) any                           { return nil }

func (c connContext) Err() error {
	select {
	case <-c.conn.quit:
		return context.Canceled
	default:
		return nil
	}
}
