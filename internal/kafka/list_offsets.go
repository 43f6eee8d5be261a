// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/multiread"
)

// These timestamps of a ListOffsets request ask for the bounds of a partition.
const (
	latest   = -1
	earliest = -2
)

// listed is the answer for one partition. Its field Timestamp holds the question until it is answered.
type listed = *kmsg.ListOffsetsResponseTopicPartition

// listOffsets returns the bounds of partitions, or the offsets of their first records from a timestamp on.
func (c *conn) listOffsets(ctx context.Context, call *backend.Call, req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	var all sources[listed]
	for _, asked := range req.Topics {
		t, err := queried(ctx, call, &asked)
		answers := make([]kmsg.ListOffsetsResponseTopicPartition, len(asked.Partitions))
		for i, p := range asked.Partitions {
			answers[i].Default()
			answers[i].Partition, answers[i].Timestamp = p.Partition, p.Timestamp
			failure := err
			if err == nil {
				failure = all.add(t, p.Partition, multiread.Queue{}, &answers[i])
			}
			answers[i].ErrorCode = call.Code(failure, kerr.NotLeaderForPartition)
		}
		resp.Topics = append(resp.Topics, kmsg.ListOffsetsResponseTopic{Topic: asked.Topic, Partitions: answers})
	}
	parallel.Each(backend.Parallel, all, func(_ int, s *source[listed]) { s.read(ctx, call, 0) })
	for _, s := range all {
		for i, answer := range s.answers {
			answer.ErrorCode = call.Code(c.listOffset(ctx, call, s, i), kerr.NotLeaderForPartition)
		}
	}
}

// queried returns the topic whose offsets a client asks for.
func queried(ctx context.Context, call *backend.Call, asked *kmsg.ListOffsetsRequestTopic) (*backend.Topic, error) {
	stored, err := call.Topic(asked.Topic, auth.Sub|auth.Get)
	if err != nil {
		return nil, err
	}
	var highest int32
	for _, p := range asked.Partitions {
		highest = max(highest, p.Partition)
	}
	return call.Cluster.Queried(ctx, stored, highest)
}

// listOffset completes the answer with an index.
func (c *conn) listOffset(ctx context.Context, call *backend.Call, s *source[listed], i int) (err error) {
	answer, q := s.answers[i], s.queues[i]
	asked := answer.Timestamp
	answer.Timestamp = -1
	if err := s.errorAt(call.Cluster, i); err != nil && !errors.Is(err, kerr.OffsetOutOfRange) {
		return err
	}
	bounds := s.results[i]
	switch {
	case asked == latest:
		answer.Offset = bounds.Max
		return nil
	case asked == earliest:
		answer.Offset = bounds.Min
		return nil
	case asked < 0:
		return backend.Refuse(kerr.UnsupportedVersion, "offsets can be listed by time, earliest and latest, but not by the timestamp %d", asked)
	}
	answer.Offset, answer.Timestamp, err = c.findByTime(ctx, call, question{s.group, q.Topic, q.ID, asked}, &bounds)
	return err
}
