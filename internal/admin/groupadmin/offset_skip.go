// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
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

// NoteRemainingRetries reports the result of RemainingRetries to the user, with the way to skip them.
func NoteRemainingRetries(ctx context.Context, a *admin.Conn, t admin.Target, plan *OffsetPlan, topic string) {
	due, mayWait := RemainingRetries(ctx, a, t, plan, topic)
	for _, retries := range admin.SortedKeys(due) {
		a.Notice("retries that are not skipped: %d; to skip them too, run 'goddard offset skip %s %s'", due[retries], plan.Group, retries)
	}
	if mayWait {
		a.Notice("messages that a pull consumer has failed still come again as retries, each after its delay; "+
			"'goddard offset skip %s %s' skips those that are due, of all topics", plan.Group, protocol.RetryTopic(plan.Group))
	}
}

// RemainingRetries returns which failed messages still come again after a plan that moves a group to the end of a topic.
// due has the retries of a group that pops, by retry topic. mayWait is true if a pull consumer may get retries.
// Errors are ignored, because the plan does not need the rights for these requests.
func RemainingRetries(
	ctx context.Context, a *admin.Conn, t admin.Target, plan *OffsetPlan, topic string,
) (due map[string]int64, mayWait bool) {
	group := plan.Group
	due = map[string]int64{}
	var brokers []admin.Broker
	for i := range plan.Changes {
		if b := plan.Changes[i].Broker; !slices.Contains(brokers, b) {
			brokers = append(brokers, b)
		}
	}
	for _, b := range brokers {
		progress, err := ProgressAt(ctx, a, b, group, "")
		if err != nil {
			continue
		}
		for q, p := range progress.OffsetTable {
			origin, mark := protocol.SplitPopRetryTopic(group, q.Topic)
			planned := slices.ContainsFunc(plan.Changes, func(c OffsetChange) bool { return c.Topic == q.Topic })
			if mark != protocol.NotRetried && origin == topic && !planned && p.ConsumerOffset < p.BrokerOffset {
				due[q.Topic] += p.BrokerOffset - max(p.ConsumerOffset, 0)
			}
		}
	}
	if !hasFailedMessages(ctx, a, t, brokers, group, topic) {
		return due, false
	}
	members, _ := ReadMembers(ctx, a, t, group)
	if members == nil || len(members.Clients) == 0 {
		return due, true
	}
	return due, members.Type == protocol.ConsumePassively && members.Model != protocol.Broadcasting
}

// hasFailedMessages reports whether retries of pull consumers may wait. They cannot be counted, because they wait among
// the delayed messages of all groups. So the result is true if the group has ever had a retry, or if a broker has
// counted a failure since its start.
func hasFailedMessages(ctx context.Context, a *admin.Conn, t admin.Target, brokers []admin.Broker, group, topic string) bool {
	queues, _ := topicadmin.TopicStats(ctx, a, t, protocol.RetryTopic(group))
	for _, q := range queues {
		if q.MaxOffset > 0 {
			return true
		}
	}
	failures := protocol.BrokerStatsHeader{StatsName: "SNDBCK_PUT_NUMS", StatsKey: topic + "@" + group}
	return slices.ContainsFunc(brokers, func(b admin.Broker) bool {
		_, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.ViewBrokerStatsData, Header: header.Of(&failures)})
		return err == nil // A broker that has counted nothing returns an error.
	})
}
