// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import "net"

// DiscardUnsentOnClose makes the operating system drop the data that the peer has not received when the connection is
// closed (SO_LINGER with the time 0). It has no effect on a connection without that option.
//
// By default, the system keeps sending after the close. A request that a broken network has held back would then be
// executed when the network works again, long after the caller has given up and has repeated the request elsewhere.
func (c *Conn) DiscardUnsentOnClose() {
	nc := c.nc
	for {
		switch socket := nc.(type) {
		case interface{ SetLinger(seconds int) error }:
			_ = socket.SetLinger(0) // fails only if the connection is closed already
			return
		case interface{ NetConn() net.Conn }: // TLS, for example
			nc = socket.NetConn()
		default:
			return
		}
	}
}
