// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build unix

package proxy

import (
	"cmp"
	"errors"
	"io"
	"net"
	"syscall"

	"google.golang.org/grpc/mem"

	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/transport/admission"
)

// idleConn is a plain connection that has no read buffer while it is idle. Package grpc does that by itself only for a *net.TCPConn.
type idleConn struct {
	*metered.Conn
	client *admission.Conn
	socket syscall.RawConn
}

func withoutIdleBuffer(c *metered.Conn, client *admission.Conn) net.Conn {
	if tcp, ok := client.NetConn().(*net.TCPConn); ok {
		if socket, err := tcp.SyscallConn(); err == nil {
			return idleConn{Conn: c, client: client, socket: socket}
		}
	}
	return c
}

// ReadOnReady waits for input, and reads it into a buffer of the pool. Package grpc calls it in place of Read.
func (c idleConn) ReadOnReady(size int, pool mem.BufferPool) (buffer *[]byte, n int, err error) {
	if len(c.client.Buffered()) > 0 { // these bytes were read together with the start of the connection
		buffer = pool.Get(size)
		n, err = c.Read(*buffer)
		return buffer, n, err
	}
	waitErr := c.socket.Read(func(fd uintptr) (done bool) {
		buffer = pool.Get(size)
		for err = syscall.EINTR; errors.Is(err, syscall.EINTR); {
			n, err = syscall.Read(int(fd), *buffer)
		}
		if n <= 0 {
			pool.Put(buffer)
		}
		return !errors.Is(err, syscall.EAGAIN)
	})
	if n <= 0 {
		return nil, 0, cmp.Or(waitErr, err, io.EOF)
	}
	c.CountRead(n)
	return buffer, n, nil
}
