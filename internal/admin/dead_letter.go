// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DeadLetters describes the dead letters of a group: the queues of its dead-letter topic.
type DeadLetters struct {
	Group string
	Spans []QueueSpan // including empty ones
}

// Count returns the number of dead letters.
func (d *DeadLetters) Count() int64 {
	n := int64(0)
	for i := range d.Spans {
		n += d.Spans[i].Count()
	}
	return n
}

// topicName is a topic, for each.
type topicName string

func (t topicName) String() string { return string(t) }

// AllDeadLetters returns the dead letters of every group that has any, sorted by group. If some brokers failed, the
// result contains the responses of the others.
func (a *Admin) AllDeadLetters(ctx context.Context, t Target) ([]DeadLetters, error) {
	if t != (Target{}) {
		if _, err := a.Masters(ctx, t); err != nil {
			return nil, err
		}
	}
	topics, err := a.Topics(ctx)
	if err != nil {
		return nil, err
	}
	var names []topicName
	for _, topic := range topics {
		if protocol.IsDeadLetterTopic(topic) {
			names = append(names, topicName(topic))
		}
	}
	results, err := each("ask for dead letters", names, func(n topicName) ([]QueueSpan, error) {
		spans, err := a.Spans(ctx, t, string(n))
		if errors.Is(err, ErrNoTopic) {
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

// DeadLetters returns the dead letters of one group. A group that never had any has no queues. The error is ErrNoGroup
// if neither the group nor its dead-letter topic exists. If some brokers failed, the result contains the responses of the others.
func (a *Admin) DeadLetters(ctx context.Context, t Target, group string) (*DeadLetters, error) {
	spans, err := a.Spans(ctx, t, protocol.DeadLetterTopic(group))
	if errors.Is(err, ErrNoTopic) {
		_, err = a.Group(ctx, t, group)
	}
	return &DeadLetters{Group: group, Spans: spans}, err
}

// Selection selects dead letters. The zero value selects all.
type Selection struct {
	// Only lists single messages; the other fields select among them.
	Only []Place
	// From lists the first message of each selected queue.
	From []Place
	// Since and Until limit when they became dead letters. Zero means no limit.
	Since, Until time.Time
	// ID is the id of a message: the one that its client made, the one of its place among the dead letters, or the
	// one of its place before its first retry.
	ID  string
	Key string // one of the message's keys
}

// Narrow returns the spans that contain the selected dead letters. The broker of a place may be "" if only one broker
// has dead letters.
func (a *Admin) Narrow(ctx context.Context, d *DeadLetters, sel *Selection) ([]QueueSpan, error) {
	var spans []QueueSpan
	switch {
	case len(sel.Only) > 0:
		for _, p := range sel.Only {
			s, err := d.spanOf(p)
			if err != nil {
				return nil, err
			}
			if p.Offset < s.First || p.Offset >= s.End {
				return nil, unknownName("there is no dead letter %s: queue %s:%d has %d to %d", p, s.Broker.Name, s.QueueID, s.First, s.End-1)
			}
			s.First, s.End = p.Offset, p.Offset+1
			spans = append(spans, s)
		}
	case len(sel.From) > 0:
		for _, p := range sel.From {
			s, err := d.spanOf(p)
			if err != nil {
				return nil, err
			}
			if p.Offset < s.First || p.Offset > s.End {
				return nil, invalid("%s is outside of queue %s:%d: its dead letters are %d to %d", p, s.Broker.Name, s.QueueID, s.First, s.End-1)
			}
			s.First = p.Offset
			spans = append(spans, s)
		}
	default:
		spans = slices.Clone(d.Spans)
	}
	return a.Since(ctx, spans, sel.Since)
}

// Since changes spans to begin with their first message that was stored at a time or later, and returns them. The zero time changes nothing.
func (a *Admin) Since(ctx context.Context, spans []QueueSpan, at time.Time) ([]QueueSpan, error) {
	for i := range spans {
		s := &spans[i]
		if at.IsZero() || s.Count() == 0 {
			continue
		}
		first, err := a.offsetAt(ctx, s, at)
		if err != nil {
			return nil, err
		}
		s.First = max(s.First, first)
	}
	return spans, nil
}

func (d *DeadLetters) spanOf(p Place) (QueueSpan, error) {
	var found []QueueSpan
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
		return QueueSpan{}, unknownName("%s: group %s has no such queue of dead letters: there %s", p, d.Group, list("is", "are", names))
	}
	return QueueSpan{}, invalid("%s: several brokers have dead letters of group %s: add the broker; there %s", p, d.Group, list("is", "are", names))
}

// Chosen iterates over the selected messages of a span; see Messages.
func (a *Admin) Chosen(ctx context.Context, s QueueSpan, sel *Selection) iter.Seq2[*Stored, error] {
	return func(yield func(*Stored, error) bool) {
		for m, err := range a.Messages(ctx, s) {
			switch {
			case err != nil:
				yield(nil, err)
				return
			case !sel.Until.IsZero() && m.StoredAt().After(sel.Until):
				return
			case !sel.Since.IsZero() && m.StoredAt().Before(sel.Since), sel.ID != "" && !m.hasID(sel.ID), sel.Key != "" && !slices.Contains(m.Keys(), sel.Key):
				continue
			}
			if !yield(m, nil) {
				return
			}
		}
	}
}

func (m *Stored) hasID(id string) bool {
	return m.ID() == id || m.OffsetID() == id || m.OriginID() == id
}
