// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testport

import (
	"fmt"
	"os"
	"syscall"
)

// reserve returns a free address of this machine. Until release is called, nobody else gets its port, also while no
// server listens there: the port belongs to a socket that is bound but does not listen, so that clients are refused. A
// listener may use the address, because both sockets have SO_REUSEADDR.
func reserve() (addr string, release func(), err error) { return bind(0) }

// isFree reports whether a server can listen on a port. The check must not listen: a child process that another test is starting has a copy
// of every socket until its exec, and the copy of a listener would keep the port in use.
func isFree(port int) bool {
	_, release, err := bind(port)
	if err == nil {
		release()
	}
	return err == nil
}

// bind binds a socket with SO_REUSEADDR to a loopback port.
func bind(port int) (addr string, release func(), err error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return "", nil, os.NewSyscallError("socket", err)
	}
	release = func() { _ = syscall.Close(fd) }
	if err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err == nil {
		err = syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port})
	}
	var bound syscall.Sockaddr
	if err == nil {
		bound, err = syscall.Getsockname(fd)
	}
	if err != nil {
		release()
		return "", nil, fmt.Errorf("reserve a port: %w", err)
	}
	return Addr(bound.(*syscall.SockaddrInet4).Port), release, nil
}
