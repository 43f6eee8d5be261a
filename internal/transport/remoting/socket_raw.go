// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build linux || darwin

package remoting

import (
	"io"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// rawConn returns access to the descriptor of a plain socket, and nil for any other connection. It accepts only types of the
// standard library, because other types may do more in Read and Write.
func rawConn(nc net.Conn) syscall.RawConn {
	switch nc := nc.(type) {
	case *net.TCPConn:
		raw, _ := nc.SyscallConn()
		return raw
	case *net.UnixConn:
		raw, _ := nc.SyscallConn()
		return raw
	}
	return nil
}

// setNonblock makes a plain socket non-blocking. It is blocking if the dial function of an application has called os.File.Fd on the result of
// net.TCPConn.File, for example to set socket options.
func setNonblock(raw syscall.RawConn) {
	if raw != nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.SetNonblock(int(fd), true) })
	}
}

// usesReserve reports whether a new connection has one of the last file descriptors of the process. A new descriptor has the lowest
// number that is free.
func usesReserve(nc net.Conn) bool {
	raw := rawConn(nc)
	var limit unix.Rlimit
	if raw == nil || unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return false
	}
	reserve := false
	_ = raw.Control(func(fd uintptr) { reserve = uint64(fd) >= uint64(limit.Cur)/10*9 })
	return reserve
}

// readSocket reads once, with quickRead if quick is set. again is true if there is nothing to read now.
func readSocket(fd uintptr, b []byte, quick bool) (n int, again bool, err error) {
	read := syscall.Read
	if quick {
		read = quickRead
	}
	for {
		n, err = read(int(fd), b)
		switch {
		case err == syscall.EINTR:
			continue
		case err == syscall.EAGAIN:
			return 0, true, nil
		case err != nil:
			return 0, false, err
		case n == 0:
			return 0, false, io.EOF
		}
		return n, false, nil
	}
}

// writeSocket writes head, then body, with one call, and with quickWrite if quick is set and body is empty. again is true if the socket did
// not accept everything.
func writeSocket(fd uintptr, head, body []byte, quick bool) (n int, again bool, err error) {
	write := syscall.Write
	if quick {
		write = quickWrite
	}
	for {
		if len(body) == 0 {
			n, err = write(int(fd), head)
		} else {
			n, err = unix.Writev(int(fd), [][]byte{head, body})
		}
		switch {
		case err == syscall.EINTR:
			continue
		case err == syscall.EAGAIN:
			return 0, true, nil
		case err != nil:
			return 0, false, err
		}
		return n, n < len(head)+len(body), nil
	}
}

// peek waits for bytes and copies them to b. They stay in the socket.
func peek(raw syscall.RawConn, b []byte) (err error) {
	waitErr := raw.Read(func(fd uintptr) bool {
		var n int
		for err = syscall.EINTR; err == syscall.EINTR; {
			n, _, err = syscall.Recvfrom(int(fd), b, syscall.MSG_PEEK)
		}
		if n == 0 && err == nil {
			err = io.EOF
		}
		return err != syscall.EAGAIN
	})
	if waitErr != nil {
		return waitErr
	}
	return err
}
