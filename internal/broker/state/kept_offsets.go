// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// keptOffsets are the offsets that consumers have committed at this broker while it was not the master. They are sent to the master as soon
// as there is one.
type keptOffsets struct {
	mu      vsync.Mutex
	offsets map[keptOffset]int64
	wake    chan struct{} // has an element after offsets were added
}

type keptOffset struct {
	topic, group string
	queue        int32
	generation   int64 // see offset.Table.Generation
	start        bool  // the offset is 0, and later commits do not replace it: see KeepStart
}

// maxKeptOffsets is the number of queues whose offsets are kept. Further ones are lost, and consumers receive some messages again.
const maxKeptOffsets = 1_000_000

func newKeptOffsets() *keptOffsets {
	return &keptOffsets{offsets: map[keptOffset]int64{}, wake: make(chan struct{}, 1)}
}

// Keep keeps an offset that a consumer has committed, if this broker is not the master.
func (s *State) Keep(topic, group []byte, queue int32, offset int64) {
	if s.follows() {
		s.keep(string(topic), string(group), queue, offset, false)
	}
}

// KeepStart notes that a group has pulled at the start of a topic that was created again. The master ignores its commits until it knows that.
func (s *State) KeepStart(topic, group []byte, queue int32) {
	s.keep(string(topic), string(group), queue, 0, true)
}

func (s *State) keep(topic, group string, queue int32, offset int64, start bool) {
	s.kept.put(keptOffset{topic, group, queue, s.d.Offsets.Generation(topic, group), start}, offset)
}

// NewGeneration is called at a master before it resets the offsets of a group in a topic, or with the topic "" before it deletes the group. Offsets
// that slaves have kept until then are ignored. It reports whether there is something to save: not if the broker has had no slave in this
// run and the one before.
func (s *State) NewGeneration(topic, group string) bool {
	if !s.Recording() && s.saved < 0 {
		return false
	}
	s.d.Offsets.NewGeneration(topic, group, s.store.Accepted())
	return true
}

// CommitKept commits an offset that a broker has kept, at the master: see offset.Table.CommitKept.
func (s *State) CommitKept(k *offset.Kept) {
	t := s.d.Topics.Get(k.Topic)
	if t == nil {
		return
	}
	// The consumer may have read messages of the last master that this one does not have.
	k.Offset = min(k.Offset, s.store.NextOffset(k.Topic, k.Queue))
	s.d.Offsets.CommitKept(k, t.Queues(), func() { s.d.Groups.Find(k.Group) })
}

// CommitAllKept commits the offsets that the last master has not received to the table here.
func (s *State) CommitAllKept() {
	left := s.kept.take()
	for _, q := range ascending(left) {
		s.CommitKept(&offset.Kept{Topic: q.topic, Group: q.group, Queue: q.queue, Offset: left[q], Generation: q.generation})
	}
}

// ascending returns the keys in the order of their offsets, so that a start is before the commits of its queue.
func ascending(offsets map[keptOffset]int64) []keptOffset {
	return slices.SortedFunc(maps.Keys(offsets), func(a, b keptOffset) int { return cmp.Compare(offsets[a], offsets[b]) })
}

func (k *keptOffsets) put(q keptOffset, offset int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.offsets) < maxKeptOffsets {
		k.offsets[q] = offset
		background.Notify(k.wake)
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
		background.Notify(k.wake)
	}
}

// sendOffsets sends the kept offsets to the master until ctx ends.
func (s *State) sendOffsets(ctx context.Context, m Master) error {
	var failed faultlog.Fault
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.kept.wake:
		}
		waiting := s.keptCommits.list()
		left := s.kept.take()
		for _, q := range ascending(left) {
			if err := sendOffset(ctx, m, &q, left[q]); err != nil {
				failed.Failed(s.log, slog.LevelInfo, "consumer offsets are kept until they can be sent to the master", "offsets", len(left), "reason", err)
				break
			}
			delete(left, q)
		}
		if len(left) > 0 {
			s.kept.restore(left)
			background.Wait(ctx, s.d.CopyPause, nil)
			continue
		}
		s.keptCommits.finish(nil, waiting...)
		failed.Resolved(s.log, "the master has all consumer offsets")
	}
}

func sendOffset(ctx context.Context, m Master, q *keptOffset, offset int64) error {
	_, err := m.Call(ctx, requestTimeout, &remoting.Command{Code: protocol.UpdateConsumerOffset, Header: header.Of(&protocol.KeptOffsetHeader{
		ConsumerGroup: q.group, Topic: q.topic, QueueID: q.queue, CommitOffset: offset, Kept: true, Generation: q.generation,
	})})
	if protocol.HasCode(err, protocol.TopicNotExist, protocol.SubscriptionGroupNotExist, protocol.InvalidParameter) {
		return nil // deleted meanwhile
	}
	return err
}
