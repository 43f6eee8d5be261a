// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux && !darwin

package remoting

import (
	"errors"
	"net"
	"syscall"
)

// rawConn returns nil: on this system connections are used only through net.Conn.
func rawConn(net.Conn) syscall.RawConn { return nil }

func setNonblock(syscall.RawConn) {}

func usesReserve(net.Conn) bool { return false }

func readSocket(uintptr, []byte, bool) (int, bool, error) { return 0, false, errors.ErrUnsupported }

func writeSocket(uintptr, []byte, []byte, bool) (int, bool, error) {
	return 0, false, errors.ErrUnsupported
}

func peek(syscall.RawConn, []byte) error { return errors.ErrUnsupported }
