// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// A server without a controller's id replaces the member at its address (membership.admit), and that member's data
// directory is then useless. So a start with the wrong directory must be refused before it joins:
//
//   - A server that belongs to no cluster describes its stores with messages in its request to join. The leader refuses
//     it if none of them is from this cluster, and one of their brokers could never register.
//   - A server that belongs to a cluster does not start at the address of a member of an unrelated one.
//
// A Visitor asks both questions before the server has opened any file.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// BroughtStore describes a store that has messages, at a server that wants to join. The body of CONTROLLER_JOIN is a
// JSON list of these.
type BroughtStore struct {
	// Group is the broker group that will use the store. It is "" for the first group of the cluster.
	Group string `json:"group,omitempty"`
	// ID is the id that a controller has assigned to its broker, or 0. It counts only without Cluster.
	ID int64 `json:"id,omitempty"`
	// Cluster is the id of the cluster in which its log began, or "" if the store does not tell.
	Cluster string `json:"cluster,omitempty"`
	// Instance is the Replica.Instance of the last start of its broker that the controllers have admitted.
	Instance string `json:"instance,omitempty"`
}

// ErrForeignDirectory is the error of a server whose data directory is not one of the cluster in --join.
var ErrForeignDirectory = errors.New("the data directory does not belong to the cluster")

// foreignDirectory returns ErrForeignDirectory with its cause and the remedy.
func foreignDirectory(addr, cause string) error {
	return fmt.Errorf("%w of %s: %s. Correct --data. If this server has lost its data, use an empty directory", ErrForeignDirectory, addr, cause)
}

// knows reports whether a store may have been a replica in this cluster. Several signs count, because the id of a log
// stays when a new cluster is created from it, and a recovered cluster may not know the last start of a broker.
func (s *State) knows(b BroughtStore) bool {
	if b.Cluster != "" && s.isCluster(b.Cluster) {
		return true
	}
	g := s.Group(cmp.Or(b.Group, s.DefaultGroup))
	switch {
	case g == nil:
		return false
	case b.Instance != "" && g.withInstance(b.Instance) != nil:
		return true
	}
	return b.Cluster == "" && g.Replica(b.ID) != nil // A Java broker or an early release has written the store.
}

// checkBrought returns a *protocol.Error if a server with these stores must not join. The servers of a mirror check
// their directories against its source instead.
func (s *State) checkBrought(stores []BroughtStore) error {
	if s.Mirror != nil || slices.ContainsFunc(stores, s.knows) {
		return nil
	}
	for _, b := range stores {
		if g := s.Group(cmp.Or(b.Group, s.DefaultGroup)); g != nil && g.Epoch > 0 {
			return protocol.Errorf(protocol.ControllerInvalidReplicas,
				"it has the messages of a single server, a backup or another cluster, and broker group %s already has others", g.Name)
		}
	}
	return nil
}

