// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// After Recover, the servers that were left out still have the old list of controllers. If most of them return, they
// could elect a leader of their own, and two clusters would accept messages. The same could happen if Recover was used
// on two servers, or while the others were only stopped. So each server asks the others before it takes part, and stops
// if the cluster has continued without it. It keeps asking the servers that have not answered, or may have restarted.

// Former is a cluster from which a server was taken by Recover.
type Former struct {
	ID      string   `json:"id"`
	Servers []string `json:"servers"` // HOST:PORT of the controllers that were left out
}

// maxRemoved is how many ids of removed servers are stored. Each server that loses its disk adds one.
const maxRemoved = 100

// clusterIDs returns the present id of the cluster and its former ones.
func (s *State) clusterIDs() []string {
	ids := []string{s.ID}
	for _, f := range s.Former {
		ids = append(ids, f.ID)
	}
	return ids
}

// isCluster reports whether the cluster has or had an id.
func (s *State) isCluster(id string) bool {
	return id == s.ID || slices.ContainsFunc(s.Former, func(f Former) bool { return f.ID == id })
}

// isRival reports whether another server belongs to a different recovery of the same former cluster.
func (s *State) isRival(h *protocol.ControllerJoinResponse) bool {
	others := strings.Split(h.ClusterIDs, ";")
	return !s.isCluster(h.ClusterID) && !slices.Contains(others, s.ID) && slices.ContainsFunc(others, s.isCluster)
}

// yieldsTo reports whether this cluster must stop for a rival with the given id and number of servers. The larger
// cluster continues, then the one that runs already, then the one with the lower id. So all servers choose the same.
func (s *State) yieldsTo(id string, servers int, running bool) bool {
	if servers != len(s.Nodes) {
		return servers > len(s.Nodes)
	}
	return !running || s.ID > id
}

// conflictWith returns why this server must not take part while another one runs that has answered h, or nil. For
// rivals, see checkRival.
func (s *State) conflictWith(addr, dir string, h *protocol.ControllerJoinResponse, running bool) error {
	ids, others := s.clusterIDs(), strings.Split(h.ClusterIDs, ";")
	join := fmt.Sprintf("remove the directory %s, and start this server with --join %s", dir, addr)
	switch {
	case h.ClusterID == s.ID && h.Removed:
		return fmt.Errorf("this server was removed from the cluster of %s: to join again, "+
			"start it with an empty data directory and --join %s", addr, addr)
	case h.ClusterID == s.ID || !slices.ContainsFunc(ids, func(id string) bool { return slices.Contains(others, id) }):
		return nil
	case slices.Contains(others, s.ID):
		return fmt.Errorf("the cluster has continued without this server, "+
			"because 'goddard cluster recover' was used at %s: %s. It keeps its messages", addr, join)
	// the other one can do nothing, or this server is not the only one that has continued
	case len(s.Nodes) > 1 || !h.HasLeader:
		return nil
	case slices.Contains(ids, h.ClusterID) && !running:
		return fmt.Errorf("'goddard cluster recover' was used at this server, "+
			"but others still run as the former cluster, for example %s. Only one of the two can continue: "+
			"stop the others, or %s", addr, join)
	}
	return nil
}

// conflictFinder asks the other servers whether the cluster has continued without this server.
type conflictFinder struct {
	log    *slog.Logger
	view   *view
	prober *prober
	join   []string // Config.Join
	dir    string   // Config.Dir, which the error messages name.

	mu sync.Mutex // It guards the following fields.
	// answered has the addresses at which a server of this cluster has answered, each with the connection that was open
	// then, or nil. While that connection lasts, the server has not stopped, so it cannot have been recovered.
	answered map[string]*remoting.Conn
	rivals   faultlog.Fault
}

// phase is the moment at which a server looks for conflicts.
type phase int

const (
	beforeStart  phase = iota // The server does not take part yet.
	afterRestart              // It takes part, and may have been removed while it was stopped.
	afterJoin                 // It takes part, and has not stopped since it joined.
)

// otherMembers returns the addresses of the other servers of the cluster.
func (cf *conflictFinder) otherMembers(state *State) (addrs []string) {
	for _, n := range state.Nodes {
		if n.ID != cf.view.id {
			addrs = append(addrs, n.Addr)
		}
	}
	return addrs
}

