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

// Clients use a route for 30 s, and ask the same name server as long as it responds. With a controller in the same process, a name server knows
// when its routes are incomplete or old. Queries then wait for the missing registrations. If these do not come, clients are made to ask another
// name server. They still get a response, because the others may have failed.

const (
	queryWait    = 2 * time.Second        // longest wait of queries for a registration. Java clients give up after 3 s
	outdatedTime = time.Second            // after which routes count as outdated. An election takes less
	clientTime   = 500 * time.Millisecond // for which the connection of a client stays open while routes are outdated
	checkEvery   = 250 * time.Millisecond
	pollEvery    = 5 * time.Millisecond // of queries that wait
)

// Masters returns the address of the elected master of each group by broker name, "" if it has none. known is false if the controller has no
// contact with a leader.
type Masters func() (addrs map[string]string, known bool)

var errNoLeader = errors.New("its controller has no contact with a leader")

// masterCheck compares the route table with the decisions of the controllers.
type masterCheck struct {
	table    *routeTable
	set      chan struct{} // closed when masters is set
	stopping atomic.Bool   // queries no longer wait

	mu        sync.Mutex // guards everything below
	masters   Masters    // nil: there is no controller
	last      comparison
	since     time.Time // from when there has been a difference; zero: there is none
	waitUntil time.Time
	clients   map[uint64]struct{} // connections that have sent a query
}

func newMasterCheck(table *routeTable, started time.Time) *masterCheck {
	return &masterCheck{table: table, set: make(chan struct{}), waitUntil: started.Add(queryWait), clients: map[uint64]struct{}{}}
}

// SetMasters connects the name server with a controller. It may be called once, also while the name server runs.
func (s *Server) SetMasters(masters Masters) {
	s.table.keepLostGroups()
	m := s.masterCheck
	m.mu.Lock()
	defer m.mu.Unlock()
	m.masters = masters
	close(m.set)
}

// compare reports whether queries should wait, and why the routes are outdated.
func (m *masterCheck) compare() (wait bool, outdated error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.masters == nil {
		return false, nil
	}
	now, before := time.Now(), m.last
	masters, known := m.masters()
	c := m.table.compare(masters)
	c.noLeader = !known
	m.last = c
	// A master has just failed or been elected, or the network is back. If only the leader has failed, the routes are as good as before.
	if c.noMaster != "" && before.noMaster == "" || c.absent > before.absent || before.noLeader && known {
		m.waitUntil = now.Add(queryWait)
	}
	wait = now.Before(m.waitUntil)
	if !c.noLeader && c.noMaster == "" && (c.absent == 0 || !wait) {
		m.since = time.Time{}
		return false, nil
	}
	switch m.since = cmp.Or(m.since, now); {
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
	noLeader bool   // the decisions may be old
	noMaster string // a group of which some brokers are registered, but not the master with its topics
	absent   int    // groups of which no broker is registered. This may stay so: they may use other name servers, or no longer exist
}

// ownTopics is the number of topics with which a new master registers first: the names of its cluster and of its group.
const ownTopics = 2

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

// query returns the route of a request whose response depends on registrations. Its handler may return router.ErrWouldBlock, and is then
// called again.
func (m *masterCheck) query(code int32, name string, access router.Access, handle router.HandlerFunc, lane *router.Lane) router.Route {
	try := func(x *remoting.Exchange) (*remoting.Command, error) {
		wait, outdated := m.compare()
		if wait && m.stopping.Load() { // its brokers have left. Clients keep their routes, or ask another name server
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
		Code: code, Name: name, Access: access, Lane: lane,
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

// watchRoutes closes the connections of clients while the routes are outdated, until ctx ends.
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
		if masters, known := s.masterCheck.masters(); known { // it does not change after set is closed
			s.table.forgetLostGroups(masters)
		}
		if _, outdated := s.masterCheck.compare(); outdated != nil {
			fault.Failed(s.log, slog.LevelWarn, "routes of this name server may be outdated: clients are made to ask another one", "reason", outdated)
			seen = s.closeClients(seen, errors.Is(outdated, errNoLeader))
		} else {
			fault.Resolved(s.log, "routes of this name server are up to date")
			seen = nil
		}
	}
}

// closeClients closes the connections of RocketMQ's clients after clientTime, so that their next query goes to another name server. It returns
// since when the remaining ones have been seen; seen is the result of the previous call. Go clients change the name server by themselves.
//
// With unused, it also closes connections that have never sent anything. Java clients of version 5 connect to each name server every 3 s, and
// would continue with this one.
func (s *Server) closeClients(seen map[uint64]time.Time, unused bool) map[uint64]time.Time {
	now, open := time.Now(), map[uint64]time.Time{}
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
