// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DeadLetters describes the dead letters of a group: the queues of its dead-letter topic.
type DeadLetters struct {
	Group string
	Spans []topicadmin.QueueSpan // including empty ones
}

// Count returns the number of dead letters.
func (d *DeadLetters) Count() int64 {
	n := int64(0)
	for i := range d.Spans {
		n += d.Spans[i].Count()
	}
	return n
}

// TopicName is a topic, for each.
type TopicName string

func (t TopicName) String() string { return string(t) }

// AllDeadLetters returns the dead letters of every group that has any, sorted by group. If some brokers failed, the
// result contains the responses of the others.
func AllDeadLetters(ctx context.Context, a *admin.Conn, t admin.Target) ([]DeadLetters, error) {
	if t != (admin.Target{}) {
		if _, err := a.Masters(ctx, t); err != nil {
			return nil, err
		}
	}
	topics, err := topicadmin.Topics(ctx, a)
	if err != nil {
		return nil, err
	}
	var names []TopicName
	for _, topic := range topics {
		if protocol.IsDeadLetterTopic(topic) {
			names = append(names, TopicName(topic))
		}
	}
	results, err := admin.Each("ask for dead letters", names, func(n TopicName) ([]topicadmin.QueueSpan, error) {
		spans, err := topicadmin.Spans(ctx, a, t, string(n))
		if errors.Is(err, admin.ErrNoTopic) {
			err = nil // deleted since, or not at these brokers
		}
		return spans, err
	})
	var all []DeadLetters
	for i, spans := range results {
		d := DeadLetters{Group: strings.TrimPrefix(string(names[i]), protocol.DeadLetterPrefix), Spans: spans}
		if d.Count() > 0 {
			all = append(all, d)
		}
	}
	return all, err
}

// ReadDeadLetters returns the dead letters of one group. A group that never had any has no queues. The error is ErrNoGroup
// if neither the group nor its dead-letter topic exists. If some brokers failed, the result contains the responses of the others.
func ReadDeadLetters(ctx context.Context, a *admin.Conn, t admin.Target, group string) (*DeadLetters, error) {
	spans, err := topicadmin.Spans(ctx, a, t, protocol.DeadLetterTopic(group))
	if errors.Is(err, admin.ErrNoTopic) {
		_, err = Group(ctx, a, t, group)
	}
	return &DeadLetters{Group: group, Spans: spans}, err
}

// SpanOf returns the span of the queue that a place is in.
func (d *DeadLetters) SpanOf(p topicadmin.Place) (topicadmin.QueueSpan, error) {
	var found []topicadmin.QueueSpan
	var names []string
	for _, s := range d.Spans {
		names = append(names, fmt.Sprintf("%s:%d", s.Broker.Name, s.QueueID))
		if s.QueueID == p.QueueID && (p.Broker == "" || p.Broker == s.Broker.Name) {
			found = append(found, s)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return topicadmin.QueueSpan{}, admin.UnknownName("%s: group %s has no such queue of dead letters: there %s", p, d.Group, admin.ListNames("is", "are", names))
	}
	return topicadmin.QueueSpan{}, admin.Invalid("%s: several brokers have dead letters of group %s: add the broker; there %s", p, d.Group, admin.ListNames("is", "are", names))
}
