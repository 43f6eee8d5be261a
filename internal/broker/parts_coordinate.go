// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the parts for coordinated groups, and their routes.

package broker

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume/coordinate"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (b *Broker) createCoordinator(_ context.Context, d *Deps) error {
	id := b.cfg.Load().Identity
	h := &clients.CoordinatedHandler{State: b.state, Background: b.background}
	saved, notes := coordinate.OpenSaved(b.mapDeps(d)), coordinate.OpenNotes(b.mapDeps(d))
	locator := b.newLocator()
	h.Coordinator = coordinate.New(coordinate.Deps{
		Logger:     b.log,
		Background: b.background,
		Broker:     id.Name,
		Masters:    locator.Masters,
		Refusal:    b.coordinatorRefusal,
		Listed:     func(group string) bool { return b.members.Consumers(group) != nil },
		Peers:      coordinatedPeers{b},
		Saved:      saved,
	})
	h.Rules = &coordinate.Rules{
		Groups:   b.groups,
		Members:  b.members,
		HasQuota: b.rates.Limits,
		Ready:    b.coordinatorRefusal,
		HasLanes: func(group string) bool {
			family, _ := b.canary.Divider().Of(group)
			return family != nil && len(family.Lanes) > 0
		},
	}
	h.Rosters = &coordinate.Rosters{
		Broker:      id.Name,
		Members:     b.members,
		Rules:       h.Rules,
		Saved:       saved,
		Coordinates: h.Coordinator.Has,
		HasHeld:     b.cutover.HasHeld,
	}
	h.Offsets = &coordinate.Offsets{
		Rules:       h.Rules,
		Rosters:     h.Rosters,
		Topics:      b.topics,
		Table:       b.offsets,
		Notes:       notes,
		QueueRange:  b.store.QueueRange,
		Start:       b.newQueues.StartOffset,
		NoteFetch:   b.cutover.NoteFetch,
		StaleCommit: b.cutover.StaleCommit,
		Now:         d.Clock.Now,
	}
	b.coordinated = h

	groups := saved.Component()
	apply := groups.Apply
	groups.Apply = func(change []byte, physicalOffset int64) error {
		if b.mirrors() { // The reason is that of unlessMirror.
			return nil
		}
		return apply(change, physicalOffset)
	}
	groups.Restore = b.unlessMirror(groups.Restore)
	groups.Run = h.Coordinator.Run
	b.state.Add(groups, notes.Component())
	return nil
}

// coordinatorRefusal returns why the broker serves no coordinated group now, or nil.
func (b *Broker) coordinatorRefusal() error {
	if refusal := b.state.Term().Refusal(); refusal != nil {
		return protocol.Errorf(protocol.ServiceNotAvailable, "%s", refusal.Remark)
	}
	if !b.role.Leads() {
		return role.ErrFollower
	}
	if b.format.Finished() < dataformat.Full {
		return protocol.Errorf(protocol.ServiceNotAvailable, "%v", dataformat.ErrNotFinished)
	}
	return nil
}

// coordinatedPeers implements coordinate.Peers.
type coordinatedPeers struct{ b *Broker }

func (p coordinatedPeers) Publish(ctx context.Context, broker, addr string, r *protocol.Roster) (*protocol.RosterReceipt, error) {
	if rosters := p.b.coordinated.Rosters; broker == rosters.Broker {
		return rosters.Apply(r)
	}
	receipt := new(protocol.RosterReceipt)
	return receipt, p.ask(ctx, addr, protocol.PublishRoster, r, receipt)
}

func (p coordinatedPeers) Saved(ctx context.Context, addr, group string) (*protocol.SavedGroup, error) {
	saved := new(protocol.SavedGroup)
	if err := p.ask(ctx, addr, protocol.GetSavedGroup, &protocol.GroupMember{Group: group}, saved); err != nil {
		return nil, err
	}
	return saved, nil
}

func (p coordinatedPeers) ask(ctx context.Context, addr string, code int32, body, result any) error {
	if addr == "" {
		return errors.New("the broker group has no master")
	}
	resp, err := response.Check(p.b.client.Call(ctx, addr, &remoting.Command{Code: code, Body: javajson.Marshal(body, javajson.Bare)}))
	if err != nil {
		return err
	}
	return javajson.Unmarshal(resp.Body, result)
}

// coordinatedRoutes returns the routes of coordinated groups. Only servers send these requests, after they have checked
// the rights of their clients. A slave does not forward them, because a request to join can wait for minutes.
func (b *Broker) coordinatedRoutes() []router.Route {
	h, pool := b.coordinated, b.pools.Heartbeat
	access := router.Sub.On(router.Topic | router.Group)
	view := router.Get.On(router.Group)
	return []router.Route{
		{Code: protocol.JoinGroup, Name: "join group", Access: access, Handle: h.Join, Pool: pool},
		{Code: protocol.SyncGroup, Name: "sync group", Access: access, Handle: h.Sync, Pool: pool},
		{Code: protocol.GroupHeartbeat, Name: "group heartbeat", Access: access, Handle: h.Heartbeat, Pool: pool},
		{Code: protocol.LeaveGroup, Name: "leave group", Access: access, Handle: h.Leave, Pool: pool},
		{Code: protocol.PublishRoster, Name: "publish roster", Access: access, Handle: h.Publish, Pool: pool},
		{Code: protocol.GetSavedGroup, Name: "get saved group", Access: access, Handle: h.Saved, Pool: pool},
		{Code: protocol.CommitOffsets, Name: "commit offsets", Access: access, Handle: h.Commit, Pool: b.pools.Offset},
		{Code: protocol.FetchOffsets, Name: "fetch offsets", Access: access, Handle: h.Fetch, Pool: b.pools.Offset},
		{Code: protocol.DescribeCoordinatedGroup, Name: "describe coordinated group", Access: view, Handle: h.Describe, Pool: pool},
		{Code: protocol.ListCoordinatedGroups, Name: "list coordinated groups", Access: view, Handle: h.List, Pool: b.pools.Stats},
	}
}

// newLocator returns a Locator for the masters of this broker's cluster.
func (b *Broker) newLocator() *coordinator.Locator {
	fetch := func(ctx context.Context) (*protocol.ClusterInfo, error) {
		resp, err := response.Check(b.nameServers.Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo}))
		if err != nil {
			return nil, err
		}
		info := new(protocol.ClusterInfo)
		return info, javajson.Unmarshal(resp.Body, info)
	}
	return &coordinator.Locator{Cluster: b.cfg.Load().Identity.Cluster, Fetch: fetch}
}
