// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// queries serves the requests that do not change the view. Its handlers do not use the goroutine of consensus.
type queries struct {
	view  *view
	links *links
	stop  stopNotice
}

// replicaInfo serves 1004.
func (qs *queries) replicaInfo(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.ReplicaInfoRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	qs.view.mu.Lock()
	defer qs.view.mu.Unlock()
	g := qs.view.state.Group(q.BrokerName)
	if g == nil {
		return nil, protocol.Errorf(protocol.ControllerBrokerMetadataNotExist, "Broker metadata is not existed")
	}
	info := masterInfo(g)
	return &remoting.Command{Header: header.Of(&info), Body: syncStateSet(g)}, nil
}

// metadata serves 1005.
func (qs *queries) metadata(*remoting.Exchange) (*remoting.Command, error) {
	qs.view.mu.Lock()
	defer qs.view.mu.Unlock()
	m := &protocol.ControllerMetadata{
		Group:      qs.view.clusterNameLocked(),
		LeaderAddr: qs.view.leaderAddrLocked(),
		IsLeader:   qs.view.isLeader,
	}
	if m.LeaderAddr != "" {
		m.LeaderID = nodeName(qs.view.leader)
	}
	for _, n := range qs.view.nodesLocked() {
		m.Peers += fmt.Sprintf("%s:%s;", nodeName(n.ID), n.Addr)
	}
	return &remoting.Command{Header: header.Of(m)}, nil
}

// syncStateData serves 1006.
func (qs *queries) syncStateData(x *remoting.Exchange) (*remoting.Command, error) {
	var names []string
	if err := javajson.UnmarshalUntrusted(x.Request.Body, &names); err != nil {
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "body is not a list of broker names: %v", err)
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > maxReplicas {
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest,
			"the request has %d broker names, more than %d cannot exist", len(names), maxReplicas)
	}
	data := protocol.SyncStateData{Groups: map[string]protocol.GroupSyncState{}}
	qs.view.mu.Lock()
	for _, name := range names {
		if g := qs.view.state.Group(name); g != nil {
			data.Groups[name] = qs.groupStateLocked(g)
		}
	}
	qs.view.mu.Unlock()
	return &remoting.Command{Body: javajson.Marshal(&data, javajson.Standard)}, nil
}

func (qs *queries) groupStateLocked(g *Group) protocol.GroupSyncState {
	info := masterInfo(g)
	s := protocol.GroupSyncState{InSync: []protocol.ReplicaState{}, NotInSync: []protocol.ReplicaState{},
		MasterID:   info.MasterID,
		MasterAddr: info.MasterAddr, MasterEpoch: g.Epoch, SyncStateSetEpoch: g.SetEpoch}
	for _, r := range g.Replicas {
		now := time.Now()
		last := qs.view.live.contactOf(now, g, r)
		replica := protocol.ReplicaState{Alive: qs.view.live.Alive(now, g, r), BrokerAddr: r.Addr, BrokerID: r.ID,
			BrokerName: g.Name,
			Epoch:      last.Epoch, LogEnd: last.LogEnd, Suspect: r.Suspect}
		formats := qs.view.live.formatsOf(g, r)
		replica.Format, replica.StoredFormat = formats.Format, formats.StoredFormat
		if n := qs.view.state.ServerOf(r); n != nil {
			replica.Server = qs.view.addrOfNode(*n)
		}
		if g.IsInSync(r.ID) {
			replica.Lacks = string(qs.view.live.missingInGroup(now, g, r))
			s.InSync = append(s.InSync, replica)
		} else if replica.Alive || g.successorOf(r) == nil {
			s.NotInSync = append(s.NotInSync, replica)
		}
	}
	return s
}
