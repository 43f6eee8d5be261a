// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// States of a TCP socket whose peer has closed the connection.
const (
	tcpClose     = 7
	tcpCloseWait = 8
)

// socketPeerClosed is PeerClosed for a socket of the system.
func (c *Conn) socketPeerClosed() bool {
	s, ok := c.nc.(syscall.Conn)
	if !ok || c.Closed() {
		return c.Closed()
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return false
	}
	closed := false
	err = raw.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		closed = err == nil && (info.State == tcpCloseWait || info.State == tcpClose)
	})
	return closed || err != nil
}
