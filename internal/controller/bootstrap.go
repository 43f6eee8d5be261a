// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A cluster is created once. Each server without a cluster draws a random id and stores it before it asks the others.
// If all servers in its list have answered that they belong to no cluster, the one with the lowest id creates it, and
// the others join. A server that has lost its disk finds the existing cluster, and an isolated one waits: neither
// creates a second cluster. Nor does a server that is missing in the list of another one, which does not wait for it.
// If a server has only itself in its list, it waits a moment for messages of a cluster to which it belonged before its
// disk was lost.

// Intervals of a server that looks for a cluster.
const (
	joinInterval = 100 * time.Millisecond
	joinTimeout  = time.Second
	joinLogged   = 5 * time.Second // between log messages about servers that do not answer
	// for messages of a cluster to which the server belonged: without a leader, there is one every 0.5 to 1 s
	callWait = 1500 * time.Millisecond
)

// joiner finds the cluster of a server that belongs to none yet, or creates it. It runs before raft starts.
type joiner struct {
	cfg     *Config
	log     *slog.Logger
	view    *view
	storage *storage
	client  *remoting.Client

	// looking is true while join runs.
	looking atomic.Bool
	// caller is the address of a controller that has sent a raft message during join, or nil. That controller regards
	// this server as a member of its cluster.
	caller atomic.Pointer[string]
}

// noteCaller reports whether this server is looking for a cluster. If so, join will also ask the controller at addr,
// which has sent a raft message.
func (j *joiner) noteCaller(addr string) bool {
	if !j.looking.Load() {
		return false
	}
	j.caller.Store(&addr)
	return true
}

// join returns when this server has created the cluster, or was accepted by it.
func (j *joiner) join(ctx context.Context) error {
	j.looking.Store(true)
	defer j.looking.Store(false)
	if former := j.storage.former; former != nil {
		return j.rejoin(ctx, former)
	}
	began := time.Now()
	logged := began
	var called time.Time // the newest message of a cluster to which this server belonged
	for {
		addrs := j.cfg.Join
		if addr := j.caller.Swap(nil); addr != nil {
			called = time.Now()
			if !slices.Contains(addrs, *addr) {
				addrs = append(slices.Clone(addrs), *addr)
			}
		}
		others, missing, err := j.askAll(ctx, addrs)
		if others == nil {
			return err // accepted, or it cannot be
		}
		if len(missing) == 0 && j.isFirst(others) {
			unlisted := slices.ContainsFunc(others, func(h protocol.ControllerJoinResponse) bool {
				return !h.Listed && h.NodeID != int64(j.view.id)
			})
			alone := !slices.ContainsFunc(others, func(h protocol.ControllerJoinResponse) bool {
				return h.NodeID != int64(j.view.id)
			})
			switch {
			case time.Since(called) < callWait, alone && time.Since(began) < callWait:
				// Do not create a cluster yet, even if --join lists only this server. The server may be a member of a
				// cluster, and have lost its disk. The other controllers then still have its address, and contact it
				// within callWait. So the server rejoins them, and creates no second cluster.
			case !unlisted:
				return j.create(others)
			case time.Since(logged) > joinLogged:
				logged = time.Now()
				j.log.Warn("waiting until another server creates the cluster: "+
					"this one is not in the --join lists of all others", "join", j.cfg.Join)
			}
		}
		if len(missing) > 0 && time.Since(logged) > joinLogged {
			logged = time.Now()
			if isCode(err, protocol.ControllerNotLeader) {
				j.log.Warn("waiting for a cluster to which a server belongs: most of its controllers do not run. "+
					"Start them, or if they are lost, see 'goddard cluster recover --help'",
					"addrs", missing)
			} else {
				j.log.Warn("waiting for the other servers of the cluster: "+
					"a new cluster is created when all of them have answered", "missing", missing, "reason", err)
			}
		}
		if !sleep.For(ctx, joinInterval) {
			return ctx.Err()
		}
	}
}

