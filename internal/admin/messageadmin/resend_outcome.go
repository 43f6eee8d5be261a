// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Outcome counts what a group has done with the dead letters that were resent to it.
type Outcome struct {
	Consumed int64 // also those that the group has skipped, or that its filter excludes
	Waiting  int64 // for the group, or for its next attempt
	Failed   int64 // are dead letters again
	Reasons  map[string]int64
}

// Count returns the number of dead letters.
func (o *Outcome) Count() int64 { return o.Consumed + o.Waiting + o.Failed }

// Followed finds out what a group does with the dead letters of a ResendJob. It recognizes their copies, and the copies for further
// attempts, by the property DLQ_ORIGIN_MESSAGE_ID. Each call of Outcome reads only the messages that were stored since the last one.
type Followed struct {
	a       *admin.Conn
	target  admin.Target
	group   string
	toTopic bool // see ResendJob

	asking sync.Mutex                      // held by Outcome; guards next
	next   map[protocol.MessageQueue]int64 // offset to continue reading at

	mu     sync.Mutex         // guards copies
	copies map[string]*copies // by the id of the original message
}

// copies are the copies of one dead letter.
type copies struct {
	sent    int64 // by the job; 2 if it has sent two dead letters of the same message
	delayed int64 // were stored to be delivered to the retry topic later
	retried int64 // arrived in the retry topic, including those that the job has sent to it
	dead    int64
	reason  string
	unread  map[protocol.MessageQueue]int64 // the last one in each queue that the group has not passed yet
}

// MaxFollowed is the largest number of dead letters that Followed remembers. It ignores further ones.
const MaxFollowed = 20_000

// Follow begins to follow the messages of a job. It must be called before the job begins.
func Follow(ctx context.Context, a *admin.Conn, t admin.Target, job *ResendJob) (*Followed, error) {
	f := &Followed{a: a, target: t, group: job.Group, toTopic: job.ToTopic, next: map[protocol.MessageQueue]int64{}, copies: map[string]*copies{}}
	masters, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	progress, err := groupadmin.Progress(ctx, a, t, job.Group)
	if err != nil {
		return nil, err
	}
	for _, b := range masters {
		for _, topic := range f.topics(progress) {
			spans, err := topicadmin.RangesAt(ctx, a, b, topic)
			if err != nil {
				return nil, err
			}
			for i := range spans {
				f.next[spans[i].Queue()] = spans[i].End
			}
		}
	}
	return f, nil
}

// topics returns the topics in which copies are found. The order matters: a message that moves on while they are read is found later, too.
func (f *Followed) topics(progress map[protocol.MessageQueue]protocol.OffsetWrapper) []string {
	topics := []string{protocol.RetryTopic(f.group)}
	for q := range progress { // those of POP consumers
		if protocol.IsRetryTopic(q.Topic) && !slices.Contains(topics, q.Topic) {
			topics = append(topics, q.Topic)
		}
	}
	return append(topics, protocol.TopicSchedule, protocol.DeadLetterTopic(f.group))
}

func (f *Followed) copiesLocked(id string) *copies {
	c := f.copies[id]
	if c == nil && len(f.copies) < MaxFollowed {
		c = &copies{unread: map[protocol.MessageQueue]int64{}}
		f.copies[id] = c
	}
	return c
}

// Add adds a dead letter that was sent.
func (f *Followed) Add(r *Resent) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.copiesLocked(originIDOf(r.Stored))
	if c == nil {
		return
	}
	c.sent++
	if f.toTopic { // otherwise it is found in the retry topic
		c.unread[protocol.MessageQueue{Topic: r.Topic, BrokerName: r.To.Broker, QueueID: r.To.QueueID}] = r.To.Offset
	}
}