// checkBroughtIn is like State.checkBrought for the body of a request to join.
func (v *view) checkBroughtIn(body []byte) error {
	if len(body) == 0 {
		return nil
	}
	var stores []BroughtStore
	if len(body) > maxRequest || json.Unmarshal(body, &stores) != nil {
		return protocol.Errorf(protocol.ControllerInvalidRequest, "the list of stores is invalid, or has more than %d bytes", maxRequest)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.state.checkBrought(stores)
}

// maxBrought is the number of stores that a server describes, so that the list stays below maxRequest.
const maxBrought = 100

// encodeBrought returns the body of a request to join.
func encodeBrought(stores []BroughtStore) []byte {
	if len(stores) == 0 {
		return nil
	}
	body, _ := json.Marshal(stores[:min(len(stores), maxBrought)]) // Strings and numbers cannot fail.
	return body
}

// Visitor asks the servers in --join about the data directory of a server that does not run. It changes nothing,
// neither here nor in the cluster. Servers that do not answer within a second have no objection.
type Visitor struct {
	FS vfs.FS
	// Dir, Join and Brought are as in Config.
	Dir     string
	Join    []string
	Brought []BroughtStore
	Client  *remoting.Client
	// IsOwnAddr reports whether the server would answer at a HOST:PORT.
	IsOwnAddr func(ctx context.Context, addr string) bool
}

// saved returns the id of the server and the last snapshot, or nil if the server belongs to no cluster. ok is false if
// its files are damaged, in which case the server looks for its former cluster by itself.
func (v *Visitor) saved() (id uint64, state *State, ok bool) {
	var f savedState
	_, err := statefile.Sealed{FS: v.FS, Path: filepath.Join(v.Dir, stateFile)}.Read(func(b []byte) error {
		f = savedState{}
		return json.Unmarshal(b, &f)
	})
	switch {
	case err != nil:
		return 0, nil, !statefile.IsDamage(err)
	case f.ClusterID == "":
		return f.NodeID, nil, f.Former == nil
	}
	state = &State{ID: f.ClusterID}
	return f.NodeID, state, len(f.State) == 0 || json.Unmarshal(f.State, state) == nil
}

// CheckForeign returns ErrForeignDirectory if the directory must not be used in the cluster of Join.
func (v *Visitor) CheckForeign(ctx context.Context) error {
	switch id, state, ok := v.saved(); {
	case !ok:
		return nil
	case state == nil:
		return v.checkStores(ctx)
	default:
		return v.checkCluster(ctx, id, state)
	}
}

// checkStores asks whether the leader would accept the stores of a server that belongs to no cluster.
func (v *Visitor) checkStores(ctx context.Context) error {
	if len(v.Brought) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	refusals := make([]error, len(v.Join))
	var asking sync.WaitGroup
	for i, addr := range v.Join {
		asking.Go(func() {
			q := header.Of(&protocol.ControllerJoinRequest{Check: true})
			resp, err := v.Client.Call(ctx, addr, &remoting.Command{Code: protocol.ControllerJoin, Header: q, Body: encodeBrought(v.Brought)})
			if err == nil && resp.Code == protocol.ControllerInvalidReplicas {
				refusals[i] = foreignDirectory(addr, resp.Remark)
			}
		})
	}
	asking.Wait()
	return cmp.Or(refusals...)
}

// checkCluster returns an error if a working cluster expects one of its own members at the address of this server.
//
// An unrelated answer alone proves nothing: that server may be the one with the wrong directory, or --join may name a
// machine that serves another cluster by now.
func (v *Visitor) checkCluster(ctx context.Context, id uint64, state *State) error {
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	isRelated := func(h protocol.ControllerJoinResponse) bool {
		return slices.ContainsFunc(strings.Split(h.ClusterIDs, ";"), state.isCluster)
	}
	answers := v.identifyAll(asking, id, func(h protocol.ControllerJoinResponse) {
		if isRelated(h) {
			cancel() // A usual start does not wait for servers that are down.
		}
	})
	if slices.ContainsFunc(answers, isRelated) {
		return nil
	}
	for i, h := range answers {
		if !h.HasLeader {
			continue
		}
		members, _ := ServersAt(ctx, v.Client, v.Join[i])
		for _, addr := range members {
			if v.IsOwnAddr(ctx, addr) {
				return foreignDirectory(v.Join[i], "it is that of a server of another cluster, and this cluster has its own member at "+addr)
			}
		}
	}
	return nil
}

// CheckReplaced returns the error with which a start would end because the cluster has continued without this directory.
func (v *Visitor) CheckReplaced(ctx context.Context) error {
	id, state, ok := v.saved()
	if !ok || state == nil {
		return nil
	}
	for i, h := range v.identifyAll(ctx, id, func(protocol.ControllerJoinResponse) {}) {
		if h.ClusterID == "" {
			continue
		}
		if err := state.conflictWith(v.Join[i], v.Dir, &h, false); err != nil {
			return err
		}
	}
	return nil
}

// identifyAll returns the answer of each server in Join, or a zero value for it. It also passes each answer to the
// function answered, concurrently.
func (v *Visitor) identifyAll(ctx context.Context, id uint64, answered func(protocol.ControllerJoinResponse)) []protocol.ControllerJoinResponse {
	answers := make([]protocol.ControllerJoinResponse, len(v.Join))
	var asking sync.WaitGroup
	for i, addr := range v.Join {
		asking.Go(func() {
			if h, err := identify(ctx, v.Client, addr, int64(id)); err == nil {
				answers[i] = h
				answered(h)
			}
		})
	}
	asking.Wait()
	return answers
}
