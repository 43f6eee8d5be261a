// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

// PeerClosed reports whether the peer has closed the connection. Requests that it sent before may still arrive from the socket, but nobody
// waits for their responses. Without support by the system, the result is Closed.
func (c *Conn) PeerClosed() bool {
	if simulated, ok := c.nc.(interface{ PeerClosed() bool }); ok {
		return c.Closed() || simulated.PeerClosed()
	}
	return c.socketPeerClosed()
}
