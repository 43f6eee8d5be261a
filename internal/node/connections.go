// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"container/list"
	"net"
	"net/http"
	"sync"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// maxHTTPConnections leaves open files and memory for the broker in the same process, if many clients connect to the HTTP port. They fit
// into the tenth of the file descriptors that clients of the other ports cannot use.
func maxHTTPConnections() int { return min(2000, vfs.OpenFileLimit()/32) }

// connections limits the connections of an HTTP server. At the limit, a new connection replaces the one that has been idle for the
// longest time. If none is idle, it replaces the one with the oldest request, which may be from a client that sends or reads slowly. So health
// checks still work.
type connections struct {
	limit int

	mu         sync.Mutex // guards the following fields
	open       map[net.Conn]*list.Element
	idle, busy *list.List // of connectionState, the oldest one first. The lists save a search in all connections for each new one
}

type connectionState struct {
	conn net.Conn
	list *list.List // that contains it
}

func newConnections(limit int) *connections {
	return &connections{limit: limit, open: map[net.Conn]*list.Element{}, idle: list.New(), busy: list.New()}
}

// changed is the ConnState function of the server.
func (c *connections) changed(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.open[conn]
	c.removeLocked(old)
	switch {
	case state == http.StateNew:
		if len(c.open) >= c.limit {
			c.closeOneLocked()
		}
		c.addLocked(conn, c.busy)
	case old == nil: // it was replaced
	case state == http.StateActive:
		c.addLocked(conn, c.busy)
	case state == http.StateIdle:
		c.addLocked(conn, c.idle)
	}
}

func (c *connections) addLocked(conn net.Conn, to *list.List) {
	c.open[conn] = to.PushBack(connectionState{conn, to})
}

func (c *connections) removeLocked(e *list.Element) {
	if e != nil {
		state := e.Value.(connectionState)
		state.list.Remove(e)
		delete(c.open, state.conn)
	}
}

func (c *connections) closeOneLocked() {
	chosen := cmp.Or(c.idle.Front(), c.busy.Front())
	c.removeLocked(chosen)
	_ = chosen.Value.(connectionState).conn.Close()
}
