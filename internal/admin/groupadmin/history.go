// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var errNoHistory = errors.New("this broker keeps no history of consumer groups: it is RocketMQ's, or needs an upgrade")

// History returns what a group has consumed at some masters, in their order. It fails unless all of them answer.
func History(ctx context.Context, a *admin.Conn, masters []admin.Broker, h *protocol.HistoryHeader) ([]*protocol.GroupHistory, error) {
	return admin.Each("ask for the history of group "+h.Group, masters, func(b admin.Broker) (*protocol.GroupHistory, error) {
		resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.GetGroupHistory, Header: header.Of(h)})
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return nil, errNoHistory
		}
		if err != nil {
			return nil, err
		}
		return admin.Read[protocol.GroupHistory](resp, "the history of the group")
	})
}

// planAsOf returns the changes that put a group back to where it was at a time. It leaves out the queues that the group
// has never read.
func planAsOf(ctx context.Context, a *admin.Conn, group, topic string, queues []queueState, at time.Time) ([]OffsetChange, error) {
	var masters []admin.Broker
	for _, q := range queues {
		masters = append(masters, q.broker)
	}
	masters = slices.Compact(masters)
	histories, err := History(ctx, a, masters, &protocol.HistoryHeader{Group: group, Topic: topic, From: at.UnixMilli(), Until: at.UnixMilli()})
	if err != nil {
		return nil, err
	}
	past := map[protocol.MessageQueue]protocol.QueueHistory{}
	for i, history := range histories {
		for _, q := range history.Queues {
			past[protocol.MessageQueue{BrokerName: masters[i].Name, Topic: q.Topic, QueueID: q.QueueID}] = q
		}
	}
	var changes []OffsetChange
	deleted := int64(0)
	for _, q := range queues {
		was, found := past[protocol.MessageQueue{BrokerName: q.broker.Name, Topic: topic, QueueID: q.id}]
		if !found {
			continue
		}
		if was.Since > at.UnixMilli() {
			return nil, admin.Invalid("the history of group %s in topic %s begins only at %s",
				group, topic, time.UnixMilli(was.Since).Format(time.RFC3339))
		}
		deleted += max(q.first-was.Position, 0)
		changes = append(changes, q.changeTo(topic, min(max(was.Position, q.first), q.end)))
	}
	if len(changes) == 0 {
		return nil, admin.Invalid("group %s has no history in topic %s: it has not read the topic, or it broadcasts or reads lite topics",
			group, topic)
	}
	if deleted > 0 {
		a.Notice("%d messages that group %s had yet to consume at that time are deleted", deleted, group)
	}
	return changes, nil
}
