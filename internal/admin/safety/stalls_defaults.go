// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// StallsWithDefaults returns warnings about the consumer groups that could stop sends or deliveries if the masters of a
// target had Goddard's defaults. A master that has them already adds none. If some masters fail, the result has the
// warnings of the others.
func StallsWithDefaults(ctx context.Context, a *admin.Conn, t admin.Target) (Warnings, error) {
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	change := &protocol.ProposedChange{Settings: map[string]string{config.DefaultsKey: config.SafeDefaults}}
	body := javajson.Marshal(change, javajson.Standard)
	answers, err := admin.Each("check the consumer groups", masters, func(b admin.Broker) (*protocol.Assessment, error) {
		req := &remoting.Command{Code: protocol.PreviewChange, Body: body}
		answer, err := admin.Fetch[protocol.Assessment](ctx, a, b.Addr, req, "the assessment")
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return assessJava(ctx, a, b)
		}
		return answer, err
	})
	var c Costs
	for _, one := range answers {
		if one != nil {
			c.Add(one)
		}
	}
	return slices.Concat(c.backlogs(), c.differentFilters()), err
}

// farBehind is the age of the last consumed message from which a group with members does not keep up.
const farBehind = time.Hour

// assessJava finds the stalls of a Java broker, from the progress and the members of its groups.
func assessJava(ctx context.Context, a *admin.Conn, b admin.Broker) (*protocol.Assessment, error) {
	list, err := groupadmin.ConsumeStatsAt(ctx, a, b.Addr, false)
	if err != nil {
		return nil, err
	}
	found := new(protocol.Assessment)
	for _, byGroup := range list.ConsumeStatsList {
		for group, topics := range byGroup {
			if len(topics) == 0 {
				continue
			}
			members, err := groupadmin.ReadMembers(ctx, a, admin.Target{Cluster: b.Cluster, Broker: b.Name}, group)
			if err != nil {
				return nil, err
			}
			if members.Model == protocol.Broadcasting {
				continue
			}
			for _, stats := range topics {
				if err := addBacklog(ctx, a, b, &found.Stalls, group, members, stats); err != nil {
					return nil, err
				}
			}
			addDifferentFilters(&found.Stalls, group, groupadmin.Consumers(ctx, a, members, group, false))
		}
	}
	return found, nil
}

// addBacklog adds the unread messages of a group in one topic, unless the group keeps up or is abandoned. An abandoned group
// has no member that reads the topic, and has lost messages to retention already.
func addBacklog(
	ctx context.Context, a *admin.Conn, b admin.Broker, to *protocol.Stalls,
	group string, members *groupadmin.Members, stats protocol.ConsumeStats,
) error {
	var topic string
	var unread int64
	for queue, progress := range stats.OffsetTable {
		topic = queue.Topic
		reads := members.Subscriptions[topic] != nil
		keepsUp := reads && time.Since(time.UnixMilli(progress.LastTimestamp)) < farBehind
		if progress.ConsumerOffset >= progress.BrokerOffset || keepsUp {
			continue
		}
		if !reads {
			first, err := firstOffset(ctx, a, b, queue)
			if err != nil || progress.ConsumerOffset < first {
				return err
			}
		}
		unread += progress.BrokerOffset - progress.ConsumerOffset
	}
	if unread > 0 {
		to.AddBacklog(group, topic, unread)
	}
	return nil
}

func firstOffset(ctx context.Context, a *admin.Conn, b admin.Broker, queue protocol.MessageQueue) (int64, error) {
	req := &remoting.Command{Code: protocol.GetMinOffset, Header: header.Of(&protocol.QueueHeader{Topic: queue.Topic, QueueID: queue.QueueID})}
	resp, err := a.Ask(ctx, b.Addr, req)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(resp.Fields.Text("offset"), 10, 64)
}

// addDifferentFilters adds the topics for which the members of a group report different filters.
func addDifferentFilters(to *protocol.Stalls, group string, members []groupadmin.Consumer) {
	filters := map[string]string{}
	for _, member := range members {
		if member.Info == nil {
			continue
		}
		for _, s := range member.Info.SubscriptionSet {
			if s == nil {
				continue
			}
			filter := s.SubString
			if len(s.TagsSet) > 0 {
				filter = strings.Join(slices.Sorted(slices.Values(s.TagsSet)), "||")
			}
			if other, seen := filters[s.Topic]; seen && other != filter {
				to.AddDifferentFilters(group, s.Topic)
			}
			filters[s.Topic] = filter
		}
	}
}
