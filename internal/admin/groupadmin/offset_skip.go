// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PlanSkipAll returns the changes by which a group skips all messages of a queue, or of the whole topic if queue is
// nil. In the whole topic, a group that pops also skips its retries. A group with deliver.to=all is refused, as brokers
// refuse PlanSkip for it.
func PlanSkipAll(
	ctx context.Context, a *admin.Conn, t admin.Target, group, topic string, queue *QueueRef,
) (*OffsetPlan, error) {
	configs, err := Group(ctx, a, t.Around(topic), group)
	if err != nil {
		return nil, err
	}
	for _, c := range configs {
		if c.DeliversToAll() {
			return nil, admin.Invalid("group %s has deliver.to=all, so each member has its own offsets: "+
				"move all of them with 'goddard offset reset'", group)
		}
	}
	plan, err := PlanReset(ctx, a, t, group, topic, queue, Position{Latest: true})
	if err != nil || queue != nil {
		return plan, err
	}
	var brokers []admin.Broker
	for i := range plan.Changes {
		brokers = append(brokers, plan.Changes[i].Broker)
	}
	for _, b := range slices.Compact(brokers) {
		progress, err := ProgressAt(ctx, a, b, group, "")
		if err != nil {
			return nil, err
		}
		for q, p := range progress.OffsetTable {
			if origin, mark := protocol.SplitPopRetryTopic(group, q.Topic); mark != protocol.NotRetried && origin == topic && p.ConsumerOffset < p.BrokerOffset {
				plan.Changes = append(plan.Changes, OffsetChange{
					Broker: b, Topic: q.Topic, QueueID: q.QueueID, From: max(p.ConsumerOffset, 0), To: p.BrokerOffset, End: p.BrokerOffset,
					ahead: finishedAhead{p.FinishedAhead(), p.PullOffset},
				})
				plan.at = nil // the time applies to one topic
			}
		}
	}
	return plan, nil
}
