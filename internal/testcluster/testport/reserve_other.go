// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package testport

import (
	"syscall"
	"testing"
)

// reserve returns a claimed port, because only Linux lets a listener share a port with a socket that keeps it.
func reserve(t testing.TB) string {
	t.Helper()
	return Addr(Claim(t))
}

// isFree reports whether a server can listen on a port. No process may start meanwhile: it would have a copy of the socket until its
// exec, which would keep the port in use. Package net cannot be used, because it takes the same lock.
func isFree(port int) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer func() { _ = syscall.Close(fd) }()
	return syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}) == nil
}