// Outcome returns what the group has done with the dead letters so far.
func (f *Followed) Outcome(ctx context.Context) (*Outcome, error) {
	f.asking.Lock()
	defer f.asking.Unlock()
	// A consumer sends a failed message back before it commits the offset, so the offsets must be read first.
	progress, err := groupadmin.Progress(ctx, f.a, f.target, f.group)
	if err != nil {
		return nil, err
	}
	finished := f.finishedAhead(ctx, progress)
	masters, err := f.a.Readable(ctx, f.target)
	if err != nil {
		return nil, err
	}
	for _, topic := range f.topics(progress) {
		for _, b := range masters {
			if err := f.read(ctx, b, topic); err != nil {
				return nil, err
			}
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	o := &Outcome{Reasons: map[string]int64{}}
	for _, c := range f.copies {
		maps.DeleteFunc(c.unread, func(q protocol.MessageQueue, offset int64) bool {
			return progress[q].ConsumerOffset > offset || finished[position{q, offset}]
		})
		expected := c.delayed // in the retry topic
		if !f.toTopic {
			expected += c.sent
		}
		failed := min(c.dead, c.sent)
		waiting := min(max(expected-c.retried, 0)+int64(len(c.unread)), c.sent-failed)
		o.Failed, o.Waiting, o.Consumed = o.Failed+failed, o.Waiting+waiting, o.Consumed+c.sent-failed-waiting
		if failed > 0 {
			o.Reasons[c.reason] += failed
		}
	}
	return o, nil
}

// position is the place of a copy.
type position struct {
	queue  protocol.MessageQueue
	offset int64
}

// maxAsked is the number of copies whose state one call of Outcome asks for.
const maxAsked = 200

// finishedAhead returns the copies that a POP or lite group has finished, although its offset in their queue does not show that.
func (f *Followed) finishedAhead(ctx context.Context, progress map[protocol.MessageQueue]protocol.OffsetWrapper) map[position]bool {
	finished, open := map[position]bool{}, []position{}
	f.mu.Lock()
	for _, c := range f.copies {
		for q, offset := range c.unread {
			sum, lite := progress[protocol.MessageQueue{BrokerName: q.BrokerName, Topic: q.Topic, QueueID: protocol.AllLiteTopics}]
			if p := progress[q]; lite && sum.ConsumerOffset > 0 || p.FinishedAhead() > 0 && p.ConsumerOffset < offset && offset < p.PullOffset {
				open = append(open, position{q, offset})
			}
		}
	}
	f.mu.Unlock()
	if len(open) == 0 {
		return nil
	}
	brokers, _ := f.a.Readable(ctx, f.target) // after an error, a copy counts as waiting until the next call
	for _, p := range open[:min(len(open), maxAsked)] {
		if i := slices.IndexFunc(brokers, func(b admin.Broker) bool { return b.Name == p.queue.BrokerName }); i >= 0 {
			state, err := askState(ctx, f.a, brokers[i], &protocol.MessageStateHeader{Group: f.group, Topic: p.queue.Topic, QueueID: p.queue.QueueID, Offset: p.offset})
			finished[p] = err == nil && state.Status != protocol.StatusWaiting && state.Status != protocol.StatusInFlight
		}
	}
	return finished
}

// read reads the new messages of a topic at a broker.
func (f *Followed) read(ctx context.Context, b admin.Broker, topic string) error {
	spans, err := topicadmin.RangesAt(ctx, f.a, b, topic)
	if err != nil {
		return err
	}
	for _, s := range spans {
		q := s.Queue()
		if next := f.next[q]; next <= s.End { // otherwise the topic was deleted and created again
			s.First = max(s.First, next)
		}
		for m, err := range Messages(ctx, f.a, s) {
			if err != nil {
				return err
			}
			f.found(m, q)
			f.next[q] = m.QueueOffset + 1
		}
		f.next[q] = s.End
	}
	return nil
}

// found adds a message to the copies if it is one.
func (f *Followed) found(m *Stored, q protocol.MessageQueue) {
	id := m.Property(message.PropDLQOriginID)
	if id == "" || q.Topic == protocol.TopicSchedule && m.Origin() != protocol.RetryTopic(f.group) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.copiesLocked(id)
	switch {
	case c == nil:
	case q.Topic == protocol.TopicSchedule:
		c.delayed++
	case protocol.IsDeadLetterTopic(q.Topic):
		c.dead++
		c.reason = m.FailureReason()
	default:
		if q.Topic == protocol.RetryTopic(f.group) {
			c.retried++
		}
		c.unread[q] = m.QueueOffset
	}
}
