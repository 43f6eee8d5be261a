// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// What a slave can ask any master about its queues, also a Java broker.

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// queuesAt returns the offsets of the queues of a topic at a master. There are none if the master does not have the topic.
func queuesAt(ctx context.Context, m Master, topic string) (stats protocol.TopicStats, err error) {
	resp, err := m.Call(ctx, requestTimeout, &remoting.Command{Code: protocol.GetTopicStatsInfo, Header: header.Of(&protocol.TopicHeader{Topic: topic})})
	if err == nil {
		err = javajson.Unmarshal(resp.Body, &stats)
	}
	if err != nil && !protocol.HasCode(err, protocol.TopicNotExist) {
		return stats, fmt.Errorf("get the offsets of topic %s: %w", topic, err)
	}
	return stats, nil
}

// isRefusal reports whether a master has answered with an error that a repeated request would get again.
func isRefusal(err error) bool {
	_, answered := errors.AsType[*protocol.Error](err)
	return answered && !protocol.HasCode(err, protocol.SystemBusy)
}

// offsetAt adds a queue to a request such as GET_MAX_OFFSET, and returns the offset in the response of a master.
func offsetAt(ctx context.Context, m Master, req *remoting.Command, topic string, queueID int32) (int64, error) {
	req.Fields.Add("topic", topic)
	req.Fields.Add("queueId", strconv.Itoa(int(queueID)))
	resp, err := m.Call(ctx, requestTimeout, req)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(resp.Fields.Text("offset"), 10, 64)
}

// parallelQuestions is twice the number of threads that a Java broker has for admin requests. With a distant master,
// most questions are on their way. A near one lets other admin requests wait for a few answers at most.
const parallelQuestions = 32

// askEach calls ask for up to limit items at a time, because the master may be in another site. It stops at the first error.
func askEach[T any](ctx context.Context, limit int, items []T, ask func(ctx context.Context, item T) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	parallel.Each(limit, items, func(_ int, item T) {
		if ctx.Err() != nil {
			return
		}
		if err := ask(ctx, item); err != nil {
			cancel(err)
		}
	})
	return context.Cause(ctx)
}

// rangesOfTopic answers a query with RocketMQ's requests: one for the topic, and one for each queue that needs a search.
func rangesOfTopic(ctx context.Context, m Master, q RangeQuery) (ranges []QueueRange, err error) {
	stats, err := queuesAt(ctx, m, q.Topic)
	if err != nil {
		return nil, err
	}
	for queue, o := range stats.OffsetTable {
		if o.MaxOffset <= 0 {
			continue
		}
		r := QueueRange{ID: queue.QueueID, Min: o.MinOffset, Max: o.MaxOffset}
		err := q.setUnexpired(&r, func() int64 { return o.LastUpdateTimestamp }, func() (int64, error) {
			search := &remoting.Command{Code: protocol.SearchOffsetByTimestamp}
			search.Fields.Add("timestamp", strconv.FormatInt(q.Expired, 10))
			first, err := offsetAt(ctx, m, search, q.Topic, r.ID)
			// RocketMQ 4 returns the message that is nearest to the time, which can be the last expired one.
			if first > r.Min && first == q.Begins[r.ID]-1 {
				first++
			}
			return first, err
		})
		if err != nil {
			return nil, err
		}
		ranges = append(ranges, r)
	}
	return ranges, nil
}
