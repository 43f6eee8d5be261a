// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
)

// OffsetChange describes how the offset of a consumer group has changed in one queue.
type OffsetChange struct {
	// Queue is the queue in which the offset has changed. If its ID is -1, this OffsetChange covers all lite topics
	// (lightweight subtopics) of one topic at one broker.
	Queue Queue
	// From and To are the offsets before and after the change.
	From, To int64
	// Again is the number of already consumed messages that the group will receive again because of the change.
	Again int64
	// Skipped is the number of unconsumed messages that the group will not receive because of the change.
	Skipped int64
}

// ResetOffsets moves a consumer group to [Beginning], [Latest] or [AtTime] in all queues of a topic. Running members
// continue at the new offsets. If some brokers fail, ResetOffsets returns the changes at the other brokers together
// with an error.
func (a *Admin) ResetOffsets(ctx context.Context, group, topic string, to Start) ([]OffsetChange, error) {
	return a.resetOffsets(ctx, group, topic, nil, to)
}

// ResetQueueOffset is like [Admin.ResetOffsets], but for one queue. It also accepts an exact offset, given with
// [AtOffset]. That offset must lie between the queue's first message and the end of the queue, inclusive.
func (a *Admin) ResetQueueOffset(ctx context.Context, group string, queue Queue, to Start) (OffsetChange, error) {
	if err := between("Queue.ID", queue.ID, 0, math.MaxInt32); err != nil {
		return OffsetChange{}, invalid("reset offsets of group "+group, err)
	}
	ref := &groupadmin.QueueRef{Broker: queue.Broker, ID: int32(queue.ID)}
	changes, err := a.resetOffsets(ctx, group, queue.Topic, ref, to)
	if err != nil {
		return OffsetChange{}, err
	}
	return changes[0], nil
}

// resetOffsets sets a consumer group's offset in one queue of a topic to the given position. If queue is nil, it sets
// the offsets in all queues of the topic.
func (a *Admin) resetOffsets(
	ctx context.Context, group, topic string, queue *groupadmin.QueueRef, to Start,
) ([]OffsetChange, error) {
	op := "reset offsets of group " + group
	var position groupadmin.Position
	switch {
	case to.kind == startCommitted:
		return nil, invalid(op, errors.New("the position Committed changes nothing: use Beginning, Latest or AtTime"))
	case to.kind == startOffset && queue == nil:
		return nil, invalid(op, errors.New("each queue has its own offsets: use ResetQueueOffset for AtOffset"))
	case to.kind == startOffset:
		position.Offset = &to.offset
	case to.kind == startLatest:
		position.Latest = true
	case to.kind == startTime && to.at.UnixMilli() > 0:
		// Use the time only if it is after the Unix epoch. Brokers receive it as Unix milliseconds, and they treat the
		// value -1 as Latest. For any time up to the epoch, position keeps its zero value, which means Beginning.
		position.At = to.at
	}
	full := a.cfg.cluster.fullName
	plan, err := groupadmin.PlanReset(ctx, a.a, a.oneCluster(), full(group), full(topic), queue, position)
	if err != nil {
		return nil, a.failure(op, err)
	}
	return a.setOffsets(ctx, op, plan)
}

// CopyOffsets gives the target consumer group the same consumer offsets as the source group, for the queues of one
// topic. Both groups must exist. Like [Admin.ResetOffsets], it returns the changes of the offsets.
func (a *Admin) CopyOffsets(ctx context.Context, source, target, topic string) ([]OffsetChange, error) {
	op := "copy offsets of group " + source + " to group " + target
	full := a.cfg.cluster.fullName
	plan, err := groupadmin.PlanClone(ctx, a.a, a.oneCluster(), full(source), full(target), full(topic))
	if err != nil {
		return nil, a.failure(op, err)
	}
	return a.setOffsets(ctx, op, plan)
}

// setOffsets sends the new consumer offsets listed in plan to the brokers. It returns the changes that the brokers have
// confirmed.
func (a *Admin) setOffsets(ctx context.Context, op string, plan *groupadmin.OffsetPlan) ([]OffsetChange, error) {
	done, err := groupadmin.SetOffsets(ctx, a.a, plan)
	var changes []OffsetChange
	for _, c := range plan.Changes {
		if slices.Contains(done, c.Broker) {
			changes = append(changes, OffsetChange{
				Queue:   Queue{Topic: a.cfg.cluster.shortName(c.Topic), Broker: c.Broker.Name, ID: int(c.QueueID)},
				From:    c.From,
				To:      c.To,
				Again:   c.Again(),
				Skipped: c.Skipped(),
			})
		}
	}
	return changes, a.failure(op, err)
}
