// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ConsumeDirectly sends a message to one member of a group, which consumes it now, outside of its queues. Offsets do not change. If client is "",
// any member consumes it.
func ConsumeDirectly(ctx context.Context, a *admin.Conn, m *Stored, group, client string) (*protocol.ConsumeDirectlyResult, string, error) {
	// The broker with the message reads it, and forwards it to a member that is connected to this broker.
	from := admin.Target{Broker: m.Broker}
	if _, err := groupadmin.Group(ctx, a, from, group); err != nil {
		return nil, "", err
	}
	members, err := groupadmin.ReadMembers(ctx, a, from, group)
	if err != nil {
		return nil, "", err
	}
	if client == "" && len(members.Clients) > 0 {
		client = slices.Min(slices.Collect(maps.Keys(members.Clients)))
	}
	if _, ok := members.Clients[client]; !ok {
		return nil, "", fmt.Errorf("client %q: %w %s at broker %s", client, groupadmin.ErrNoMember, group, m.Broker)
	}
	resp, err := a.Ask(ctx, members.Brokers[client].Addr, &remoting.Command{Code: protocol.ConsumeMessageDirectly, Header: header.Of(
		&protocol.ConsumeDirectlyRequest{ConsumerGroup: group, ClientID: client, MsgID: m.OffsetID(), Topic: string(m.Topic)})})
	if err != nil {
		return nil, client, fmt.Errorf("consume message %s in client %s: %w", m.ID(), client, err)
	}
	result, err := admin.Read[protocol.ConsumeDirectlyResult](resp, "the result of client "+client)
	return result, client, err
}

// TrackState is what a group has done with a message.
type TrackState string

// The states, with RocketMQ's names (TrackType).
const (
	TrackConsumed    TrackState = "CONSUMED"
	TrackFiltered    TrackState = "CONSUMED_BUT_FILTERED" // the group's filter excludes it
	TrackPull        TrackState = "PULL"                  // the group pulls by itself: it is unknown whether it has consumed the message
	TrackBroadcast   TrackState = "CONSUME_BROADCASTING"  // its members store their offsets themselves
	TrackNotConsumed TrackState = "NOT_CONSUME_YET"
	TrackOffline     TrackState = "NOT_ONLINE" // the group has no members
	TrackUnknown     TrackState = "UNKNOWN"
)

// Track is the state of one group.
type Track struct {
	Group string
	State TrackState
	Err   error // why the state is unknown
}

// Tracks returns what each consumer group of the message's topic has done with it.
func Tracks(ctx context.Context, a *admin.Conn, m *Stored) ([]Track, error) {
	groups, err := topicadmin.TopicGroups(ctx, a, admin.Target{}, string(m.Topic))
	if err != nil {
		return nil, err
	}
	var names []groupadmin.GroupName
	for _, g := range groups {
		names = append(names, groupadmin.GroupName(g))
	}
	return admin.Each("ask for the groups of the message", names, func(g groupadmin.GroupName) (Track, error) {
		state, err := track(ctx, a, m, string(g))
		return Track{string(g), state, err}, nil
	})
}

func track(ctx context.Context, a *admin.Conn, m *Stored, group string) (TrackState, error) {
	members, err := groupadmin.ReadMembers(ctx, a, admin.AllClusters, group)
	if err != nil {
		return TrackUnknown, err
	}
	switch {
	case len(members.Clients) == 0:
		return TrackOffline, nil
	case members.Model == protocol.Broadcasting:
		return TrackBroadcast, nil
	case members.Type == protocol.ConsumeActively:
		return TrackPull, nil
	case members.Type != protocol.ConsumePassively:
		return TrackUnknown, nil
	}
	masters, err := a.Readable(ctx, admin.Target{Broker: m.Broker})
	if err != nil {
		return TrackUnknown, err
	}
	progress, err := groupadmin.ProgressAt(ctx, a, masters[0], group, string(m.Topic))
	if err != nil {
		return TrackUnknown, err
	}
	if progress.OffsetTable[protocol.MessageQueue{BrokerName: m.Broker, QueueID: m.QueueID, Topic: string(m.Topic)}].ConsumerOffset <= m.QueueOffset {
		return TrackNotConsumed, nil
	}
	if s := members.Subscriptions[string(m.Topic)]; s != nil && len(s.TagsSet) > 0 && !slices.Contains(s.TagsSet, m.Tag()) && !slices.Contains(s.TagsSet, protocol.SubscribeAll) {
		return TrackFiltered, nil
	}
	return TrackConsumed, nil
}
