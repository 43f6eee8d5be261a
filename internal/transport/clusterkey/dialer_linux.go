// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"errors"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// lostAfter is the time after which a connection is closed if the other server does not confirm what was sent. TCP repeats it less and less
// often: without this limit, a connection needs up to two minutes until it works again after the network does.
const lostAfter = 10 * time.Second

var dialer = net.Dialer{Control: func(_, _ string, socket syscall.RawConn) (err error) {
	return errors.Join(socket.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(lostAfter.Milliseconds()))
	}), err)
}}
