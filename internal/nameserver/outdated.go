// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// This file keeps clients from using wrong routes. A client refreshes its routes only every 30 s, and keeps asking
// the same name server as long as that server responds. So a client that gets a wrong route keeps using it for a
// long time.
//
// A controller elects the master of each broker group. If a controller runs in the same process, the name server
// compares its routes with the elected masters. If a route has the wrong master or none, the name server reacts as
// follows:
//  1. It delays route queries, to give the missing brokers time to register.
//  2. If the brokers do not register, it answers with the routes that it has. The other name servers may have failed,
//     and an outdated route is better than none.
//  3. After it has answered, it closes the client's connection. The client then sends its next query to another name
//     server.

const (
	// queryWait is the longest time that a client's query waits for a missing broker to register. It is shorter than
	// the 3 s after which Java clients give up.
	queryWait = 2 * time.Second
	// outdatedTime is how long the route table may disagree with the controller about a master. After that time, the
	// routes count as outdated, and clients are sent to another name server. In an ordinary election, the new master
	// registers within this time, so the clients stay.
	outdatedTime = time.Second
	// clientTime is how long a client's connection stays open while the routes are outdated. The name server then
	// closes the connection, so that the client asks another name server.
	clientTime = 500 * time.Millisecond
	// checkEvery is how often watchRoutes compares the route table with the masters that the controllers have elected.
	checkEvery = 250 * time.Millisecond
	// pollEvery is how often the name server tries again to answer a query that waits for a broker to register.
	pollEvery = 5 * time.Millisecond
)

// Masters is a function that asks this process's controller which masters are elected. The first result maps the name
// of each broker group to the address of its master, or to "" if the group has none. The second result is false if the
// controller has no contact with the raft leader. The addresses may then be outdated.
type Masters func() (addrs map[string]string, known bool)

var errNoLeader = errors.New("its controller has no contact with a leader")

// masterCheck detects outdated routes. It compares the masters in the route table with the masters that the controllers
// have elected.
type masterCheck struct {
	table *routeTable
	// set is a channel that SetMasters closes when it has connected the name server to a controller. watchRoutes waits
	// on this channel, because it has nothing to check without a controller.
	set chan struct{}
	// stopping is true when the name server shuts down. A query that would have to wait for a master to register then
	// gets an error instead.
	stopping atomic.Bool

	// mu guards all following fields.
	mu sync.Mutex
	// masters is the function that asks the controller for the elected masters. It is nil if the process has no
	// controller.
	masters Masters
	last    comparison
	// since is when the route table began to disagree with the controllers about the elected masters, or when this
	// server's controller lost contact with the raft leader. It is zero while neither is the case.
	since time.Time
	// waitUntil is the time until which route queries may wait for brokers that have not registered yet.
	waitUntil time.Time
	// clients holds the ids of the connections that have sent a query.
	clients map[uint64]struct{}
}

func newMasterCheck(table *routeTable, started time.Time) *masterCheck {
	return &masterCheck{
		table:     table,
		set:       make(chan struct{}),
		waitUntil: started.Add(queryWait),
		clients:   map[uint64]struct{}{},
	}
}

// SetMasters gives the name server a function that returns the masters elected by the controllers. The name server uses
// the function to detect that its own routes are outdated. SetMasters may be called only once, before or while the name
// server runs.
func (s *Server) SetMasters(masters Masters) {
	s.table.keepLostGroups()
	m := s.masterCheck
	m.mu.Lock()
	defer m.mu.Unlock()
	m.masters = masters
	close(m.set)
}

// compare compares the route table with the masters that the controllers have elected. It returns two separate results:
//   - "wait" is true if the caller should delay route queries, because a missing broker is expected to register soon.
//   - "outdated" is an error that says why the routes count as outdated, or nil if they do not.
//
// If the route table is up to date, the results are false and nil.
func (m *masterCheck) compare() (wait bool, outdated error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.masters == nil {
		return false, nil
	}
	now := time.Now()
	before := m.last
	masters, known := m.masters()
	c := m.table.compare(masters)
	c.noLeader = !known
	m.last = c
	// Let route queries wait if brokers are likely to register soon. This is the case after each of these events:
	//   - A master has failed or has been elected, and the route table does not have the new master yet.
	//   - A whole broker group is newly missing from the route table.
	//   - This server's controller has regained contact with the raft leader.
	//
	// No wait begins when this server's controller loses contact with the raft leader. That event changes no route, so
	// there is no registration to wait for.
	masterMissing := c.noMaster != "" && before.noMaster == ""
	leaderIsBack := before.noLeader && known
	if masterMissing || c.absent > before.absent || leaderIsBack {
		m.waitUntil = now.Add(queryWait)
	}
	wait = now.Before(m.waitUntil)
	if !c.noLeader && c.noMaster == "" && (c.absent == 0 || !wait) {
		m.since = time.Time{}
		return false, nil
	}
	m.since = cmp.Or(m.since, now)
	switch {
	case now.Sub(m.since) < outdatedTime:
	case c.noLeader:
		outdated = errNoLeader
	case c.noMaster != "":
		outdated = fmt.Errorf("group %s has no master, or it is not registered here", c.noMaster)
	}
	return wait, outdated
}

// comparison describes how the masters in the route table differ from the masters that the controllers have elected.
type comparison struct {
	// noLeader is true if this process's controller has no contact with the raft leader of the controllers. The
	// controller may then have missed the election of a new master.
	noLeader bool
	// noMaster is the name of a broker group that is in the route table, but has no usable master there. Either no
	// master is elected, or the elected broker has not yet registered as master with all its topics. The field is "" if
	// no group has this problem.
	noMaster string
	// absent counts the broker groups that have no broker registered at this name server. An absent group might never
	// register here, because it may use other name servers, or may no longer exist. So queries wait for an absent group
	// only briefly, and its absence does not make the routes outdated.
	absent int
}

