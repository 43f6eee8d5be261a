// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"errors"
	"fmt"
)

var (
	// ErrClosed is returned for calls on a closed connection or client, and for calls that waited for a response when the
	// connection was closed. It is wrapped with the peer's address.
	ErrClosed = errors.New("connection closed")
	// ErrInterrupted is the ErrClosed of a connection on which the peer had sent data. So the peer had accepted it.
	ErrInterrupted = fmt.Errorf("%w", ErrClosed)
	// ErrTimeout is the error of a call that got no response before its deadline. It is also a context.DeadlineExceeded. The
	// connection stays open; a late response is dropped.
	ErrTimeout error = timeoutError{}
	// ErrNotSent is wrapped by the error of a call that ended before the request was sent, because the connection was closed or
	// retired, the peer reads too slowly, or ctx ended. The request can be repeated on another connection.
	ErrNotSent = errors.New("request not sent")
	// ErrTooLarge is returned for a command that exceeds Config.MaxFrameBytes or a length field of the header.
	ErrTooLarge = errors.New("command does not fit into a frame")
	// ErrPeerSlow is returned when too many bytes already wait for the peer to read them.
	ErrPeerSlow = errors.New("peer reads too slowly")

	errIdle     = errors.New("idle timeout")
	errStalled  = errors.New("peer has stopped reading")
	errShutdown = errors.New("shutting down")

	// errServerStops means that the server has sent stopFrame.
	errServerStops = errors.New("the server stops")

	// errTLSHello means that the peer begins a TLS handshake, which blocks.
	errTLSHello = errors.New("TLS hello")
)

type timeoutError struct{}

func (timeoutError) Error() string { return "no response in time" }

func (timeoutError) Is(target error) bool { return target == context.DeadlineExceeded }

// FrameError is the reason why received bytes are not a frame. The connection is then closed, because the start of the next
// frame is unknown.
type FrameError struct{ Reason string }

func (e *FrameError) Error() string { return "bad frame: " + e.Reason }

func badFrame(reason string) error { return &FrameError{Reason: reason} }

// closedError returns the error for the calls on a closed connection.
func (c *Conn) closedError() error {
	if c.received.Load() > 0 {
		return fmt.Errorf("%s: %w", c.RemoteAddr(), ErrInterrupted)
	}
	return fmt.Errorf("%s: %w", c.RemoteAddr(), ErrClosed)
}
