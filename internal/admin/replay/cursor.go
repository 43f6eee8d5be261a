// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replay

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
)

// Cursor is the place of a message in the order of a replay. The zero value is before all messages.
type Cursor struct {
	Topic string
	topicadmin.Place
}

func startOf(s *topicadmin.QueueSpan) Cursor { return Cursor{s.Topic, s.At(s.First)} }

// After returns the cursor that follows a message.
func After(m *messageadmin.Stored) Cursor {
	next := Cursor{string(m.Topic), m.Place()}
	next.Offset++
	return next
}

// compare orders cursors. The retry topics come first because of their prefix, so a replay has passed them before it
// can find its own copies there.
func (c Cursor) compare(other Cursor) int {
	return cmp.Or(
		cmp.Compare(c.Topic, other.Topic),
		cmp.Compare(c.Broker, other.Broker),
		cmp.Compare(c.QueueID, other.QueueID),
		cmp.Compare(c.Offset, other.Offset),
	)
}

// String returns TOPIC/BROKER:QUEUE@OFFSET.
func (c Cursor) String() string { return c.Topic + "/" + c.Place.String() }

var cursorSyntax = regexp.MustCompile(`^([^/]+)/(.+):(\d{1,9})@(\d{1,18})$`)

// ParseCursor parses the result of Cursor.String. For "", it returns the zero Cursor.
func ParseCursor(text string) (Cursor, error) {
	if text == "" {
		return Cursor{}, nil
	}
	parts := cursorSyntax.FindStringSubmatch(text)
	if parts == nil {
		return Cursor{}, admin.Invalid("%.100q is no place to continue at: want TOPIC/BROKER:QUEUE@OFFSET", text)
	}
	queue, _ := strconv.ParseInt(parts[3], 10, 32) // The syntax allows no more digits than fit.
	offset, _ := strconv.ParseInt(parts[4], 10, 64)
	return Cursor{parts[1], topicadmin.Place{Broker: parts[2], QueueID: int32(queue), Offset: offset}}, nil
}

// isIn reports whether the cursor is the zero value, or lies in one of some queues.
func (c Cursor) isIn(queues []queue) bool {
	return c == Cursor{} || slices.ContainsFunc(queues, func(q queue) bool {
		return q.Topic == c.Topic && q.broker.Name == c.Broker && q.QueueID == c.QueueID
	})
}

// cut removes the messages before the cursor from a span.
func (c Cursor) cut(s *topicadmin.QueueSpan) {
	switch last := (Cursor{s.Topic, s.At(s.End - 1)}); {
	case last.compare(c) < 0:
		s.First = s.End
	case startOf(s).compare(c) < 0:
		s.First = c.Offset
	}
}
