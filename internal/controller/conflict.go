// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// After Recover, the servers that were left out still have the old list of controllers. If most of them return, they
// could elect a leader of their own, and two clusters would accept messages. The same could happen if Recover was used
// on two servers, or while the others were only stopped. So each server asks the others before it takes part, and stops
// if the cluster has continued without it. It keeps asking the servers that have not answered.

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

// conflictWith returns why this server must not take part while another one runs that has answered h; nil: it can. If
// both run already, only one of them has to stop.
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
	case !slices.Contains(ids, h.ClusterID) && (!running || s.ID > h.ClusterID):
		return fmt.Errorf("'goddard cluster recover' was used at this server and at %s. "+
			"Only one of them can continue: stop the other one, or %s", addr, join)
	}
	return nil
}

// conflictFinder asks the other servers whether the cluster has continued without this server.
type conflictFinder struct {
	view   *view
	prober *prober
	join   []string // Config.Join
	dir    string   // Config.Dir, which the error messages name.
}

// findConflict asks all other controllers, also those of former clusters and of --join, and returns an error if this
// server must not take part. asked contains the addresses that have answered before. They are not asked again. running
// is whether this server takes part already.
func (cf *conflictFinder) findConflict(ctx context.Context, state *State, asked map[string]bool, running bool) error {
	addrs := slices.Clone(cf.join) // the others may have moved
	for _, n := range state.Nodes {
		if n.ID != cf.view.id {
			addrs = append(addrs, n.Addr)
		}
	}
	for _, f := range state.Former {
		addrs = append(addrs, f.Servers...)
	}
	slices.Sort(addrs)
	addrs = slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return asked[addr] })
	var mu sync.Mutex
	var asking sync.WaitGroup
	conflicts := make([]error, len(addrs))
	for i, addr := range addrs {
		asking.Go(func() {
			h, err := cf.prober.inquire(ctx, addr, "")
			mu.Lock()
			defer mu.Unlock()
			if err == nil && h.NodeID != int64(cf.view.id) && h.ClusterID != "" { // "": it does not take part yet
				asked[addr] = true
				conflicts[i] = state.conflictWith(addr, cf.dir, &h, running)
			}
		})
	}
	asking.Wait()
	return cmp.Or(conflicts...)
}

// conflictInterval is how often a server asks the servers that have not answered yet. During the first interval after
// its start, it asks more often, because servers usually start together.
const conflictInterval = 10 * time.Second

// watchConflicts repeats findConflict until it finds a conflict, or ctx ends. So it also finds servers that start after
// this server, or that become reachable later.
func (cf *conflictFinder) watchConflicts(ctx context.Context, asked map[string]bool) error {
	started := time.Now()
	for ctx.Err() == nil {
		cf.view.mu.Lock()
		state := &State{ID: cf.view.state.ID, Former: cf.view.state.Former, Nodes: cf.view.nodesLocked()}
		cf.view.mu.Unlock()
		if conflict := cf.findConflict(ctx, state, asked, true); conflict != nil {
			return conflict
		}
		pause := conflictInterval
		if time.Since(started) < conflictInterval {
			pause = joinTimeout
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
	return nil
}

// RunsWith reports whether a controller at addr belongs to a cluster of which self is a member, too. Both are
// HOST:PORT.
func RunsWith(ctx context.Context, client *remoting.Client, addr, self string) bool {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	resp, err := client.Call(ctx, addr, &remoting.Command{Code: protocol.ControllerGetMetadataInfo})
	var m protocol.ControllerMetadata
	return err == nil && resp.Code == protocol.Success && header.Decode(resp.Fields, &m) == nil &&
		strings.Contains(m.Peers, ":"+self+";")
}