// askAll asks servers for a cluster. If one of them belongs to a cluster that has accepted this server, others is nil.
// Otherwise it contains the answers, missing the addresses without one, and err why the last of them is missing.
func (j *joiner) askAll(
	ctx context.Context, addrs []string,
) (others []protocol.ControllerJoinResponse, missing []string, err error) {
	others = []protocol.ControllerJoinResponse{}
	for _, addr := range addrs {
		h, fault := j.ask(ctx, addr)
		switch {
		case ctx.Err() != nil:
			return nil, nil, ctx.Err()
		case isCode(fault, protocol.RequestCodeNotSupported):
			return nil, nil, fmt.Errorf("the server at %s accepts no other servers: if it runs with --dev, "+
				"start it without that flag and with new data; otherwise, give --join the name server's port of a "+
				"'goddard server' that runs without --nameserver, or the port of a controller", addr)
		case isCode(fault, protocol.ControllerInvalidReplicas):
			refusal, _ := errors.AsType[*protocol.Error](fault)
			return nil, nil, foreignDirectory(addr, refusal.Remark)
		case errors.Is(fault, protocol.ErrNeedsAuth):
			return nil, nil, fmt.Errorf("cannot join %s: %w: start with --auth, or with --auth=off to serve everybody",
				addr, protocol.ErrNeedsAuth)
		case fault != nil:
			missing, err = append(missing, addr), fault
		case h.Joined:
			j.storage.cluster = h.ClusterID
			j.storage.former = nil
			if err := j.storage.saveBoth(); err != nil {
				return nil, nil, err
			}
			j.log.Info("joined the cluster", "at", addr, "as", h.Addr, events.Cluster.Attr())
			return nil, nil, nil
		default:
			others = append(others, h)
		}
	}
	return others, missing, err
}

// ask sends CONTROLLER_JOIN to a server. If that is this server itself, it learns its own address.
func (j *joiner) ask(ctx context.Context, addr string) (h protocol.ControllerJoinResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	conn, err := j.client.Conn(ctx, addr)
	if err != nil {
		return h, err
	}
	j.view.mu.Lock()
	own := j.view.addr
	j.view.mu.Unlock()
	if own == "" { // until it has asked itself: the address from which it connects to others
		host, _, _ := net.SplitHostPort(conn.LocalAddr())
		_, port, _ := net.SplitHostPort(j.cfg.Addr)
		own = net.JoinHostPort(host, port)
	}
	var brought []byte
	if j.storage.former == nil { // Otherwise this server knows that it has belonged to the cluster.
		brought = encodeBrought(j.cfg.Brought)
	}
	resp, err := conn.Call(ctx,
		&remoting.Command{Code: protocol.ControllerJoin, Body: brought, Header: header.Of(&protocol.ControllerJoinRequest{
			NodeID:     int64(j.view.id),
			Addr:       own,
			NameServer: j.cfg.NameServer,
			HasData:    j.cfg.HasData,
			Replicas:   int32(j.cfg.Replicas),
			ToAddr:     addr,
			Groups:     strings.Join(j.cfg.Stored, ";"),
			Format:     dataformat.Current,

			AccessUndecided: j.cfg.AccessUndecided,
		})})
	if err != nil {
		return h, err
	}
	if resp.Code != protocol.Success {
		return h, &protocol.Error{Code: resp.Code, Remark: resp.Remark}
	}
	if err := header.Decode(resp.Fields, &h); err != nil {
		return h, err
	}
	j.view.mu.Lock()
	defer j.view.mu.Unlock()
	j.view.listed[addr] = h.NodeID
	if h.NodeID == int64(j.view.id) {
		j.view.addr = addr
	} else if !h.Joined && j.view.addr == "" && !slices.Contains(j.cfg.Join, own) {
		j.view.addr = own
	}
	return h, nil
}

