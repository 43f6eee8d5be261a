// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

// A POP consumer takes its messages from any broker. While it works on those of one broker, it looks stuck to the others.
// So a broker only reports what a group does there, and which faults it suspects. Package groupadmin compares the reports.

import (
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// inFlightFactor times Limits.Stuck is for how long POP consumers may finish no message. It is longer than the limit of
// pull consumers, because a message in flight may rightly take as long as its invisible time.
const inFlightFactor = 10

// work is what the checks have seen of a group in a topic that it pops.
type work struct {
	consumed int64     // is the number of finished messages and retries
	lag      int64     // is the number of unread messages
	waiting  time.Time // is since when the group has had unread messages without finishing one
	finished time.Time // is the last check at which consumed had changed
	// delivered has Queue.Pulled of the last check, for the queues of the topic and then those of its retries.
	delivered []int64
	held      time.Time // is the last check that found a message still in flight that the check before had found so
}

// checkWork notes what a group does in the topics that it pops. It suspects those in which the group has unread messages,
// but finishes none, as when all its handlers hang. The offsets do not show that, because one slow message holds them back, too.
func (p *pass) checkWork(g *Group, s *groupState) {
	maps.DeleteFunc(s.work, func(topic string, _ *work) bool { return !slices.Contains(g.Popped, topic) })
	for _, t := range g.Topics {
		if p.cfg.Totals == nil || !slices.Contains(g.Popped, t.Name) {
			continue
		}
		consumed, lag := p.cfg.Totals(g.Name, t.Name)
		retries := g.retriesOf(t.Name)
		for _, q := range retries {
			consumed += q.End - q.waiting()
		}
		w := s.work[t.Name]
		if w == nil {
			w = &work{consumed: consumed}
			if lag > 0 { // The group may just have finished a message at the former master.
				w.finished = p.now
			}
			if s.work == nil {
				s.work = map[string]*work{}
			}
			s.work[t.Name] = w
		}
		w.noteTotals(p.now, consumed, lag)
		w.noteQueues(p.now, slices.Concat(t.Queues, retries))
		p.reportWork(g.Name, t.Name, w)
	}
}

// retriesOf returns the queues that have the retries of a popped topic.
func (g *Group) retriesOf(topic string) (queues []Queue) {
	for _, t := range g.Retries {
		if t.Name == topic {
			queues = append(queues, t.Queues...)
		}
	}
	return queues
}

func (w *work) noteTotals(now time.Time, consumed, lag int64) {
	if consumed != w.consumed {
		w.finished = now
	}
	if consumed != w.consumed || w.lag == 0 {
		w.waiting = now
	}
	w.consumed = consumed
	w.lag = lag
}

func (w *work) noteQueues(now time.Time, queues []Queue) {
	for i, q := range queues {
		if i == len(w.delivered) {
			w.delivered = append(w.delivered, 0)
		}
		if q.End-q.waiting() < min(w.delivered[i], q.Pulled, q.End) {
			w.held = now
		}
		w.delivered[i] = q.Pulled
	}
}

func (p *pass) reportWork(group, topic string, w *work) {
	patience := inFlightFactor * p.limits.Stuck
	report := protocol.GroupWork{
		Group:    group,
		Topic:    topic,
		Finishes: p.now.Sub(w.finished) < patience,
		// The broker of the next message needs two checks to see that it takes long.
		Busy: p.now.Sub(w.held) < p.limits.Unconsumed+2*p.limits.Every,
	}
	if report.Finishes || report.Busy {
		p.work = append(p.work, report)
	}
	if w.lag == 0 || report.Finishes {
		return
	}
	// Messages that have not waited for long get no time. They count only if those of another broker have.
	unread := protocol.GroupFault{Kind: protocol.UnattendedInFlight, Group: group, Topic: topic, Waiting: w.lag}
	if p.now.Sub(w.waiting) >= patience {
		unread.Since = w.waiting.UnixMilli()
	}
	p.suspected = append(p.suspected, unread)
}
