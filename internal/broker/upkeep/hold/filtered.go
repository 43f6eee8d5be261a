// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

// A lite pull consumer of Java commits only past the messages that it has received. With a rare tag, its offset stays
// far behind its pulls. This file finds the messages in between that the broker has filtered out, and that are only spare.
//
// It applies the group's filter again, instead of watching the pulls. So it also works after a start or an election.

import (
	"maps"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// maxScanReads limits the reads of one scan. The next scan continues where it has stopped.
	maxScanReads = 1000
	// scanLifetime is how long the result of a scan is kept after its last use.
	scanLifetime = time.Hour
)

// scans remembers the results of scans, so that each message is tested once, and a consumer may be down for a while.
type scans struct {
	mu   vsync.Mutex
	last map[scanKey]scan
}

type scanKey struct {
	group string
	queue store.QueueName
}

// scan is a range [from, to) in which no message matches a filter.
type scan struct {
	kind, expression string
	generation       int64 // is that of the group's offsets, so it changes if the topic is created again
	from, to         int64
	matched          bool // is true if the message at to matches
	used             time.Time
}

func (all *scans) get(key scanKey) scan {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.last[key]
}

func (all *scans) put(key scanKey, sc scan) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.last == nil {
		all.last = map[scanKey]scan{}
	}
	sc.used = time.Now()
	all.last[key] = sc
}

func (all *scans) forgetUnused() {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.last, func(_ scanKey, sc scan) bool { return time.Since(sc.used) > scanLifetime })
}

// withoutFiltered makes each span of a group begin with the first message that the group has got, or will still get.
func (s *Service) withoutFiltered(group string, spans readers.Spans) (rest readers.Spans) {
	for _, span := range spans {
		if span.From = s.firstNotFiltered(group, span); span.From < span.End {
			rest = append(rest, span)
		}
	}
	return rest
}

func (s *Service) firstNotFiltered(group string, span readers.Span) int64 {
	q := span.Queue
	r := s.d.Readers
	pulled, _ := r.Offsets.Pulled(q.Topic, group, q.QueueID)
	if pulled <= span.From || protocol.IsDeadLetterTopic(q.Topic) || r.Groups.Get(group).DeliversToAll() {
		return span.From
	}
	key := scanKey{group, q}
	sc := s.scans.get(key)
	generation := r.Offsets.Generation(q.Topic, group)
	if sc.generation != generation || span.From < sc.from || span.From > sc.to {
		sc = scan{generation: generation, from: span.From, to: span.From}
	}
	if c := r.Clients.Consumers(group); c != nil && c.Subscriptions[q.Topic] != nil {
		sub := c.Subscriptions[q.Topic]
		if sub.ExpressionType != sc.kind || sub.SubString != sc.expression {
			sc = scan{kind: sub.ExpressionType, expression: sub.SubString, generation: generation, from: span.From, to: span.From}
		}
		if c.Type != protocol.ConsumePop && c.SameSubscriptions() { // With POP, the broker moves the offset itself.
			s.extend(&sc, key, pulled)
		}
	}
	if sc.to > sc.from || sc.matched {
		s.scans.put(key, sc)
	}
	return max(min(sc.to, pulled), span.From)
}

// extend continues a scan up to the first message that matches, or up to an offset. It stops at any error.
func (s *Service) extend(sc *scan, key scanKey, end int64) {
	p := s.parts.Load()
	filter, err := p.Filter(key.group, key.queue.Topic, sc.kind, sc.expression)
	if filter == nil || err != nil {
		return
	}
	req := store.ReadRequest{Topic: key.queue.Topic, QueueID: key.queue.QueueID, MaxCount: 1, Filter: filter, Inspection: true}
	for reads := 0; reads < maxScanReads && !sc.matched && sc.to < end; reads++ {
		req.Offset = sc.to
		records, result := p.Store.Read(nil, &req)
		if result.Status == store.NoMatchedMessage {
			sc.to = max(sc.to, result.Next)
			continue
		}
		var first message.Record
		if _, err := message.DecodeRecord(records, &first, false); result.Status != store.Found || err != nil {
			return
		}
		sc.to = max(sc.to, first.QueueOffset)
		sc.matched = true
	}
}
