// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"net"
	"sync"
	"time"
)

// openConns holds the open connections of gRPC clients. Package grpc has no way to close single connections.
type openConns struct {
	mu     sync.Mutex
	opened map[*listedConn]time.Time
}

func newOpenConns() *openConns { return &openConns{opened: map[*listedConn]time.Time{}} }

// add returns a wrapper of conn that stays in the set until it is closed.
func (o *openConns) add(conn net.Conn) net.Conn {
	listed := &listedConn{Conn: conn, set: o}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.opened[listed] = time.Now()
	return listed
}

// closeOpenedBefore closes the connections that were added before t.
func (o *openConns) closeOpenedBefore(t time.Time) {
	var old []*listedConn
	o.mu.Lock()
	for conn, opened := range o.opened {
		if opened.Before(t) {
			old = append(old, conn)
		}
	}
	o.mu.Unlock()
	for _, conn := range old {
		_ = conn.Close()
	}
}

// listedConn is a connection in an openConns.
type listedConn struct {
	net.Conn
	set *openConns
}

// NetConn returns the wrapped connection, so that package metered finds the socket.
func (c *listedConn) NetConn() net.Conn { return c.Conn }

// Close closes the connection and removes it from the set.
func (c *listedConn) Close() error {
	c.set.mu.Lock()
	delete(c.set.opened, c)
	c.set.mu.Unlock()
	return c.Conn.Close()
}
