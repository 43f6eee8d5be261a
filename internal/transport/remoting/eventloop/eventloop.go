// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package eventloop reads many connections with a few goroutines.
//
// A loop waits until connections have received something (epoll). It calls them one after the other to read and handle
// it, then commits the work of all of them together and writes their responses. Compared with a goroutine per connection
// this saves, for each request, the wakeup of a goroutine, a second read call and a commit.
//
// A handler that blocks delays only its own connection: another goroutine takes over the loop after a few milliseconds.
// A connection that has to wait for its peer, or that carries a lot of data, is detached from its loop and continues with a
// goroutine of its own.
//
// Event loops exist on Linux only.
package eventloop

// Conn is a connection that a loop reads. The loop calls its methods from one goroutine at a time, except Flush.
type Conn interface {
	// HandleInput reads once, without blocking, and handles the requests that are complete. If peerClosed is true, the peer
	// has closed its side and no further events will come: the connection has to return Result.More until it has read
	// everything.
	HandleInput(peerClosed bool) Result
	// Flush writes the responses without blocking.
	Flush()
	// Detached continues the connection after its loop has dropped it: Result.Detach was set, or err is the reason why the
	// connection ends. It runs on a new goroutine. Requests handled before may still have to be committed.
	Detached(err error)
}

// Result is the result of Conn.HandleInput.
type Result struct {
	Handled bool  // requests were handled: their work has to be committed and their responses flushed
	Bytes   int   // bytes read
	More    bool  // there may be more to read
	Detach  bool  // the connection needs a goroutine of its own
	Err     error // the connection ends
}
