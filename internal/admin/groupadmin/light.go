// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"fmt"
	"maps"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GroupsWithLight is Groups with the groups of light message queues that have members or offsets. Brokers store no
// settings for these groups.
func GroupsWithLight(ctx context.Context, a *admin.Conn, t admin.Target) (map[string]GroupConfigs, error) {
	omitted := new(atomic.Bool)
	groups, err := collectGroups(ctx, a, t, func(b admin.Broker) (groupTable, error) {
		stored, err := GroupsAt(ctx, a, b.Addr)
		if err != nil {
			return nil, err
		}
		light, complete, err := lightGroupsAt(ctx, a, b.Addr)
		if err == nil && !complete {
			omitted.Store(true)
		}
		maps.Copy(stored, light)
		return stored, err
	})
	if omitted.Load() {
		a.Notice("each broker lists only the %d groups of light message queues with the most unread messages",
			protocol.MaxLightGroups)
	}
	return groups, err
}

// lightGroupsAt returns the groups of light message queues at one broker. A Java broker returns
// some of its stored groups instead.
func lightGroupsAt(ctx context.Context, a *admin.Conn, addr string) (groups groupTable, complete bool, err error) {
	req := protocol.AllGroupConfigHeader{GroupSeq: new(int32(0)), MaxGroupNum: new(int32(1)), Light: true}
	resp, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.GetAllSubscriptionGroupConfig, Header: header.Of(&req)})
	if err != nil {
		return nil, false, err
	}
	var counts protocol.AllGroupConfigResponse
	if err := header.Decode(resp.Fields, &counts); err != nil {
		return nil, false, fmt.Errorf("read the number of groups: %w", err)
	}
	list, err := admin.Read[protocol.SubscriptionGroupWrapper](resp, "the groups of light message queues")
	if err != nil {
		return nil, false, err
	}
	return list.SubscriptionGroupTable, counts.Omitted == 0, nil
}

// SummedProgress is Progress for any number of light message queues. A broker at which the group has more than maxLight
// such queues returns their sum, as the topic protocol.AllLightQueues. With maxLight 0, nothing is summed.
func SummedProgress(
	ctx context.Context, a *admin.Conn, t admin.Target, group string, maxLight int32,
) (map[protocol.MessageQueue]protocol.OffsetWrapper, error) {
	stats, err := consumeStats(ctx, a, t, &protocol.ConsumeStatsHeader{ConsumerGroup: group, MaxLight: maxLight})
	if stats == nil {
		return nil, err
	}
	return stats.OffsetTable, err
}

// brokersOf returns the brokers that may have a topic. Light message queues have no route, and exist at every broker.
func brokersOf(ctx context.Context, a *admin.Conn, t admin.Target, topic string) ([]admin.Broker, error) {
	if protocol.IsLMQ(topic) {
		return a.Readable(ctx, t)
	}
	return a.MastersOfTopic(ctx, t, topic)
}