// ownTopics is the number of topics in a new master's first registration: one named after the cluster, and one named
// after the broker group. A master with no more topics than this has not finished registering, because a full
// registration also includes the system topics.
const ownTopics = 2

// compare returns the difference between the route table and the elected masters. The argument "masters" maps the name
// of each broker group to the address of its elected master.
func (t *routeTable) compare(masters map[string]string) (c comparison) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for name, addr := range masters {
		switch g := t.brokers[name]; {
		case g == nil:
			c.absent++
		case g.data.Master() != addr, t.live[brokerKey{g.data.Cluster, addr}] == nil, len(g.topics) <= ownTopics:
			c.noMaster = name
		}
	}
	return c
}

// query wraps the handler of a request that reads the route table. It returns an entry for the request dispatcher
// (package router). The wrapper adds these steps:
//   - It records the connection as a client's connection, for closeClients.
//   - It delays the request for at most queryWait if a missing broker is expected to register soon.
//   - It adds protocol.OutdatedField to the response if the routes are outdated. The field tells the client that
//     another name server may have newer routes.
//
// If the handler returns router.ErrWouldBlock, the wrapper keeps calling it until it returns something else.
func (m *masterCheck) query(
	code int32, name string, access router.Access, handle router.HandlerFunc, lane *router.Lane,
) router.Route {
	try := func(x *remoting.Exchange) (*remoting.Command, error) {
		wait, outdated := m.compare()
		// While this server stops, its own brokers unregister, which leaves the routes incomplete. Return an error
		// instead of waiting for these brokers. Clients then keep their routes, or ask another name server.
		if wait && m.stopping.Load() {
			return nil, &protocol.Error{Code: protocol.SystemError, Remark: "the name server stops"}
		}
		if wait && time.Since(x.Arrived) < queryWait {
			return nil, router.ErrWouldBlock
		}
		resp, err := handle(x)
		if outdated == nil {
			return resp, err
		}
		if refusal, ok := errors.AsType[*protocol.Error](err); ok {
			resp = &remoting.Command{Code: refusal.Code, Remark: refusal.Remark}
		} else if err != nil {
			return nil, err
		}
		resp.Fields.Add(protocol.OutdatedField, "true")
		return resp, nil
	}
	return router.Route{
		Code:   code,
		Name:   name,
		Access: access,
		Lane:   lane,
		Inline: func(x *remoting.Exchange) (*remoting.Command, error) {
			m.addClient(x.Conn)
			return try(x)
		},
		Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
			for {
				if resp, err := try(x); !errors.Is(err, router.ErrWouldBlock) {
					return resp, err
				}
				time.Sleep(pollEvery)
			}
		},
	}
}

func (m *masterCheck) addClient(c *remoting.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.clients[c.ID()] = struct{}{}
}

func (m *masterCheck) removeClient(c *remoting.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.clients, c.ID())
}

func (m *masterCheck) isClient(c *remoting.Conn) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, ok := m.clients[c.ID()]
	return ok
}

// watchRoutes runs until ctx ends. While the routes are outdated, it closes the connections of clients, so that they
// ask another name server.
func (s *Server) watchRoutes(ctx context.Context) {
	select {
	case <-s.masterCheck.set:
	case <-ctx.Done():
		return
	}
	ticker := time.NewTicker(checkEvery)
	defer ticker.Stop()
	var fault faultlog.Fault
	var seen map[uint64]time.Time
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		// It is safe to read masterCheck.masters without locking masterCheck.mu. SetMasters writes the field only once,
		// and the select at the start of this function has waited for that write.
		if masters, known := s.masterCheck.masters(); known {
			s.table.forgetLostGroups(masters)
		}
		if _, outdated := s.masterCheck.compare(); outdated != nil {
			fault.Failed(s.log, slog.LevelWarn,
				"routes of this name server may be outdated: clients are made to ask another one", "reason", outdated)
			seen = s.closeClients(seen, errors.Is(outdated, errNoLeader))
		} else {
			fault.Resolved(s.log, "routes of this name server are up to date")
			seen = nil
		}
	}
}

// closeClients closes the connections of clients, so that they send their next route query to another name server. It
// skips registered brokers. It also skips Go clients, which switch to another name server by themselves.
//
// Call closeClients repeatedly while the routes are outdated. It closes a connection no sooner than 500 ms (clientTime)
// after it first sees it, and only when all requests on the connection are answered.
//
// The argument "seen" maps the id of each connection to the time at which closeClients first saw it. closeClients
// returns the updated map, which the caller passes to the next call.
//
// If the argument "unused" is true, closeClients also closes connections on which nothing was ever sent. Otherwise a
// Java client of version 5 could come back and get the outdated routes again. Such a client reconnects to lost name
// servers every 3 s, even without a query to send, and may use that connection for its next query.
func (s *Server) closeClients(seen map[uint64]time.Time, unused bool) map[uint64]time.Time {
	now := time.Now()
	open := map[uint64]time.Time{}
	s.server.Each(func(c *remoting.Conn) {
		language, _ := c.Peer()
		client := s.masterCheck.isClient(c) && language != remoting.LanguageGo && !s.conns.has(c.ID())
		if !client && (!unused || c.Received() > 0) {
			return
		}
		since := cmp.Or(seen[c.ID()], now)
		if now.Sub(since) >= clientTime && c.Unanswered() <= 0 {
			_ = c.Close()
			return
		}
		open[c.ID()] = since
	})
	return open
}
