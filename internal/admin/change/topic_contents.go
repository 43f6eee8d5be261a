// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"cmp"
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// reader is the progress of one group in a topic.
type reader struct {
	group    string
	queues   map[protocol.MessageQueue]protocol.OffsetWrapper
	filtered bool  // the group has a filter for the topic
	retries  int64 // that are due. Only groups that pop keep their retries by topic
	arrived  int64 // is the sum of the ends of the queues and of their retry queues
}

// readersOf returns the progress of the groups of a topic at a target. After an error, it is incomplete.
func readersOf(ctx context.Context, a *admin.Conn, t admin.Target, topic string) ([]reader, error) {
	groups, err := topicadmin.AwaitedGroups(ctx, a, t, topic)
	if err != nil {
		return nil, err
	}
	maxLight := int32(1) // The other topics of a group do not matter here.
	if protocol.IsLMQ(topic) {
		maxLight = 0
	}
	all, errs := make([]reader, len(groups)), make([]error, len(groups))
	parallel.Each(maxParallel, groups, func(i int, group string) {
		var progress *protocol.ConsumeStats
		progress, errs[i] = groupadmin.AtStake(ctx, a, t.Around(topic), group, maxLight)
		all[i] = reader{group: group, queues: map[protocol.MessageQueue]protocol.OffsetWrapper{}}
		if progress != nil {
			all[i].add(topic, progress)
		}
	})
	return all, cmp.Or(errs...)
}

// maxParallel is the number of groups whose progress is requested at the same time.
const maxParallel = 16

// add copies the queues of a topic and of its retries from the progress of the group.
func (r *reader) add(topic string, progress *protocol.ConsumeStats) {
	for q, offsets := range progress.OffsetTable {
		switch origin, _ := protocol.SplitPopRetryTopic(r.group, q.Topic); {
		case q.Topic == topic:
			r.queues[q] = offsets
			r.filtered = r.filtered || offsets.Matching != nil
		case origin == topic:
			r.retries += offsets.Lag()
		default:
			continue
		}
		r.arrived += offsets.BrokerOffset
	}
}

// unread returns the item for count unread messages of the reader.
func (r *reader) unread(count int64) Item {
	item := unreadOf(r.group, count)
	item.IgnoresFilter = r.filtered
	return item
}

// waitingFor returns what waits for a topic at some masters. After an error, the counts may be too low.
func waitingFor(ctx context.Context, a *admin.Conn, masters []admin.Broker, topic string) (sum messageadmin.Waiting, err error) {
	counts, err := admin.Each("count what waits for topic "+topic, masters, func(b admin.Broker) (messageadmin.Waiting, error) {
		return messageadmin.WaitingAt(ctx, a, b, topic)
	})
	for _, c := range counts {
		sum.Timed += c.Timed
		sum.Delayed += c.Delayed
		sum.Transactions += c.Transactions
		sum.Unknown += c.Unknown
	}
	return sum, err
}

// doubtWaiting warns of the messages that waitingFor has not counted, for a change that loses them.
func (p *Plan) doubtWaiting(topic string, waiting messageadmin.Waiting, err error) {
	p.doubt(err)
	if waiting.Unknown > 0 {
		p.Warn(safety.Unchecked, protocol.Say("the brokers cannot tell how many of their %d delayed messages wait for topic %s",
			waiting.Unknown, topic))
	}
}

// loseKept adds the removed messages that their topic keeps although they are consumed.
func (p *Plan) loseKept(ctx context.Context, topic string, removed []topicadmin.QueueSpan) {
	if protocol.IsLMQ(topic) { // It has no settings.
		return
	}
	configs, err := topicadmin.TopicConfigs(ctx, p.Admin, p.Target, topic)
	p.doubt(err)
	var values int64
	var others []topicadmin.QueueSpan
	for _, s := range removed {
		if cfg := configs[s.Broker.Name]; cfg != nil && protocol.IsCompacted(cfg.Attributes) {
			values += s.Count()
		} else {
			others = append(others, s)
		}
	}
	// Only reading the topic would tell which offsets still have a value.
	p.Lose(Item{Kind: Values, Count: values, Text: protocol.Say("values that the compacted topic %s loses: at most %d", topic, values)})
	history, err := topicadmin.CountHistory(ctx, p.Admin, others, configs)
	p.doubt(err)
	p.Lose(Item{Kind: History, Count: history, Text: safety.LostHistory(topic, history)})
}
