// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replay

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Replay is the change.Change that sends a group again what it has consumed. Call Send after its plan was applied.
type Replay struct {
	Group       string
	Topic       string    // selects one topic with its retries; "" means all topics
	From, Until time.Time // are times of consumption, and are inclusive
	Rate        float64   // is the maximum number of messages per second; 0 means no limit
	// Next is the first message to send. Send sets it if it stops early.
	Next Cursor

	// Spans has the messages to send, in order. Describe sets it and the next two fields.
	Spans []topicadmin.QueueSpan
	// Total is the number of offsets in Spans. With Filtered, some of their messages may not be for the group.
	Total    int64
	Filtered bool
}

// queue is the history of one queue at a master.
type queue struct {
	protocol.QueueHistory
	broker admin.Broker
}

// Subject implements change.Change.
func (r *Replay) Subject() string {
	return fmt.Sprintf("replay group %s in %s from %d until %d at %s", r.Group, r.Topic, r.From.UnixMilli(), r.Until.UnixMilli(), r.Next)
}

// BoundGroup implements change.OfGroup.
func (r *Replay) BoundGroup() string { return r.Group }

func (r *Replay) request() *protocol.HistoryHeader {
	return &protocol.HistoryHeader{Group: r.Group, Topic: r.Topic, From: r.From.UnixMilli(), Until: r.Until.UnixMilli()}
}

// Describe implements change.Change. It returns a safety.Refusal if the group cannot get copies, or lacks the history.
func (r *Replay) Describe(ctx context.Context, p *change.Plan) error {
	if r.From.After(r.Until) {
		return safety.Refusal{Phrase: protocol.Say("the time of the replay ends at %s, before it begins", timeText(r.Until.UnixMilli()))}
	}
	queues, err := r.history(ctx, p.Admin, p.Target)
	if err != nil {
		return err
	}
	if refusal := r.refusal(queues); refusal != nil {
		return refusal
	}
	if !r.Next.isIn(queues) {
		return safety.Refusal{Phrase: protocol.Say("cannot continue at %s, because group %s has not read that queue", r.Next, r.Group)}
	}
	r.Spans = nil
	r.Filtered = false
	for _, q := range queues {
		if q.Obstacle != "" {
			continue
		}
		for _, c := range q.Consumed {
			s := topicadmin.QueueSpan{Broker: q.broker, Topic: q.Topic, QueueID: q.QueueID, First: c.First, End: c.End}
			if r.Next.cut(&s); s.Count() > 0 {
				r.Spans = append(r.Spans, s)
				r.Filtered = r.Filtered || q.Filtered
			}
		}
	}
	slices.SortFunc(r.Spans, func(a, b topicadmin.QueueSpan) int { return startOf(&a).compare(startOf(&b)) })
	r.confine(ctx, p)
	r.describeCounts(p)
	r.describeGaps(p, queues)
	if len(p.Admin.Absent(p.Target)) > 0 { // The plan says that their history is missing.
		return nil
	}
	return r.checkCovered(queues, p.Target)
}

// checkCovered returns a safety.Refusal if the history says nothing about the topic, or about the whole time.
func (r *Replay) checkCovered(queues []queue, t admin.Target) error {
	var begins []int64
	for _, q := range queues {
		if r.Topic == "" || q.Topic == r.Topic || !protocol.IsRetryTopic(q.Topic) {
			begins = append(begins, max(q.Started, q.Since))
		}
	}
	switch until := r.Until.UnixMilli(); {
	case len(begins) == 0 && r.Topic != "" && t.IsWhole(): // A single broker group may have only retries of the topic.
		return safety.Refusal{Phrase: protocol.Say("group %s has not read topic %s, as far as its history shows", r.Group, r.Topic)}
	case r.Total > 0:
	case len(begins) == 0:
		return safety.Refusal{Phrase: protocol.Say("the history of group %s has no message that it has read", r.Group)}
	case until < slices.Min(begins):
		return safety.Refusal{Phrase: protocol.Say("the time from %s until %s is before the history of group %s, which begins at %s",
			timeText(r.From.UnixMilli()), timeText(until), r.Group, timeText(slices.Min(begins)))}
	}
	return nil
}

// Nothing returns the sentence for a replay without messages. It shows how the times were understood.
func (r *Replay) Nothing() *protocol.Phrase {
	return protocol.Say("there is nothing to replay from %s until %s", timeText(r.From.UnixMilli()), timeText(r.Until.UnixMilli()))
}