// everybody returns the addresses of the members, of the servers of former clusters, and those of --join.
func (cf *conflictFinder) everybody(state *State) []string {
	addrs := slices.Concat(cf.otherMembers(state), cf.join)
	for _, f := range state.Former {
		addrs = append(addrs, f.Servers...)
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// findConflict asks the servers at addrs, and returns an error if this server must not take part.
func (cf *conflictFinder) findConflict(ctx context.Context, state *State, addrs []string, when phase) error {
	var asking sync.WaitGroup
	conflicts := make([]error, len(addrs))
	for i, addr := range addrs {
		asking.Go(func() { conflicts[i] = cf.ask(ctx, state, addr, when) })
	}
	asking.Wait()
	return cmp.Or(conflicts...)
}

// ask is findConflict for one server.
func (cf *conflictFinder) ask(ctx context.Context, state *State, addr string, when phase) error {
	conn := cf.prober.client.Current(addr)
	cf.mu.Lock()
	earlier, hasAnswered := cf.answered[addr]
	cf.mu.Unlock()
	if conn != nil && conn == earlier {
		return nil
	}
	running := when != beforeStart
	greeting := ""
	if running && slices.Contains(cf.otherMembers(state), addr) {
		greeting = cf.view.info().Addr // A member that has lost its disk learns where its cluster is.
	}
	h, err := cf.prober.inquire(ctx, addr, greeting)
	if err != nil || h.NodeID == int64(cf.view.id) || h.ClusterID == "" { // Without an id, it does not take part yet.
		return nil
	}
	if state.isRival(&h) {
		return cf.checkRival(ctx, state, addr, &h, running)
	}
	if h.ClusterID == state.ID {
		cf.mu.Lock()
		cf.answered[addr] = conn
		cf.mu.Unlock()
		if hasAnswered || when == afterJoin {
			return nil // A server that is removed while it runs stops by itself, see WasRemoved.
		}
	}
	return state.conflictWith(addr, cf.dir, &h, running)
}

// checkRival returns an error if this server must stop for the rival that has answered h.
func (cf *conflictFinder) checkRival(
	ctx context.Context, state *State, addr string, h *protocol.ControllerJoinResponse, running bool,
) error {
	if !h.HasLeader {
		return nil
	}
	servers, err := ServersAt(ctx, cf.prober.client, addr)
	if err != nil && running {
		return nil // The next round asks again.
	}
	if state.yieldsTo(h.ClusterID, max(len(servers), 1), running) {
		return fmt.Errorf("'goddard cluster recover' was used twice, so there are two clusters: at this server and "+
			"at %s. Only one of them can continue: stop all servers of the other one, or remove the directory %s, "+
			"and start this server with --join %s", addr, cf.dir, addr)
	}
	cf.mu.Lock()
	defer cf.mu.Unlock()
	cf.rivals.Failed(cf.log, slog.LevelError, "'goddard cluster recover' was used twice, and the other cluster "+
		"runs too: stop its servers if they do not stop by themselves", "servers", servers)
	return nil
}

// conflictInterval is how often a server asks the servers that are not members. During the first interval after its
// start, it asks them as often as the members, because servers usually start together.
const conflictInterval = 10 * time.Second

// watchConflicts repeats findConflict until it finds a conflict, or ctx ends. So it also finds servers that start after
// this server, or that become reachable later.
func (cf *conflictFinder) watchConflicts(ctx context.Context, when phase) error {
	started := time.Now()
	askedAll := started
	for ; ctx.Err() == nil; sleep.Beat(ctx, joinTimeout) {
		cf.view.mu.Lock()
		state := &State{ID: cf.view.state.ID, Former: cf.view.state.Former, Nodes: cf.view.nodesLocked()}
		cf.view.mu.Unlock()
		addrs := cf.otherMembers(state)
		if time.Since(started) < conflictInterval || time.Since(askedAll) >= conflictInterval {
			addrs = cf.everybody(state)
			askedAll = time.Now()
		}
		if conflict := cf.findConflict(ctx, state, addrs, when); conflict != nil {
			return conflict
		}
	}
	return nil
}

// ServersAt asks the controller at addr for the HOST:PORT of all servers of its cluster.
func ServersAt(ctx context.Context, client *remoting.Client, addr string) (servers []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	resp, err := response.Check(client.Call(ctx, addr, &remoting.Command{Code: protocol.ControllerGetMetadataInfo}))
	if err != nil {
		return nil, err
	}
	var m protocol.ControllerMetadata
	if err := header.Decode(resp.Fields, &m); err != nil {
		return nil, err
	}
	for peer := range strings.SplitSeq(m.Peers, ";") {
		if _, server, _ := strings.Cut(peer, ":"); isHostPort(server) && len(servers) < maxNodes {
			servers = append(servers, server)
		}
	}
	return servers, nil
}

// RunsWith reports whether a controller at addr belongs to a cluster of which self is a member, too. Both are
// HOST:PORT.
func RunsWith(ctx context.Context, client *remoting.Client, addr, self string) bool {
	servers, err := ServersAt(ctx, client, addr)
	return err == nil && slices.Contains(servers, self)
}
