// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file handles END_LONG_POLLS (900021, Goddard only). See protocol.EndLongPollsHeader for its purpose.

package clients

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sweepDelay is how long requests to end long polls are collected. Ending pops examines all waiting pops, so doing
// that separately for each of a listener's thousands of connections would take quadratic time.
const sweepDelay = 5 * time.Millisecond

// LongPolls ends the waiting requests of single connections, or of all connections.
type LongPolls struct {
	background   *background.Group
	connections  *Connections
	pendingPulls *longpoll.PendingPulls
	pop          *pop.Service

	mu vsync.Mutex
	// asked holds the connections whose long polls the next sweep ends.
	asked map[*remoting.Conn]bool
	// lite maps the cancel function of each waiting request for lite topics to the request's connection.
	lite map[*context.CancelFunc]*remoting.Conn
}

// NewLongPolls returns a LongPolls that ends the requests which wait in pulls and pops.
func NewLongPolls(
	tasks *background.Group, connections *Connections, pulls *longpoll.PendingPulls, pops *pop.Service,
) *LongPolls {
	return &LongPolls{
		background:   tasks,
		connections:  connections,
		pendingPulls: pulls,
		pop:          pops,
		asked:        map[*remoting.Conn]bool{},
		lite:         map[*context.CancelFunc]*remoting.Conn{},
	}
}

// ServeEnd serves END_LONG_POLLS. A long poll that is still on a pool is not ended, so callers repeat the request while
// they miss responses.
func (l *LongPolls) ServeEnd(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.EndLongPollsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	l.connections.noteEnding(x.Conn, req)
	if req.ClientLeft { // the connection is about to close, which drops its long polls
		return handler.OK, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.asked) == 0 {
		time.AfterFunc(sweepDelay, l.sweep)
	}
	l.asked[x.Conn] = true
	return handler.OK, nil
}

// sweep ends the long polls of the connections that have asked for that.
func (l *LongPolls) sweep() {
	l.mu.Lock()
	asked := l.asked
	l.asked = map[*remoting.Conn]bool{}
	l.mu.Unlock()
	if !l.background.Begin() {
		return // the broker has stopped, which has ended all long polls
	}
	defer l.background.Done()
	for conn := range asked {
		l.pendingPulls.WakeConn(conn.ID())
	}
	l.pop.EndPollsOf(func(peer pop.Peer) bool {
		client, ok := peer.(popConn)
		return ok && asked[client.conn]
	})
	l.endLite(func(conn *remoting.Conn) bool { return asked[conn] })
}

// EndAll answers all long polls. Later pulls and pops do not wait either.
func (l *LongPolls) EndAll() {
	l.pendingPulls.Close()
	l.pop.EndPolls()
	l.endLite(func(*remoting.Conn) bool { return true })
}

// addLite registers a waiting request for lite topics. The caller must call remove when the request is answered.
func (l *LongPolls) addLite(conn *remoting.Conn, cancel context.CancelFunc) (remove func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lite[&cancel] = conn
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.lite, &cancel)
	}
}

func (l *LongPolls) endLite(selected func(*remoting.Conn) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for cancel, conn := range l.lite {
		if selected(conn) {
			(*cancel)()
		}
	}
}
