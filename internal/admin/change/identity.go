// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

// A topic can be deleted and created again while a user reads a plan. Java brokers give a topic no id, so a token
// recognizes its topic by one queue at each broker: offsets never fall, and a message keeps its store time.

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
)

// OfTopics is a Change whose token holds only for the topics for which it was made.
type OfTopics interface{ BoundTopics() []string }

// sample is the state of the queue by which a topic is recognized at one broker.
type sample struct {
	queue, first, end int64
	storeTime         int64 // of the message at first, in ms. It is 0 if that is unknown
}

// identifyTopics marks the topics of the change. It returns false if the answered plan has seen other ones.
// Errors are ignored, because Describe reports the brokers that cannot be asked.
func (p *Plan) identifyTopics(ctx context.Context) (same bool) {
	c, ok := p.change.(OfTopics)
	if !ok || p.answer.all {
		return true
	}
	same = true
	for _, topic := range c.BoundTopics() {
		masters, _ := p.Admin.MastersOfTopic(ctx, p.Target, topic)
		samples, _ := admin.Each("ask for the queues of topic "+topic, masters, func(b admin.Broker) (*sample, error) {
			earlier, _ := p.earlierSample(topic, b)
			return takeSample(ctx, p.Admin, b, topic, earlier.queue)
		})
		for i, now := range samples {
			if now == nil {
				continue
			}
			if earlier, found := p.earlierSample(topic, masters[i]); found && !now.continues(earlier) {
				same = false
			}
			if now.end > 0 {
				for name, value := range now.fields(topic, masters[i]) {
					p.Mark(name, *value)
				}
			}
		}
	}
	return same
}

// takeSample reads the preferred queue if it has ever had a message, and otherwise the first one that has.
func takeSample(ctx context.Context, a *admin.Conn, b admin.Broker, topic string, preferred int64) (*sample, error) {
	spans, err := topicadmin.RangesAt(ctx, a, b, topic)
	if err != nil {
		return nil, err
	}
	spans = slices.DeleteFunc(spans, func(s topicadmin.QueueSpan) bool { return s.End <= 0 })
	if len(spans) == 0 {
		return &sample{}, nil
	}
	i := slices.IndexFunc(spans, func(s topicadmin.QueueSpan) bool { return int64(s.QueueID) == preferred })
	span := &spans[max(i, 0)]
	s := &sample{queue: int64(span.QueueID), first: span.First, end: span.End}
	if span.Count() > 0 {
		if at, _ := topicadmin.Oldest(ctx, a, span); !at.IsZero() {
			s.storeTime = at.UnixMilli()
		}
	}
	return s, nil
}

// continues reports whether s can be a later state of the same queue.
func (s *sample) continues(earlier sample) bool {
	if s.queue != earlier.queue || s.first < earlier.first || s.end < earlier.end {
		return false
	}
	return s.first > earlier.first || s.storeTime == earlier.storeTime || s.storeTime == 0 || earlier.storeTime == 0
}

// fields returns the fields of s by the names of their marks.
func (s *sample) fields(topic string, b admin.Broker) map[string]*int64 {
	name := "sample " + topic + " " + b.Name
	return map[string]*int64{name + " queue": &s.queue, name + " first": &s.first, name + " end": &s.end, name + " time": &s.storeTime}
}

// earlierSample returns the sample of the answered plan.
func (p *Plan) earlierSample(topic string, b admin.Broker) (s sample, found bool) {
	for name, value := range s.fields(topic, b) {
		*value, found = p.Earlier(name)
	}
	return s, found
}
