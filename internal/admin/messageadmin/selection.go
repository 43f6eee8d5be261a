// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/text/errorpattern"
	"github.com/goddard-mq/goddard/internal/text/jsonescape"
)

// Selection selects messages or dead letters, for the commands and the console. The zero value selects all.
// Narrow applies Only and From, and Matches applies the other fields.
type Selection struct {
	// Only lists single messages; the other fields select among them.
	Only []topicadmin.Place
	// From lists the first message of each selected queue.
	From []topicadmin.Place
	// Since and Until limit the store time, and are inclusive. Zero means no limit.
	Since, Until time.Time
	// ID is the id of a message: the one that its client made, the one of its place among the dead letters, or the
	// one of its place before its first retry.
	ID  string
	Key string // one of the message's keys
	// Reason is a part of the failure reason, or its pattern.
	Reason string
	// Pattern selects exactly the failure reasons that errorpattern.Groups counts together with it.
	Pattern string
	// NoReason selects the messages without a failure reason.
	NoReason bool
	// Text is a part of the body, or of what Decode returns for the body, also behind JSON escapes. Decode may be nil.
	Text   string
	Decode func(body []byte) []byte
	// Skip, if set, reports whether a message is left out, for example because it was resent.
	Skip func(topicadmin.Place) bool
}

// Matches reports whether a message is selected.
func (sel *Selection) Matches(m *Stored) bool {
	return !m.StoredAt().Before(sel.Since) && !sel.endsBefore(m) &&
		(sel.ID == "" || m.hasID(sel.ID)) &&
		(sel.Key == "" || slices.Contains(m.Keys(), sel.Key)) &&
		(sel.Skip == nil || !sel.Skip(m.Place())) &&
		errorpattern.Matches(m.FailureReason(), sel.Reason) &&
		(sel.Pattern == "" || errorpattern.Same(m.FailureReason(), sel.Pattern)) &&
		(!sel.NoReason || m.FailureReason() == "") &&
		(sel.Text == "" || sel.matchesText(m))
}

func (sel *Selection) endsBefore(m *Stored) bool {
	return !sel.Until.IsZero() && m.StoredAt().After(sel.Until)
}

// Narrow returns the spans that contain the selected dead letters. The broker of a place may be "" if only one broker
// has dead letters.
func Narrow(ctx context.Context, a *admin.Conn, d *groupadmin.DeadLetters, sel *Selection) ([]topicadmin.QueueSpan, error) {
	var spans []topicadmin.QueueSpan
	switch {
	case len(sel.Only) > 0:
		for _, p := range sel.Only {
			s, err := d.SpanOf(p)
			if err != nil {
				return nil, err
			}
			if p.Offset < s.First || p.Offset >= s.End {
				return nil, admin.UnknownName("there is no dead letter %s: queue %s:%d has %d to %d", p, s.Broker.Name, s.QueueID, s.First, s.End-1)
			}
			s.First, s.End = p.Offset, p.Offset+1
			spans = append(spans, s)
		}
	case len(sel.From) > 0:
		for _, p := range sel.From {
			s, err := d.SpanOf(p)
			if err != nil {
				return nil, err
			}
			if p.Offset < s.First || p.Offset > s.End {
				return nil, admin.Invalid("%s is outside of queue %s:%d: its dead letters are %d to %d", p, s.Broker.Name, s.QueueID, s.First, s.End-1)
			}
			s.First = p.Offset
			spans = append(spans, s)
		}
	default:
		spans = slices.Clone(d.Spans)
	}
	return Since(ctx, a, spans, sel.Since)
}

// Since changes spans to begin with their first message that was stored at a time or later, and returns them. The zero time changes nothing.
func Since(ctx context.Context, a *admin.Conn, spans []topicadmin.QueueSpan, at time.Time) ([]topicadmin.QueueSpan, error) {
	for i := range spans {
		s := &spans[i]
		if at.IsZero() || s.Count() == 0 {
			continue
		}
		first, err := topicadmin.OffsetAt(ctx, a, s, at)
		if err != nil {
			return nil, err
		}
		s.First = max(s.First, first)
	}
	return spans, nil
}

// Messages iterates over the selected messages, span by span. It reads like MessagesWithin, and memory may be nil.
func (sel *Selection) Messages(
	ctx context.Context, a *admin.Conn, spans []topicadmin.QueueSpan, memory Memory,
) iter.Seq2[*Stored, error] {
	return func(yield func(*Stored, error) bool) {
		for _, s := range spans {
			for page, err := range sel.pages(ctx, a, s, memory, nil) {
				if err != nil {
					yield(nil, err)
					return
				}
				for _, m := range page {
					if !yield(m, nil) {
						return
					}
				}
			}
		}
	}
}

// pages yields the selected messages of each read together.
func (sel *Selection) pages(
	ctx context.Context, a *admin.Conn, s topicadmin.QueueSpan, memory Memory, read reader,
) iter.Seq2[[]*Stored, error] {
	return func(yield func([]*Stored, error) bool) {
		for page, err := range pages(ctx, a, s, memory, read) {
			end := slices.IndexFunc(page, sel.endsBefore)
			if end >= 0 {
				page = page[:end]
			}
			if !yield(slices.DeleteFunc(page, func(m *Stored) bool { return !sel.Matches(m) }), err) || end >= 0 {
				return
			}
		}
	}
}

// Exact reads spans, and returns the parts of them that have only selected messages.
func (sel *Selection) Exact(
	ctx context.Context, a *admin.Conn, spans []topicadmin.QueueSpan, memory Memory,
) ([]topicadmin.QueueSpan, error) {
	var parts []topicadmin.QueueSpan
	for i, part := range spans {
		for m, err := range sel.Messages(ctx, a, spans[i:i+1], memory) {
			if err != nil {
				return nil, err
			}
			if last := len(parts) - 1; last >= 0 && parts[last].At(parts[last].End) == m.Place() {
				parts[last].End++
				continue
			}
			part.First, part.End = m.QueueOffset, m.QueueOffset+1
			parts = append(parts, part)
		}
	}
	return parts, nil
}

func (sel *Selection) matchesText(m *Stored) bool {
	body, err := m.Content()
	if err != nil {
		return false
	}
	text := []byte(sel.Text)
	return jsonescape.Contains(body, text) || (sel.Decode != nil && jsonescape.Contains(sel.Decode(body), text))
}

func (m *Stored) hasID(id string) bool {
	return m.ID() == id || m.OffsetID() == id || m.OriginID() == id
}
