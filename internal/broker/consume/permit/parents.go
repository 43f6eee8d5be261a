// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package permit

// The rule for the new queues of an ordered topic, see package growth.

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// maxParentScan limits the search for a message that a reader still has to finish in an ancestor.
const maxParentScan = 20 * time.Millisecond

// BehindParent reports whether the reader's offsets are below the end of an ancestor of a queue. Read may then read the
// ancestor from the disk.
func (g *Grant) BehindParent(q store.QueueName) bool { return g.rules.Growth.Waits(g.reader, q) }

// waitsForParent reports whether the reader must finish messages in an ancestor before it gets those that r asks for.
func (g *Grant) waitsForParent(r *store.ReadRequest) bool {
	for span := range g.rules.Growth.Unfinished(g.reader, store.QueueName{Topic: r.Topic, QueueID: r.QueueID}) {
		if !g.passesOver(r, span) {
			return true
		}
	}
	return false
}

// passesOver reports whether the reader's filter or lane has kept all messages of a span from it.
func (g *Grant) passesOver(child *store.ReadRequest, span growth.Span) bool {
	family, _ := g.rules.Divider.Of(g.group.GroupName)
	if (child.Filter == nil && family == nil) || g.mismatch != nil || !g.rules.Growth.HasPulled(g.reader, child.Topic, span) {
		return false
	}
	r := store.ReadRequest{
		Topic:      child.Topic,
		QueueID:    span.Queue,
		Offset:     span.From,
		MaxCount:   1,
		Filter:     child.Filter,
		FilterTime: maxParentScan,
		Inspection: true,
	}
	for began := time.Now(); r.Offset < span.End; {
		records, res, _ := g.rules.Divider.Read(g.rules.Store, nil, g.group, &r)
		if res.Status == store.Found {
			var wanted message.Record
			_, err := message.DecodeRecord(records, &wanted, false)
			return err == nil && wanted.QueueOffset >= span.End
		}
		if res.Status == store.Unreadable || res.Next <= r.Offset || (res.Next < span.End && time.Since(began) > maxParentScan) {
			return false
		}
		r.Offset = res.Next
	}
	return true
}
