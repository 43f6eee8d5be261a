// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package handler

import (
	"context"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxListed is the maximum number of queues of a topic that a request iterates over. Stores of Java brokers may have topics
// with more queues.
const maxListed = protocol.MaxQueues

// ErrClientGone is the response to a request whose client has closed the connection. It is never sent.
var ErrClientGone = &protocol.Error{Code: protocol.SystemError, Remark: "the client closed the connection"}

// QueueIDs returns the queue ids below n. The iteration ends early when ctx ends.
func QueueIDs(ctx context.Context, n int32) func(yield func(int32) bool) {
	return func(yield func(int32) bool) {
		for q := range min(n, maxListed) {
			if ctx.Err() != nil || !yield(q) {
				return
			}
		}
	}
}

// WhileConnected returns a context that is canceled when a client's connection closes.
func WhileConnected(c *remoting.Conn) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		select {
		case <-c.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
