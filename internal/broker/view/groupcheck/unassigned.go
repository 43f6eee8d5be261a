// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

// Some pull consumers choose their queues themselves, as Flink's source does. They miss the queues that a topic gets later.
// Such a job may commit only once an hour, or read one queue after the other. So neither its offsets nor a queue without
// pulls prove anything. The evidence is that the job keeps returning to a queue that it has finished, and leaves another.

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// unassignedPatience times Limits.Unconsumed is for how long a job must return to a finished queue. The parts of a job
// may start one after the other.
const unassignedPatience = 2

// readAssigned fills r.group.Assigned. A job that assigns its queues subscribes to nothing, so its offsets name its topics.
func (r *reader) readAssigned(c *group.Consumers, settings *group.Config) {
	names := slices.AppendSeq(r.Offsets.TopicsOf(c.Group), maps.Keys(c.Subscriptions))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		t := r.Topics.Get(name)
		if t == nil || t.IsRetry() || !protocol.CanRead(t.Perm) || !settings.HoldsLog(name) || slices.Contains(r.group.Popped, name) {
			continue
		}
		assigned := Topic{Name: name, Queues: r.readQueues(c.Group, t)}
		if t.Growth != nil {
			r.markParents(settings, &assigned, false)
		}
		r.group.Assigned = append(r.group.Assigned, assigned)
	}
}

// neglect is the observation of a topic in which a job leaves some queues unread.
type neglect struct {
	round  uint64
	since  time.Time
	queues []watchedQueue
}

// watchedQueue is a queue of a neglect.
type watchedQueue struct {
	first    Queue // is its state at neglect.since
	unread   bool  // It has been unread at each check.
	finished int64 // is the time of a pull that has got beyond first.End, in ns, or 0
}

// checkAssigned finds the queues that no member of a group has chosen.
func (p *pass) checkAssigned(g *Group, s *groupState) {
	for i := range g.Assigned {
		t := &g.Assigned[i]
		unread := g.unreadQueues(t)
		if len(unread) == 0 {
			continue
		}
		n := s.neglects[t.Name]
		if n == nil || !n.continues(t, unread) {
			n = newNeglect(t, unread, p.now)
			if s.neglects == nil {
				s.neglects = map[string]*neglect{}
			}
			s.neglects[t.Name] = n
		}
		n.round = p.round
		if n.idleTime(t) >= unassignedPatience*p.limits.Unconsumed {
			p.reportUnassigned(g, t, unread, n.since)
		}
	}
	maps.DeleteFunc(s.neglects, func(_ string, n *neglect) bool { return n.round != p.round })
}

// unreadQueues returns the queues with messages that no member has received, and that no present member has ever pulled.
// It leaves out those that checkQueue judges.
func (g *Group) unreadQueues(t *Topic) (ids []int32) {
	subscribed := slices.ContainsFunc(g.Topics, func(other Topic) bool { return other.Name == t.Name })
	for id := range t.Queues {
		q := &t.Queues[id]
		received := q.waiting() == 0 || (q.PulledAt != 0 && q.Pulled >= q.End)
		judged := subscribed && (q.HasCommitted || t.holdsChildren(int32(id)))
		if !received && !judged && len(q.Parents) == 0 && consumerOf(g, q, "") == "" {
			ids = append(ids, int32(id))
		}
	}
	return ids
}

func newNeglect(t *Topic, unread []int32, now time.Time) *neglect {
	n := &neglect{since: now, queues: make([]watchedQueue, len(t.Queues))}
	for id, q := range t.Queues {
		n.queues[id].first = q
	}
	for _, id := range unread {
		n.queues[id].unread = true
	}
	return n
}

// continues notes which queues are still unread, and reports whether there are any. A commit without a pull counts as
// reading, because the job may pull from a slave.
func (n *neglect) continues(t *Topic, unread []int32) (left bool) {
	if len(t.Queues) < len(n.queues) {
		return false
	}
	for id := range n.queues {
		w, q := &n.queues[id], &t.Queues[id]
		_, listed := slices.BinarySearch(unread, int32(id))
		w.unread = w.unread && listed && q.PulledAt == w.first.PulledAt && q.Committed == w.first.Committed
		left = left || w.unread
	}
	return left
}

// idleTime returns the longest time for which the job has gone on pulling a queue that it had finished.
func (n *neglect) idleTime(t *Topic) (longest time.Duration) {
	for id := range n.queues {
		w, q := &n.queues[id], &t.Queues[id]
		switch {
		case q.PulledAt < n.since.UnixNano() || q.Pulled < w.first.End:
		case w.finished == 0:
			w.finished = q.PulledAt
		default:
			longest = max(longest, time.Duration(q.PulledAt-w.finished))
		}
	}
	return longest
}

func (p *pass) reportUnassigned(g *Group, t *Topic, unread []int32, since time.Time) {
	f := protocol.GroupFault{Kind: protocol.FaultUnassignedQueue, Group: g.Name, Topic: t.Name, Since: since.UnixMilli()}
	for _, id := range unread {
		q := &t.Queues[id]
		waiting := q.waiting()
		if g.OtherGroups != nil {
			waiting -= g.OtherGroups(g.Name, t.Name, id, q.End-waiting, q.End)
		}
		if waiting > 0 {
			f.Queues = append(f.Queues, id)
			f.Waiting += waiting
		}
	}
	if f.Waiting == 0 {
		return
	}
	f.Text = fmt.Sprintf("the members choose their queues themselves, and none reads %s of topic %s, where %d messages wait; "+
		"restart the job with all queues, or let it discover new ones", queueList(f.Queues), t.Name, f.Waiting)
	p.add(f, "")
}
