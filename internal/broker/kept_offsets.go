// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/topic"
	"github.com/goddard-mq/goddard/internal/faultlog"
	"github.com/goddard-mq/goddard/internal/header"
	"github.com/goddard-mq/goddard/internal/protocol"
	"github.com/goddard-mq/goddard/internal/remoting"
)

// keptOffsets are the offsets that consumers have committed at this broker while it was not the master. They are sent to the master as soon
// as there is one.
type keptOffsets struct {
	mu      sync.Mutex
	offsets map[keptOffset]int64
	wake    chan struct{} // has an element after offsets were added
}

type keptOffset struct {
	topic, group string
	queue        int32
	since        int64 // topic.Config.Since
	start        bool  // the offset is 0, and later commits do not replace it: see addStart
}

// ofDeletedTopic reports whether an offset that a slave has kept for a topic with this Since belongs to an earlier topic with the name of t. The
// group would skip messages with it.
func ofDeletedTopic(since int64, t *topic.Config) bool { return since != 0 && since < t.Since }

// maxKeptOffsets is the number of queues whose offsets are kept. Further ones are lost, and consumers receive some messages again.
const maxKeptOffsets = 1_000_000

func newKeptOffsets() *keptOffsets {
	return &keptOffsets{offsets: map[keptOffset]int64{}, wake: make(chan struct{}, 1)}
}

func (k *keptOffsets) add(t *topic.Config, group []byte, queue int32, offset int64) {
	k.put(keptOffset{t.TopicName, string(group), queue, t.Since, false}, offset)
}

// addStart notes that a group has pulled at the start of a topic that was created again. The master ignores its commits until it knows that.
func (k *keptOffsets) addStart(t *topic.Config, group []byte, queue int32) {
	k.put(keptOffset{t.TopicName, string(group), queue, t.Since, true}, 0)
}

func (k *keptOffsets) put(q keptOffset, offset int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.offsets) < maxKeptOffsets {
		k.offsets[q] = offset
		notify(k.wake)
	}
}

// take removes and returns all offsets.
func (k *keptOffsets) take() map[keptOffset]int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	all := k.offsets
	k.offsets = map[keptOffset]int64{}
	return all
}

// restore adds offsets again that could not be sent. Newer ones stay.
func (k *keptOffsets) restore(left map[keptOffset]int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for q, offset := range left {
		if _, newer := k.offsets[q]; !newer {
			k.offsets[q] = offset
		}
	}
	if len(k.offsets) > 0 {
		notify(k.wake)
	}
}

// sendOffsets sends the kept offsets to the master until ctx ends.
func (s *slave) sendOffsets(ctx context.Context) error {
	var failed faultlog.Fault
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.kept.wake:
		}
		left := s.kept.take()
		ascending := func(a, b keptOffset) int { return cmp.Compare(left[a], left[b]) } // a start is before the commits of its queue
		for _, q := range slices.SortedFunc(maps.Keys(left), ascending) {
			if err := s.sendOffset(ctx, &q, left[q]); err != nil {
				failed.Failed(s.log, slog.LevelInfo, "consumer offsets are kept until they can be sent to the master", "offsets", len(left), "reason", err)
				break
			}
			delete(left, q)
		}
		if len(left) > 0 {
			s.kept.restore(left)
			waitFor(ctx, time.Second, nil)
			continue
		}
		failed.Resolved(s.log, "the master has all consumer offsets")
	}
}

func (s *slave) sendOffset(ctx context.Context, q *keptOffset, offset int64) error {
	_, err := s.call(ctx, &remoting.Command{Code: protocol.UpdateConsumerOffset, Header: header.Of(&protocol.KeptOffsetHeader{
		ConsumerGroup: q.group, Topic: q.topic, QueueID: q.queue, CommitOffset: offset, Kept: true, TopicSince: q.since,
	})})
	if refusedWith(err, protocol.TopicNotExist, protocol.SubscriptionGroupNotExist, protocol.InvalidParameter) {
		return nil // deleted meanwhile
	}
	return err
}
