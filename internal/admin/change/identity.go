// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

// A topic or a group can be deleted and created again while a user reads a plan. A token therefore holds its id at each
// broker. Java brokers have no ids, and not every user may read them, so a token also recognizes its topic by one queue
// at each broker: offsets never fall, and a message keeps its store time.

import (
	"context"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// OfTopics is a Change whose token holds only for the topics for which it was made.
type OfTopics interface{ BoundTopics() []string }

// OfGroup is a Change whose token holds only for the group for which it was made.
type OfGroup interface{ BoundGroup() string }

// sample is the state of the queue by which a topic is recognized at one broker.
type sample struct {
	queue, first, end int64
	storeTime         int64 // of the message at first, in ms. It is 0 if that is unknown
}

// bindObjects binds the token to the topics and the group of the change.
func (p *Plan) bindObjects(ctx context.Context) {
	if c, ok := p.change.(OfTopics); ok {
		p.BindTopics(ctx, c.BoundTopics()...)
	}
	if c, ok := p.change.(OfGroup); ok {
		p.bindIDs(ctx, p.Target, protocol.Object{Group: c.BoundGroup()})
	}
}

// bindIDs marks the ids of an object at the masters of a target. Errors are ignored, as in BindTopics.
func (p *Plan) bindIDs(ctx context.Context, t admin.Target, object protocol.Object) {
	if p.answer.all {
		return
	}
	masters, _ := p.Admin.Masters(ctx, t)
	ids, _ := admin.Each("ask for an id", masters, func(b admin.Broker) ([]string, error) {
		return safety.Identify(ctx, p.Admin, b, []protocol.Object{object})
	})
	for i, id := range ids {
		if len(id) == 0 || id[0] == "" {
			continue
		}
		name, now := fmt.Sprintf("id %q %s", object, masters[i].Name), int64(keyOf(id[0]))
		if earlier, found := p.Earlier(name); found && earlier != now {
			p.rebound = true
		}
		p.Mark(name, now)
	}
}

// BindTopics makes the token hold only for these topics, and not for later ones of the same names. It is for topics that
// only Describe finds, see OfTopics. Errors are ignored, because Describe reports the brokers that cannot be asked.
func (p *Plan) BindTopics(ctx context.Context, topics ...string) {
	if p.answer.all {
		return
	}
	for _, topic := range topics {
		ctx := p.Admin.LookUp(ctx, topic)
		p.bindIDs(ctx, p.Target.Around(topic), protocol.Object{Topic: topic})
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
				p.rebound = true
			}
			if now.end > 0 {
				for name, value := range now.fields(topic, masters[i]) {
					p.Mark(name, *value)
				}
			}
		}
	}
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
