// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// flusher flushes the write buffers of connections in the background. SendAsync only puts a request into such a buffer,
// and the flusher then writes it to the network.
//
// The flusher never waits for more requests. But requests collect in a buffer while the flusher's goroutine is starting
// or busy, and those requests are written together. A write does not block, so a slow broker does not delay the
// requests to other brokers.
type flusher struct {
	mu      sync.Mutex
	waiting []*remoting.Conn // oldest first
	running bool
}

// add schedules a flush of the write buffer of conn. It does not block.
func (f *flusher) add(conn *remoting.Conn) {
	f.mu.Lock()
	if !slices.Contains(f.waiting, conn) {
		f.waiting = append(f.waiting, conn)
	}
	start := !f.running
	f.running = true
	f.mu.Unlock()
	if start {
		go f.run()
	}
}

func (f *flusher) run() {
	f.mu.Lock()
	for len(f.waiting) > 0 {
		conn := f.waiting[0]
		f.waiting = slices.Delete(f.waiting, 0, 1)
		f.mu.Unlock()
		conn.Flush()
		f.mu.Lock()
	}
	f.running = false
	f.mu.Unlock()
}
