// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

// SetRequestEditor sets a function that changes each request before it is sent on this connection. The function
// returns the command to send instead. It must not block, and must neither change nor keep its argument. It runs before
// Config.EditRequest, which applies to all connections.
func (c *Conn) SetRequestEditor(edit func(*Command) *Command) { c.requestEditor.Store(&edit) }
