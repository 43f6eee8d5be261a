// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replay

import (
	"context"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
)

// confine cuts Spans to the offsets of the answered plan, and marks their own. The times do not fix them, because the
// newest step of a history grows while its group consumes.
func (r *Replay) confine(ctx context.Context, p *change.Plan) {
	if p.Repeats() {
		for i := range r.Spans {
			s := &r.Spans[i]
			first, _ := p.Earlier(markOf("first", s))
			end, _ := p.Earlier(markOf("end", s))
			s.First = max(s.First, first)
			s.End = min(s.End, end)
		}
		r.Spans = slices.DeleteFunc(r.Spans, func(s topicadmin.QueueSpan) bool { return s.First >= s.End })
	}
	var topics []string
	ends := map[string]int64{}
	for i := range slices.Backward(r.Spans) { // The spans are sorted, so the first one of a queue comes last.
		s := &r.Spans[i]
		p.Mark(markOf("first", s), s.First)
		end := markOf("end", s)
		ends[end] = max(ends[end], s.End)
		p.Mark(end, ends[end])
		topics = append(topics, s.Topic)
	}
	p.BindTopics(ctx, slices.Compact(topics)...)
}

func markOf(bound string, s *topicadmin.QueueSpan) string {
	return fmt.Sprintf("%s %s %s:%d", bound, s.Topic, s.Broker.Name, s.QueueID)
}
