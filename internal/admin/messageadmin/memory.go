// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

// This file lets long jobs, such as exports and resends, wait for memory instead of failing.

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Memory accounts for the messages that a job inside a server has read.
type Memory interface {
	// Reserve releases the memory of the previous read, and blocks until there is memory for the next read.
	Reserve(ctx context.Context) error
	// Keep reduces the reserved memory to what the messages of one read need. With no messages, it releases all.
	Keep(msgs []*Stored)
}

// unlimited is the Memory of a job that runs outside a server.
type unlimited struct{}

func (unlimited) Reserve(context.Context) error { return nil }
func (unlimited) Keep([]*Stored)                {}

// lacksMemory reports whether a broker has refused a request because its memory is short.
func lacksMemory(err error) bool {
	return protocol.HasCode(err, protocol.SystemBusy) && errors.Is(err, protocol.ErrNoMemory)
}

// memoryPatience is how long askWithinMemory repeats a request. Some callers cannot be interrupted, so it has a limit.
const memoryPatience = 30 * time.Second

// askWithinMemory is like admin.Conn.Ask, but repeats a read while the broker has no memory for the response.
func askWithinMemory(ctx context.Context, a *admin.Conn, addr string, req *remoting.Command) (*remoting.Command, error) {
	for began := time.Now(); ; {
		resp, err := a.Ask(ctx, addr, req)
		if !lacksMemory(err) || time.Since(began) > memoryPatience || !sleep.For(ctx, flowControlDelay) {
			return resp, err
		}
	}
}
