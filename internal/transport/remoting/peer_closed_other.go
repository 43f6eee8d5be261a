// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package remoting

// socketPeerClosed reports whether the peer has closed the connection, as far as the system supports this.
func (c *Conn) socketPeerClosed() bool { return c.Closed() }
