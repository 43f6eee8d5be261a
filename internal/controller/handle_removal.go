// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// removeServer serves 900103: it removes the brokers of a server that do not run, then the server. So the request can
// be repeated if it fails.
// It responds when all are removed, also if the server was not in the cluster.
func (ms *membership) removeServer(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.RemoveServerRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	ms.log.Info("removing a server from the cluster", "addr", q.Addr, "by", x.Conn.RemoteAddr(), events.Cluster.Attr())
	ms.removeStopped(q.Addr, time.Now(), done)
}

// removeStopped is removeServer for a request that arrived at the time began. It calls itself until the server is
// removed.
func (ms *membership) removeStopped(addr string, began time.Time, done func(*remoting.Command, error)) {
	again := func() {
		time.AfterFunc(tick, func() { ms.consensus.call(func() { ms.removeStopped(addr, began, done) }) })
	}
	now, conf := time.Now(), ms.consensus.conf
	i := ms.indexOfAddr(addr)
	// see checkVoters
	tooMany := len(conf.GetVotersOutgoing()) > 0 || len(conf.GetVoters()) > voters(len(ms.view.state.Nodes))
	switch {
	case !ms.consensus.self:
		done(nil, errNotLeader)
		return
	case i < 0 && !tooMany:
		done(nil, nil)
		return
	case i < 0:
	// it may have been stopped just now
	case now.Sub(ms.heard[ms.view.state.Nodes[i].ID]) < runningTimeout && !ms.isEmptied(&ms.view.state.Nodes[i]):
		if now.Sub(began) > 2*runningTimeout {
			done(nil, protocol.Errorf(protocol.ControllerInvalidRequest, "the server %s runs: stop it first", addr))
			return
		}
	case !ms.isChanging(now):
		if e := ms.stoppedBrokers(now, &ms.view.state.Nodes[i]); e != nil {
			if err := ms.view.checkRemoval(now, e); err != nil {
				done(nil, err)
				return
			}
			ms.log.Info("removing brokers of a server that is removed", "addr", addr, "group", e.Group, "broker_ids",
				e.IDs)
			ms.proposer.propose(Event{Remove: e}, func(r Result) {
				if r.Err != nil {
					done(nil, r.Err)
					return
				}
				again()
			})
			return
		}
		ms.changeNodes(now, []*raftpb.ConfChangeSingle{{Type: raftpb.ConfChangeRemoveNode.Enum(),
			NodeId: new(ms.view.state.Nodes[i].ID)}})
	}
	again()
}

// stoppedBrokers returns the event that removes the brokers of a server that do not run from one of their groups; nil
// if there are none.
func (ms *membership) stoppedBrokers(now time.Time, server *Node) *Remove {
	ms.view.mu.Lock()
	defer ms.view.mu.Unlock()
	for _, g := range ms.view.state.Groups {
		e := &Remove{Group: g.Name}
		for _, r := range g.Replicas {
			if ms.view.state.ServerOf(r) == server && !ms.view.live.Alive(now, g, r) {
				e.IDs = append(e.IDs, r.ID)
			}
		}
		if len(e.IDs) > 0 {
			return e
		}
	}
	return nil
}

// isEmptied reports whether a server can be removed while it runs: its replicas were moved away, and others can elect a
// leader.
func (ms *membership) isEmptied(n *Node) bool {
	p, id := ms.view.state.Placement, nodeName(n.ID)
	s := p.server(id)
	return s != nil && s.Leaving && !p.uses(id) && !slices.Equal(ms.consensus.conf.GetVoters(), []uint64{n.ID})
}
