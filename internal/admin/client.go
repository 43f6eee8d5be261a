// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Client is one client in a group. A process that consumes in two groups is listed twice.
type Client struct {
	protocol.Connection
	Group    string
	Producer bool
	Seen     int64 // time of the last heartbeat of a producer, ms; 0 for consumers
}

// groupName is a group, for each.
type groupName string

func (g groupName) String() string { return "group " + string(g) }

// Clients returns the connected producers and consumers, sorted by group and client id. If some queries failed, the result contains
// the responses to the others.
func (a *Admin) Clients(ctx context.Context, t Target) ([]Client, error) {
	groups, groupsErr := a.Groups(ctx, t)
	if groups == nil {
		return nil, groupsErr
	}
	var names []groupName
	for name := range groups {
		names = append(names, groupName(name))
	}
	members, membersErr := each("ask for the members", names, func(g groupName) (*Members, error) { return a.Members(ctx, t, string(g)) })
	var all []Client
	for i, m := range members {
		if m != nil {
			for _, c := range m.Clients {
				all = append(all, Client{Connection: c, Group: string(names[i])})
			}
		}
	}
	producers, producersErr := a.Producers(ctx, t)
	all = append(all, producers...)
	slices.SortFunc(all, func(a, b Client) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.ClientID, b.ClientID))
	})
	return all, errors.Join(groupsErr, membersErr, producersErr)
}

// Producers returns the connected producers, sorted by group and client id.
func (a *Admin) Producers(ctx context.Context, t Target) ([]Client, error) {
	masters, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	tables, err := each("ask for the producers", masters, func(b Broker) (*protocol.ProducerTable, error) {
		resp, err := a.ask(ctx, b.Addr, &remoting.Command{Code: protocol.GetAllProducerInfo})
		if err != nil {
			return nil, err
		}
		return read[protocol.ProducerTable](resp, "the producers")
	})
	type key struct{ group, id string }
	found := map[key]Client{}
	for _, table := range tables {
		if table == nil {
			continue
		}
		for group, list := range table.Data {
			for _, p := range list {
				found[key{group, p.ClientID}] = Client{Group: group, Producer: true, Seen: p.LastUpdateTimestamp, Connection: protocol.Connection{
					ClientAddr: strings.TrimPrefix(p.RemoteIP, "/"), ClientID: p.ClientID, Language: p.Language, Version: p.Version,
				}}
			}
		}
	}
	all := slices.Collect(maps.Values(found))
	slices.SortFunc(all, func(a, b Client) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.ClientID, b.ClientID))
	})
	return all, err
}

// Consumer is a member of a group with its own report.
type Consumer struct {
	protocol.Connection
	Info *protocol.ConsumerRunningInfo // nil if the client did not respond
	Err  error                         // why not
}

// Consumers returns the state of each member of a group, sorted by client id. With stacks, the reports contain stack traces. A member
// that does not respond is in the result with the reason.
func (a *Admin) Consumers(ctx context.Context, members *Members, group string, stacks bool) []Consumer {
	all := make([]Consumer, 0, len(members.Clients))
	var ids []groupName
	for _, id := range slices.Sorted(maps.Keys(members.Clients)) {
		all = append(all, Consumer{Connection: members.Clients[id]})
		ids = append(ids, groupName(id))
	}
	// The errors are in the results.
	_, _ = each("ask the members", ids, func(id groupName) (bool, error) {
		i := slices.Index(ids, id)
		all[i].Info, all[i].Err = a.runningInfo(ctx, members.brokers[string(id)], group, string(id), stacks)
		return true, nil
	})
	return all
}

func (a *Admin) runningInfo(ctx context.Context, b Broker, group, client string, stacks bool) (*protocol.ConsumerRunningInfo, error) {
	resp, err := a.ask(ctx, b.Addr, &remoting.Command{Code: protocol.GetConsumerRunningInfo, Header: header.Of(
		&protocol.RunningInfoRequest{ConsumerGroup: group, ClientID: client, JstackEnable: stacks})})
	if err != nil {
		return nil, fmt.Errorf("ask client %s: %w", client, err)
	}
	return read[protocol.ConsumerRunningInfo](resp, "the state of client "+client)
}

// ErrNoMember is wrapped by the error about a client that is not a connected member of a group.
var ErrNoMember = errors.New("no connected member of the group")

// ConsumeDirectly sends a message to one member of a group, which consumes it now, outside of its queues. Offsets do not change. If client is "",
// any member consumes it.
func (a *Admin) ConsumeDirectly(ctx context.Context, m *Stored, group, client string) (*protocol.ConsumeDirectlyResult, string, error) {
	// The broker with the message reads it, and forwards it to a member that is connected to this broker.
	from := Target{Broker: m.Broker}
	if _, err := a.Group(ctx, from, group); err != nil {
		return nil, "", err
	}
	members, err := a.Members(ctx, from, group)
	if err != nil {
		return nil, "", err
	}
	if client == "" && len(members.Clients) > 0 {
		client = slices.Min(slices.Collect(maps.Keys(members.Clients)))
	}
	if _, ok := members.Clients[client]; !ok {
		return nil, "", fmt.Errorf("client %q: %w %s at broker %s", client, ErrNoMember, group, m.Broker)
	}
	resp, err := a.ask(ctx, members.brokers[client].Addr, &remoting.Command{Code: protocol.ConsumeMessageDirectly, Header: header.Of(
		&protocol.ConsumeDirectlyRequest{ConsumerGroup: group, ClientID: client, MsgID: m.OffsetID(), Topic: string(m.Topic)})})
	if err != nil {
		return nil, client, fmt.Errorf("consume message %s in client %s: %w", m.ID(), client, err)
	}
	result, err := read[protocol.ConsumeDirectlyResult](resp, "the result of client "+client)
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
func (a *Admin) Tracks(ctx context.Context, m *Stored) ([]Track, error) {
	groups, err := a.TopicGroups(ctx, Target{}, string(m.Topic))
	if err != nil {
		return nil, err
	}
	var names []groupName
	for _, g := range groups {
		names = append(names, groupName(g))
	}
	return each("ask for the groups of the message", names, func(g groupName) (Track, error) {
		state, err := a.track(ctx, m, string(g))
		return Track{string(g), state, err}, nil
	})
}

func (a *Admin) track(ctx context.Context, m *Stored, group string) (TrackState, error) {
	members, err := a.Members(ctx, AllClusters, group)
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
	masters, err := a.Readable(ctx, Target{Broker: m.Broker})
	if err != nil {
		return TrackUnknown, err
	}
	progress, err := a.progressAt(ctx, masters[0], group, string(m.Topic))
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
