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
// If a controller runs in the same process, the name server can tell when its routes are incomplete or outdated. It
// then delays route queries until the missing brokers have registered. If the registrations do not arrive, it makes
// its clients ask another name server. It still answers their queries, because the other name servers may have
// failed, and an outdated route is better than none.

const (
	// queryWait is the longest time that a query waits for a registration. It is shorter than the 3 s after which Java
	// clients give up.
	queryWait = 2 * time.Second
	// outdatedTime is how long the routes must name other masters than the controller does before they count as
	// outdated. An ordinary election is shorter than this, so it does not make clients change their name server.
	outdatedTime = time.Second
	// clientTime is the delay before the name server closes a client's connection while the routes are outdated.
	clientTime = 500 * time.Millisecond
	// checkEvery is the time between two comparisons in watchRoutes.
	checkEvery = 250 * time.Millisecond
	// pollEvery is the time between two attempts to answer a waiting query.
	pollEvery = 5 * time.Millisecond
)

// Masters is a function that returns the address of each broker group's elected master, by broker name. The address is
// "" if a group has no master. known is false if the controller has no contact with a leader.
type Masters func() (addrs map[string]string, known bool)

var errNoLeader = errors.New("its controller has no contact with a leader")

// masterCheck compares the route table with the decisions of the controllers.
type masterCheck struct {
	table *routeTable
	// set is a channel that SetMasters closes when it has set the field masters.
	set chan struct{}
	// stopping is true when the name server shuts down. Queries no longer wait then.
	stopping atomic.Bool

	// mu guards all following fields.
	mu sync.Mutex
	// masters is nil if the process has no controller.
	masters Masters
	last    comparison
	// since is when the route table began to differ from the decisions of the controllers. It is zero while there is no
	// difference.
	since time.Time
	// waitUntil is when queries stop waiting for missing registrations.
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

// SetMasters connects the name server with a controller. It may be called only once, before or while the name server
// runs.
func (s *Server) SetMasters(masters Masters) {
	s.table.keepLostGroups()
	m := s.masterCheck
	m.mu.Lock()
	defer m.mu.Unlock()
	m.masters = masters
	close(m.set)
}

// compare compares the route table with the controller's decisions. The result wait is true if queries should wait for
// registrations. The result outdated is the reason why the routes are outdated, or nil.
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
	// Let queries wait if brokers are about to register. That is the case when a master has just failed or been
	// elected, and when the controller has regained contact with the leader of the controllers. Losing contact with
	// that leader is no reason to wait, because it does not change the routes.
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

// comparison is the difference between the route table and the decisions of the controllers.
type comparison struct {
	// noLeader is true if the controller has no contact with a leader, so that its decisions may be old.
	noLeader bool
	// noMaster is the name of a broker group that has registered brokers, but whose master has not registered its
	// topics. It is "" if there is no such group.
	noMaster string
	// absent counts the broker groups without any registered broker. Such a group may use other name servers, or may no
	// longer exist. So queries wait for it only briefly, and its absence does not make the routes outdated.
	absent int
}

// ownTopics is the number of topics in the first registration of a new master. These two topics are named after the
// master's cluster and after its broker group. If a broker group has no more topics than that in the route table,
// its master has not registered the topics of applications yet.
const ownTopics = 2

// compare returns the difference between the route table and the elected masters, which are given by broker name.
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

// query returns the router.Route for a request whose response depends on the registrations of brokers. While
// registrations are missing, the returned handlers make the request wait before they call the function handle. If
// handle returns router.ErrWouldBlock, it is called again later.
func (m *masterCheck) query(
	code int32, name string, access router.Access, handle router.HandlerFunc, lane *router.Lane,
) router.Route {
	try := func(x *remoting.Exchange) (*remoting.Command, error) {
		wait, outdated := m.compare()
		// This server is stopping, so its brokers have unregistered and its routes are incomplete. Return an error
		// instead of a route: clients then keep their routes, or ask another name server.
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
		// The field masters needs no lock here, because it does not change after the channel masterCheck.set is closed.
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

// closeClients closes the connections of RocketMQ clients, so that their next query goes to another name server. It
// skips Go clients, which change the name server by themselves.
//
// A connection is closed only after the duration clientTime, so the caller must call closeClients repeatedly. The
// result remembers, by connection id, since when each remaining connection has been waiting. The caller passes that
// result to the next call as the argument seen.
//
// If unused is true, closeClients also closes connections that have never sent anything. Java clients of version 5 open
// a connection to every name server every 3 s, before they need it. If that connection stayed open, they would use it
// for their next query, and so stay with this name server.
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