func (r *Replay) history(ctx context.Context, a *admin.Conn, t admin.Target) (queues []queue, err error) {
	if _, err := groupadmin.Group(ctx, a, t, r.Group); err != nil {
		return nil, err
	}
	if r.Topic != "" {
		if _, err := a.TopicRoute(ctx, r.Topic); err != nil {
			return nil, err
		}
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	histories, err := groupadmin.History(ctx, a, masters, r.request())
	if err != nil {
		return nil, err
	}
	for i, history := range histories {
		if history.Obstacle != "" {
			return nil, safety.Refusal{Phrase: r.cannot(history.Obstacle)}
		}
		for _, q := range history.Queues {
			queues = append(queues, queue{q, masters[i]})
		}
	}
	return queues, nil
}

// describeCounts adds the messages that the group gets again, by topic.
func (r *Replay) describeCounts(p *change.Plan) {
	counts := map[string]int64{}
	retries := int64(0)
	r.Total = 0
	for i := range r.Spans {
		s := &r.Spans[i]
		r.Total += s.Count()
		if protocol.IsRetryTopic(s.Topic) {
			retries += s.Count()
		} else {
			counts[s.Topic] += s.Count()
		}
	}
	item := change.Item{Kind: change.Again, Group: r.Group, IgnoresFilter: r.Filtered}
	for _, topic := range admin.SortedKeys(counts) {
		item.Topic = topic
		item.Count = counts[topic]
		item.Text = protocol.Say("messages of topic %s that group %s consumes again: %d", topic, r.Group, item.Count)
		p.Cause(item)
	}
	item.Topic = ""
	item.Count = retries
	item.Text = protocol.Say("retries and earlier copies that group %s consumes again: %d", r.Group, retries)
	p.Cause(item)
}

// Accuracy is the kind of the warning that names the times which a replay covers.
const Accuracy safety.Kind = "accuracy"

// describeGaps warns about what the replay lacks, and about what it has in excess.
func (r *Replay) describeGaps(p *change.Plan, queues []queue) {
	from, until := r.From.UnixMilli(), r.Until.UnixMilli()
	begin, end := from, until
	var since, deleted int64
	leftOut := map[string]protocol.Obstacle{}
	for _, q := range queues {
		since = max(since, q.Since)
		deleted += q.Deleted
		if q.Obstacle != "" {
			leftOut[q.Topic] = q.Obstacle
		} else if len(q.Consumed) > 0 {
			begin = min(begin, cmp.Or(q.Begin, begin))
			end = max(end, q.End)
		}
	}
	if absent := p.Admin.Absent(p.Target); len(absent) > 0 {
		p.Warn(safety.Unchecked, protocol.Say("the messages at %s are missing, because none of their brokers runs", admin.FirstOf(absent)))
	}
	if since > from {
		p.Warn(safety.Unchecked, protocol.Say("the history of group %s is complete only from %s on, so earlier messages may be missing",
			r.Group, timeText(since)))
	}
	if deleted > 0 {
		p.Warn(safety.Unchecked, protocol.Say("consumed messages that are missing, because they have been deleted: up to %d", deleted))
	}
	for _, topic := range admin.SortedKeys(leftOut) {
		if leftOut[topic] == protocol.ObstacleForeign {
			p.Warn(safety.Unchecked, protocol.Say("topic %s is left out, because it holds failed messages of a group", topic))
		} else {
			p.Warn(safety.Unchecked, protocol.Say("topic %s is left out, because no member subscribes to it now", topic))
		}
	}
	if max(from-begin, end-until) > protocol.UsualExcess.Milliseconds() {
		p.Warn(Accuracy, protocol.Say("the history is coarse at that time, so the replay includes messages consumed from %s until %s",
			timeText(begin), timeText(end)))
	}
	if early := r.countEarly(queues); early > 0 {
		p.Warn(Accuracy, protocol.Say(
			"a message was still open at %s, so the replay includes later ones that may have been finished long before: up to %d",
			timeText(from), early))
	}
}

// countEarly returns how many messages the replay has only because an earlier one was open. See protocol.QueueHistory.Early.
func (r *Replay) countEarly(queues []queue) (count int64) {
	for _, q := range queues {
		if q.Early == nil || q.Obstacle != "" {
			continue
		}
		for _, c := range q.Consumed {
			s := topicadmin.QueueSpan{Broker: q.broker, Topic: q.Topic, QueueID: q.QueueID}
			s.First = max(c.First, q.Early.First+1)
			s.End = min(c.End, q.Early.End)
			r.Next.cut(&s)
			count += max(s.Count(), 0)
		}
	}
	return count
}

func timeText(ms int64) safety.Instant { return safety.Instant(time.UnixMilli(ms)) }

// Execute implements change.Change. It announces the replay, and sends nothing yet.
func (r *Replay) Execute(ctx context.Context, p *change.Plan) ([]admin.Broker, error) {
	var masters []admin.Broker
	for i := range r.Spans {
		if b := r.Spans[i].Broker; !slices.Contains(masters, b) {
			masters = append(masters, b)
		}
	}
	return admin.Change("begin the replay of group "+r.Group, masters, func(b admin.Broker) error {
		_, err := p.Admin.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.BeginReplay, Header: header.Of(r.request())})
		return err
	})
}

// Send sends the copies, and reports each. memory may be nil. After an error, a Replay with the same times continues at
// r.Next, and repeats at most the messages whose outcome is unknown.
func (r *Replay) Send(
	ctx context.Context, a *admin.Conn, memory messageadmin.Memory, report func(messageadmin.Resent) error,
) (messageadmin.ResendSummary, error) {
	job := &messageadmin.ResendJob{Group: r.Group, Spans: r.Spans, Rate: r.Rate, Memory: memory, Consumed: true, Origin: r.Topic}
	summary, err := messageadmin.Resend(ctx, a, job, report)
	if left := len(summary.Next); left > 0 { // There is one place for each span that is not complete.
		r.Next = Cursor{r.Spans[len(r.Spans)-left].Topic, summary.Next[0]}
	}
	return summary, err
}
