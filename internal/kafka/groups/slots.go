// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groups

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// slot is the offset of a group in a partition, on its way to the master of the queue and back.
type slot struct {
	partition int32
	broker    string
	protocol.GroupOffset
	err error
}

// topicSlots holds the slots of one topic in a request.
type topicSlots struct {
	name  string // as the client knows it
	slots []slot
}

func newTopicSlots(name string, partitions []int32) topicSlots {
	t := topicSlots{name, make([]slot, len(partitions))}
	for i, partition := range partitions {
		t.slots[i].partition = partition
		t.slots[i].Offset = protocol.NoOffset
	}
	return t
}

// each returns the slots of some topics.
func each(topics []topicSlots) iter.Seq[*slot] {
	return func(yield func(*slot) bool) {
		for _, t := range topics {
			for i := range t.slots {
				if !yield(&t.slots[i]) {
					return
				}
			}
		}
	}
}

// finder is backend.Cluster.Numbered or backend.Cluster.Queried.
type finder func(ctx context.Context, topic string, highest int32) (*backend.Topic, error)

// locate finds the queue of each slot, or sets its error. The client needs one of the actions on the topic.
func locate(ctx context.Context, call *backend.Call, actions auth.Actions, find finder, topics []topicSlots) {
	ctx, cancel := context.WithTimeout(ctx, backend.Timeout)
	defer cancel()
	parallel.Each(backend.Parallel, topics, func(_ int, asked topicSlots) {
		var highest int32
		for _, s := range asked.slots {
			highest = max(highest, s.partition)
		}
		var t *backend.Topic
		stored, err := call.Topic(asked.name, actions)
		if err == nil {
			t, err = find(ctx, stored, highest)
		}
		for i := range asked.slots {
			s := &asked.slots[i]
			s.err = err
			if err == nil {
				q, err := t.Queue(s.partition)
				s.Topic, s.broker, s.QueueID, s.err = stored, q.Broker, q.ID, err
			}
		}
	})
}

// exchange sends the slots without an error to their masters, and replaces them with the responses. code is
// protocol.CommitOffsets or protocol.FetchOffsets, and req is the request without offsets.
func exchange(ctx context.Context, call *backend.Call, code int32, req protocol.GroupOffsets, topics []topicSlots) {
	byBroker := map[string][]*slot{}
	for s := range each(topics) {
		if s.err == nil {
			byBroker[s.broker] = append(byBroker[s.broker], s)
		}
	}
	parallel.Each(backend.Parallel, slices.Collect(maps.Keys(byBroker)), func(_ int, broker string) {
		slots, body := byBroker[broker], req
		for _, s := range slots {
			body.Offsets = append(body.Offsets, s.GroupOffset)
		}
		resp, err := ask[protocol.GroupOffsets](ctx, call, broker, code, body)
		if err == nil && len(resp.Offsets) != len(slots) {
			err = fmt.Errorf("broker group %s has returned %d offsets for %d queues", broker, len(resp.Offsets), len(slots))
		}
		for i, s := range slots {
			s.err = err
			if err == nil {
				s.GroupOffset, s.err = resp.Offsets[i], refusalOf(&resp.Offsets[i])
			}
		}
	})
}

// refusalOf returns why a master has refused one offset, or nil.
func refusalOf(o *protocol.GroupOffset) error {
	switch o.Code {
	case protocol.NoPermission:
		return backend.Refuse(kerr.TopicAuthorizationFailed, "%s", o.Remark)
	case protocol.MessageIllegal:
		return backend.Refuse(kerr.OffsetMetadataTooLarge, "%s", o.Remark)
	}
	return o.Err()
}

// isMissing reports whether err means that Kafka's clients cannot have such a partition.
func isMissing(err error) bool {
	code := backend.CodeOf(err, nil)
	return code == kerr.UnknownTopicOrPartition || code == kerr.InvalidTopicException
}