// isFirst reports whether this server has to create the cluster: it has messages, or the lowest id.
func (j *joiner) isFirst(others []protocol.ControllerJoinResponse) bool {
	self := protocol.ControllerJoinResponse{NodeID: int64(j.view.id), HasData: j.cfg.HasData}
	first := slices.MinFunc(append(others, self), func(a, b protocol.ControllerJoinResponse) int {
		if a.HasData != b.HasData {
			if a.HasData {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.NodeID, b.NodeID)
	})
	return first.NodeID == self.NodeID
}

// create makes this server the only voter of a new cluster. others are the answers of the servers in its list.
func (j *joiner) create(others []protocol.ControllerJoinResponse) error {
	id := j.view.id
	j.storage.cluster = crand.Text()
	s := &State{
		ID: j.storage.cluster, Cluster: j.cfg.Cluster, DefaultGroup: j.cfg.Group,
		GroupCount: min(j.cfg.Groups, MaxGroups), // Only a placement can have more groups.
		Nodes:      []Node{{ID: id, Addr: j.view.addr, NameServer: j.cfg.NameServer}},
	}
	if j.cfg.HasData {
		s.addGroup(j.cfg.Cluster, j.cfg.Group).Origin = nodeName(id)
	}
	s.Placement = newPlacement(j.cfg.Replicas, j.cfg.PlacedGroups, others)
	if s.Placement == nil && j.beginsEmpty(others) && j.undecidedFounders(others) > defaultReplicas {
		s.Placement = newPlacement(defaultReplicas, j.cfg.PlacedGroups, others)
	}
	servers := append(others,
		protocol.ControllerJoinResponse{NodeID: int64(id), Groups: strings.Join(j.cfg.Stored, ";")})
	if j.cfg.Restored {
		s.fitToStores(j.cfg, servers)
	}
	s.addHolders(servers)
	// A new cluster normally has the newest data format from the start. But State.Format stays 0 if the cluster is a
	// mirror, or if one of its first servers already has messages or runs an older version.
	if j.beginsEmpty(others) {
		s.finishUpgrade(dataformat.Current)
		if ops := j.cfg.FirstEntries; len(ops) > 0 {
			if err := s.changeMetadata(&ChangeMetadata{ID: id, Change: metadata.Change{Ops: ops}}); err != nil {
				return err
			}
		}
	}
	if j.cfg.Mirror { // the promotion chooses the first masters
		s.Mirror, s.GroupCount, s.Groups, s.Placement = new(Mirror), 1, nil, nil
	}
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	j.log.Info("creating a cluster", "cluster", j.cfg.Cluster, "addr", j.view.addr, events.Cluster.Attr())
	if s.Metadata != nil {
		j.log.Info(sharingBegins)
	}
	return j.storage.install(&raftpb.Snapshot{Data: b, Metadata: &raftpb.SnapshotMetadata{
		Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &raftpb.ConfState{Voters: []uint64{id}},
	}}, &raftpb.HardState{Term: new(uint64(1)), Commit: new(uint64(1))})
}

// defaultReplicas is the number of servers of each group in a new cluster that has more servers than that, if no server
// has a setting. A restored cluster that needs a placement gets it too.
const defaultReplicas = 3

// undecidedFounders returns how many of the first servers leave the number of replicas open. others may have several
// answers of one server, and those of this server.
func (j *joiner) undecidedFounders(others []protocol.ControllerJoinResponse) int {
	self := protocol.ControllerJoinResponse{NodeID: int64(j.view.id), NoReplicasChosen: j.cfg.NoReplicasChosen}
	ids := map[int64]bool{}
	for _, h := range slices.Concat(others, []protocol.ControllerJoinResponse{self}) {
		if h.NoReplicasChosen {
			ids[h.NodeID] = true
		}
	}
	return len(ids)
}

// beginsEmpty reports whether a new cluster has nothing that an earlier version has written or must read. others are
// the other founders.
func (j *joiner) beginsEmpty(others []protocol.ControllerJoinResponse) bool {
	return !j.cfg.Mirror && !j.cfg.HasData && len(j.cfg.Stored) == 0 && allNew(others)
}

// allNew reports whether none of the servers has messages or runs an older version.
func allNew(servers []protocol.ControllerJoinResponse) bool {
	return !slices.ContainsFunc(servers, func(h protocol.ControllerJoinResponse) bool {
		return h.HasData || h.Groups != "" || h.Format < dataformat.Current
	})
}
