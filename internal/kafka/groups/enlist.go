// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groups

// librdkafka commits only the partitions in which it has read a record. A master that has got no commit would not know that
// the group reads the topic, so it would show no lag, and keep no unread messages. Therefore the first commit of a member in
// a topic also goes to the topic's other masters, with protocol.NoOffset.

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// enlistTimeout limits how long a master that the member does not need can delay its commit.
	enlistTimeout = time.Second
	maxEnlisted   = 10_000
)

// enlisted holds the members whose topic is known to all its masters. A forgotten member only causes the requests again.
type enlisted struct {
	mu  sync.Mutex
	set map[memberTopic]bool
}

type memberTopic struct{ member, topic string }

func (e *enlisted) has(key memberTopic) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.set[key]
}

func (e *enlisted) add(key memberTopic) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.set == nil || len(e.set) >= maxEnlisted {
		e.set = map[memberTopic]bool{}
	}
	e.set[key] = true
}

// enlist makes a group a reader at all masters of the topics in which a member has just committed. After a failure, the
// next commit tries again.
func (h *Handler) enlist(ctx context.Context, call *backend.Call, from protocol.GroupMember, committed []topicSlots) {
	ctx, cancel := context.WithTimeout(ctx, enlistTimeout)
	defer cancel()
	var missing []topicSlots
	for _, t := range committed {
		i := slices.IndexFunc(t.slots, func(s slot) bool { return s.err == nil })
		if i < 0 || h.enlisted.has(memberTopic{from.ID, t.slots[i].Topic}) {
			continue
		}
		if topic, err := call.Cluster.Topic(ctx, t.slots[i].Topic, backend.Recent); err == nil {
			missing = append(missing, topicSlots{topic.Name, otherMasters(topic, t.slots)})
		}
	}
	exchange(ctx, call, protocol.CommitOffsets, protocol.GroupOffsets{Group: from.Group, Member: from.ID}, missing)
	for _, t := range missing {
		if !slices.ContainsFunc(t.slots, func(s slot) bool { return s.err != nil }) {
			h.enlisted.add(memberTopic{from.ID, t.name})
		}
	}
}

// otherMasters returns a slot without an offset for each broker group of a topic that has stored none of the committed slots.
func otherMasters(t *backend.Topic, committed []slot) (slots []slot) {
	reached := map[string]bool{}
	for _, s := range committed {
		reached[s.broker] = reached[s.broker] || s.err == nil
	}
	for _, q := range t.Queues {
		if !reached[q.Broker] {
			reached[q.Broker] = true
			slots = append(slots, slot{broker: q.Broker, Topic: t.Name, QueueID: q.ID, Offset: protocol.NoOffset})
		}
	}
	return slots
}
