// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GroupSummary is the state of one group.
type GroupSummary struct {
	Name    string
	Members int
	Lag     int64         // messages to consume
	Waiting time.Duration // since the oldest of them was stored
	Rate    float64       // messages per second by which its offsets advance; at RocketMQ's brokers those that it pulls

	InFlight *int64 // messages of Lag that are popped and not acknowledged; nil if the group does not pop
}

// GroupSummaries returns the state of all groups, sorted by name. If some queries failed, the result contains the responses to the
// others.
func GroupSummaries(ctx context.Context, a *admin.Conn, t admin.Target) ([]GroupSummary, error) {
	all, err := summarize(ctx, a, t, func(string) bool { return true })
	names := make([]GroupName, len(all))
	for i := range all {
		names[i] = GroupName(all[i].Name)
	}
	members, membersErr := admin.Each("ask for the members", names, func(g GroupName) (*Members, error) {
		return ReadMembers(ctx, a, t, string(g))
	})
	for i, m := range members {
		if m != nil {
			all[i].Members = len(m.Clients)
		}
	}
	return all, errors.Join(err, membersErr)
}

// summarize is GroupSummaries for the groups that keep selects. It does not ask for the members.
func summarize(ctx context.Context, a *admin.Conn, t admin.Target, keep func(string) bool) ([]GroupSummary, error) {
	masters, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	groups, groupsErr := GroupsWithLight(ctx, a, t)
	stats, statsErr := admin.Each("ask for the progress of the groups", masters, func(b admin.Broker) (*protocol.ConsumeStatsList, error) {
		return consumeStatsAt(ctx, a, b.Addr, &protocol.BrokerConsumeStatsHeader{Committed: true, Waiting: true})
	})
	all := make([]GroupSummary, 0, len(groups))
	place := map[string]int{}
	for _, name := range admin.SortedKeys(groups) {
		if !keep(name) {
			continue
		}
		place[name] = len(all)
		all = append(all, GroupSummary{Name: name})
	}
	var behind []backlog
	for i, s := range stats {
		if s == nil {
			continue
		}
		for _, list := range s.ConsumeStatsList {
			for group, topics := range list {
				at, ok := place[group]
				if !ok {
					continue
				}
				for _, topic := range topics {
					lag, name := lagOf(&topic)
					all[at].Lag, all[at].Rate = all[at].Lag+lag, all[at].Rate+*cmp.Or(topic.CommittedTps, &topic.ConsumeTps)
					for _, p := range topic.OffsetTable {
						all[at].InFlight = protocol.AddInFlight(all[at].InFlight, p.PopInFlight)
					}
					if lag > 0 && topic.WaitingMs != nil {
						all[at].Waiting = max(all[at].Waiting, time.Duration(*topic.WaitingMs)*time.Millisecond)
					} else if lag > 0 {
						behind = append(behind, backlog{masters[i], group, name})
					}
				}
			}
		}
	}
	waits, waitsErr := admin.Each("ask how long messages wait", behind, func(b backlog) (time.Duration, error) { return waiting(ctx, a, b) })
	for i, w := range waits {
		at := place[behind[i].group]
		all[at].Waiting = max(all[at].Waiting, w)
	}
	return all, errors.Join(groupsErr, statsErr, waitsErr)
}

// lagOf returns the number of messages to consume in a topic, and the topic.
func lagOf(s *protocol.ConsumeStats) (lag int64, topic string) {
	for q, p := range s.OffsetTable {
		lag, topic = lag+p.Lag(), q.Topic
	}
	return lag, topic
}

// backlog is a group that has messages to consume in a topic at one broker.
type backlog struct {
	broker       admin.Broker
	group, topic string
}

func (b backlog) String() string {
	return fmt.Sprintf("group %s in topic %s at %s", b.group, b.topic, b.broker)
}

// waiting returns how long the oldest message of a backlog has been stored.
func waiting(ctx context.Context, a *admin.Conn, b backlog) (time.Duration, error) {
	spans, err := timeSpansAt(ctx, a, b.broker, b.group, b.topic)
	if err != nil || len(spans.ConsumeTimeSpanSet) == 0 {
		return 0, err
	}
	longest := slices.MaxFunc(spans.ConsumeTimeSpanSet, func(a, b protocol.QueueTimeSpan) int { return int(max(min(a.DelayTime-b.DelayTime, 1), -1)) })
	return time.Duration(longest.DelayTime) * time.Millisecond, nil
}
