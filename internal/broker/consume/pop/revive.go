// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A Java broker moves the offset of a group behind the messages that it hands out. It stores a checkpoint for each pop, and a message for
// each ack, as timed messages for its revive topic. They arrive there when the invisible time ends, also after Goddard has taken over
// the store. Here a checkpoint becomes leases, and an ack removes a lease.

// reviveGroup has the offsets up to which the revive topic is handled.
const reviveGroup = "CID_RMQ_SYS_REVIVE_GROUP"

// ackWait is how long an imported lease lasts at least. Acks arrive a second after their checkpoint.
const ackWait = 3 * time.Second

func isReviveTopic(topic string) bool { return strings.HasPrefix(topic, protocol.TopicRevivePrefix) }

// reviveEntry is the body of a checkpoint (tag ck), an ack (ack) or a batch of acks (bAck).
type reviveEntry struct {
	Group     string  `json:"c"`
	Topic     string  `json:"t"`
	QueueID   int32   `json:"q"`
	PopTime   int64   `json:"pt"`
	Invisible int64   `json:"it"`
	Start     int64   `json:"so"`
	Count     int32   `json:"n"`
	Distances []int64 `json:"d"`  // from Start; if there are none, the offsets follow each other
	AckedBits int64   `json:"bm"` // by position in the checkpoint
	Acked     int64   `json:"ao"`
	AckedList []int64 `json:"aol"`
}

// unacknowledged returns the offsets of a checkpoint.
func (e *reviveEntry) unacknowledged() (offsets []int64) {
	for i := range min(int(e.Count), 127) { // RocketMQ has a byte for the number
		distance := int64(i)
		if i < len(e.Distances) {
			distance = e.Distances[i]
		}
		if i >= 32 || e.AckedBits>>i&1 == 0 {
			offsets = append(offsets, e.Start+distance)
		}
	}
	return offsets
}

// importCheckpoints follows the revive topic until ctx ends.
func (s *Service) importCheckpoints(ctx context.Context) error {
	var fault faultlog.Fault
	for ctx.Err() == nil {
		if err := s.importAll(ctx); err != nil {
			fault.FailedBecause(s.d.Logger, s.levelOf(err), "cannot import the unacknowledged POP messages of the Java broker, retrying", err)
			background.Wait(ctx, retryPause, nil)
			continue
		}
		fault.Resolved(s.d.Logger, "the unacknowledged POP messages of the Java broker are imported")
		background.Wait(ctx, time.Hour, s.revived)
	}
	return nil
}

// importAll imports what the revive topic has.
func (s *Service) importAll(ctx context.Context) error {
	topic := protocol.TopicRevivePrefix + s.d.Broker().Cluster
	reached := map[int32]int64{}
	for _, id := range s.d.Store.QueueIDs(topic) {
		from, _ := s.d.Offsets.Query(topic, reviveGroup, id)
		// A Java broker saves the offset of the last checkpoint that it has handled. Reading that one again can only cause duplicates.
		next, err := s.importQueue(ctx, store.ReadRequest{Topic: topic, QueueID: id, Offset: max(from, 0), MaxCount: 32, Inspection: true})
		if err != nil {
			return err
		}
		if next > max(from, 0) {
			reached[id] = next
		}
	}
	if len(reached) == 0 {
		return nil
	}
	// The leases have lowered offsets of groups. If a crash brought the old ones back, Lead would remove the leases.
	if err := s.commit(); err != nil {
		return err
	}
	if err := s.d.State.SaveOffsets(); err != nil {
		return err
	}
	for id, next := range reached {
		s.d.Offsets.Commit(topic, reviveGroup, id, next)
	}
	return nil
}

// importQueue imports a queue of the revive topic from an offset on, and returns the offset that it has reached.
func (s *Service) importQueue(ctx context.Context, r store.ReadRequest) (next int64, err error) {
	for ctx.Err() == nil {
		body, res := s.d.Store.Read(nil, &r)
		if res.Status == store.Unreadable {
			return 0, unreadable(key{name{topic: r.Topic}, r.QueueID}, r.Offset, res.Err)
		}
		if res.Next <= r.Offset {
			break
		}
		records, err := message.DecodeAll(body)
		for i := 0; i < len(records) && err == nil; i++ {
			err = s.importRecord(&records[i])
		}
		if err != nil {
			return 0, fmt.Errorf("topic %s, queue %d, offset %d: %w", r.Topic, r.QueueID, r.Offset, err)
		}
		r.Offset = res.Next
	}
	return r.Offset, nil
}

func (s *Service) importRecord(r *message.Record) error {
	var e reviveEntry
	if err := javajson.Unmarshal(r.Body, &e); err != nil {
		s.d.Logger.Warn("a message in the revive topic is no checkpoint and no ack, and is ignored", "physical_offset", r.PhysicalOffset, "err", err)
		return nil
	}
	if t := s.d.Topics.Get(e.Topic); t == nil || e.QueueID < 0 || e.QueueID >= t.Queues() || !s.d.Groups.Exists(e.Group) || e.PopTime < 0 {
		return nil
	}
	k := key{name{e.Group, e.Topic}, e.QueueID}
	if err := s.lockForChange(); err != nil {
		return err
	}
	defer s.unlock()
	q := s.openLocked(k, max(e.Start, 0))
	switch tag, _ := message.FindProperty(r.Properties, message.PropTags); string(tag) {
	case "ck":
		now := s.d.Now()
		ends := min(max(e.PopTime+e.Invisible, now), now+maxInvisible.Milliseconds())
		s.table.adopt(q, e.unacknowledged(), e.PopTime, ends+ackWait.Milliseconds())
		s.ready.forget(k.topic)
	case "ack":
		s.table.ack(q, e.Acked, e.PopTime)
	case "bAck":
		for _, offset := range e.AckedList {
			s.table.ack(q, offset, e.PopTime)
		}
	}
	s.publishLocked(q)
	return nil
}

// adopt adds leases for messages before the cursor. A newer lease of a message stays: the acks of the checkpoint do not apply to it.
func (t *table) adopt(q *queue, offsets []int64, popTime, visibleAt int64) {
	for _, offset := range offsets {
		if l, state := q.find(offset, popTime); state == finished || state == replaced && l.popTime < popTime {
			t.do(q, change{op: opLease, offset: offset, popTime: popTime, visibleAt: visibleAt})
		}
	}
}
