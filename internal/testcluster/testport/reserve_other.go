// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package testport

import "net"

// reserve returns an address with which the first listener gets a free port.
func reserve() (addr string, release func(), err error) { return "127.0.0.1:0", func() {}, nil }

// isFree reports whether a server can listen on a port.
func isFree(port int) bool {
	l, err := net.Listen("tcp", Addr(port))
	return err == nil && l.Close() == nil
}
