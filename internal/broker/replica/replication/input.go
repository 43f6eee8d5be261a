// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bufio"
	"io"
)

// inputBytes is the size of a follower's read buffer. A small frame is received with one system call. Most of a larger
// one bypasses the buffer, and goes directly into the log's memory.
const inputBytes = 16 << 10

// input reads frames from the master, and finds out without blocking whether more of them are waiting.
type input struct {
	*bufio.Reader
	socket *socket
}

// socket is the connection below the buffer of an input.
type socket struct {
	io.Reader
	// backlog is true if the last read got all the bytes that it asked for. More bytes have then probably arrived.
	backlog bool
}

func (s *socket) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	s.backlog = n == len(b)
	return n, err
}

func newInput(conn io.Reader) *input {
	s := &socket{Reader: conn}
	return &input{Reader: bufio.NewReaderSize(s, inputBytes), socket: s}
}

// readPart is like Read, for the rest b of a frame. The last byte always passes through the buffer, so that the same
// system call fetches the start of the frames that wait.
func (in *input) readPart(b []byte) (int, error) {
	if len(b) >= inputBytes {
		b = b[:len(b)-1]
	}
	return in.Read(b)
}

// hasFrame reports whether the next frame is in the buffer, or has begun to arrive and did not fit into it.
func (in *input) hasFrame(f *format) bool {
	buffered := in.Buffered()
	if buffered > 0 && in.socket.backlog {
		return true
	}
	if buffered < f.header {
		return false
	}
	b, err := in.Peek(f.header)
	return err == nil && int64(buffered) >= int64(f.header)+f.bodySize(b)
}
