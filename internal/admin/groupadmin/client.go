// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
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

// GroupName is a group, for each.
type GroupName string

func (g GroupName) String() string { return "group " + string(g) }

// Clients returns the connected producers and consumers, sorted by group and client id. If some queries failed, the result contains
// the responses to the others.
func Clients(ctx context.Context, a *admin.Conn, t admin.Target) ([]Client, error) {
	groups, groupsErr := GroupsWithLight(ctx, a, t)
	if groups == nil {
		return nil, groupsErr
	}
	var names []GroupName
	for name := range groups {
		names = append(names, GroupName(name))
	}
	members, membersErr := admin.Each("ask for the members", names, func(g GroupName) (*Members, error) { return ReadMembers(ctx, a, t, string(g)) })
	var all []Client
	for i, m := range members {
		if m != nil {
			for _, c := range m.Clients {
				all = append(all, Client{Connection: c, Group: string(names[i])})
			}
		}
	}
	producers, producersErr := Producers(ctx, a, t)
	all = append(all, producers...)
	slices.SortFunc(all, func(a, b Client) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.ClientID, b.ClientID))
	})
	return all, errors.Join(groupsErr, membersErr, producersErr)
}

// Producers returns the connected producers, sorted by group and client id.
func Producers(ctx context.Context, a *admin.Conn, t admin.Target) ([]Client, error) {
	masters, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	tables, err := admin.Each("ask for the producers", masters, func(b admin.Broker) (*protocol.ProducerTable, error) {
		req := &remoting.Command{Code: protocol.GetAllProducerInfo}
		return admin.Fetch[protocol.ProducerTable](ctx, a, b.Addr, req, "the producers")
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
	Group string                        `json:"-"`
	Info  *protocol.ConsumerRunningInfo // nil if the client did not respond
	Err   error                         // why not
}

// Silent reports whether the member has not responded in time. One that refuses the request is not silent.
func (m *Consumer) Silent() bool {
	return errors.Is(m.Err, context.DeadlineExceeded) || protocol.CodeOf(m.Err) == protocol.ConsumeMsgTimeout
}

// Consumers returns the state of each member of a group, sorted by client id. With stacks, the reports contain stack traces. A member
// that does not respond is in the result with the reason.
func Consumers(ctx context.Context, a *admin.Conn, members *Members, group string, stacks bool) []Consumer {
	all := make([]Consumer, 0, len(members.Clients))
	var ids []GroupName
	for _, id := range slices.Sorted(maps.Keys(members.Clients)) {
		all = append(all, Consumer{Connection: members.Clients[id], Group: group})
		ids = append(ids, GroupName(id))
	}
	// The errors are in the results.
	_, _ = admin.Each("ask the members", ids, func(id GroupName) (bool, error) {
		i := slices.Index(ids, id)
		if all[i].Language == remoting.LanguageHTTP.String() { // a server that pops for HTTP requests has no state to report
			all[i].Info = &protocol.ConsumerRunningInfo{SubscriptionSet: slices.Collect(maps.Values(members.Subscriptions))}
			return true, nil
		}
		all[i].Info, all[i].Err = runningInfo(ctx, a, members.Brokers[string(id)], group, string(id), stacks)
		return true, nil
	})
	return all
}

func runningInfo(ctx context.Context, a *admin.Conn, b admin.Broker, group, client string, stacks bool) (*protocol.ConsumerRunningInfo, error) {
	resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.GetConsumerRunningInfo, Header: header.Of(
		&protocol.RunningInfoRequest{ConsumerGroup: group, ClientID: client, JstackEnable: stacks})})
	if err != nil {
		return nil, fmt.Errorf("ask client %s: %w", client, err)
	}
	return admin.Read[protocol.ConsumerRunningInfo](resp, "the state of client "+client)
}

// ErrNoMember is wrapped by the error about a client that is not a connected member of a group.
var ErrNoMember = errors.New("no connected member of the group")
