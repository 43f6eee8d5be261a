// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pass is one check of all groups.
type pass struct {
	*Checker
	limits Limits
	now    time.Time
	found  map[key]*protocol.GroupFault
	// work and suspected become the fields of protocol.GroupCheck.
	work        []protocol.GroupWork
	suspected   []protocol.GroupFault
	parentWaits []protocol.ParentWait
}

func (p *pass) checkGroup(g *Group) {
	s := p.groups[g.Name]
	if s == nil {
		s = &groupState{}
		p.groups[g.Name] = s
	}
	s.round = p.round
	faultsBefore := len(p.found)
	// While an application is redeployed its members differ for a moment. Report only what two checks in a row found.
	if len(g.Mismatches) > 0 && s.mismatched {
		for _, m := range g.Mismatches {
			p.add(mismatchFault(g, &m), "")
			p.checkFilterWaits(g, &m)
		}
	}
	s.mismatched = len(g.Mismatches) > 0
	if len(g.Members) == 0 && len(g.Paused) > 0 {
		p.add(protocol.GroupFault{
			Kind:    protocol.FaultAllMembersPaused,
			Group:   g.Name,
			Clients: slices.Clone(g.Paused[:min(len(g.Paused), maxNamed)]),
			Text: "all members are paused, so the group gets no messages: start another member, " +
				"or run 'goddard group resume " + g.Name + " --member MEMBER'",
		}, "")
	}
	for _, shared := range g.SharedIDs {
		effect := "they are assigned the same queues, so each of them receives every message of these queues"
		if g.NoOwners {
			effect = "brokers and tools take them for one member"
		}
		p.add(protocol.GroupFault{
			Kind: protocol.FaultSharedClientID, Group: g.Name, Clients: []string{shared.Client}, Addrs: shared.Addrs,
			Text: fmt.Sprintf("client id %s is used by several connections (%s): %s; give each process its own client id",
				shared.Client, strings.Join(shared.Addrs, ", "), effect),
		}, shared.Client)
	}
	for _, f := range g.RefusedFilters {
		p.add(protocol.GroupFault{
			Kind: protocol.FaultInvalidFilter, Group: g.Name, Topic: f.Topic,
			Text: fmt.Sprintf("the group gets no messages of topic %s: %.500v", f.Topic, f.Reason),
		}, "")
	}
	for _, topic := range g.OutOfOrder {
		p.add(protocol.GroupFault{
			Kind: protocol.FaultNotOrderly, Group: g.Name, Topic: topic,
			Text: fmt.Sprintf("topic %s has FIFO messages, but the group receives them out of order: "+
				"run 'goddard group update %s --orderly --order-by key', and restart its push consumers; "+
				"remoting clients must ask for order themselves", topic, g.Name),
		}, "")
	}
	if g.CheckProgress {
		for i := range g.Topics {
			p.checkTopic(g, s, &g.Topics[i])
		}
	}
	p.checkAssigned(g, s)
	p.noteAttendance(g, s)
	p.checkWork(g, s)
	p.checkMembers(g, s)
	p.checkTrends(g, s, len(p.found) > faultsBefore)
	maps.DeleteFunc(s.topics, func(_ string, t *topicState) bool { return t.round != p.round })
}

// addFrom records the faults that another part of the broker has found. faults may be nil.
func (p *pass) addFrom(faults func() []protocol.GroupFault) {
	if faults == nil {
		return
	}
	for _, f := range faults() {
		p.add(f, "")
	}
}

// add records a fault. A fault that the last check found, too, keeps its start time.
func (p *pass) add(f protocol.GroupFault, client string) {
	k := key{f.Kind, f.Group, f.Topic, client}
	if f.Since == 0 {
		f.Since = p.now.UnixMilli()
	}
	if before := p.faults[k]; before != nil {
		f.Since = before.Since
	}
	p.found[k] = &f
}

// maxNamed limits the clients that a fault names for each subscription.
const maxNamed = 5

func mismatchFault(g *Group, m *Mismatch) protocol.GroupFault {
	f := protocol.GroupFault{Kind: protocol.FaultUnequalSubscriptions, Group: g.Name, Topic: m.Topic}
	var parts []string
	for _, s := range m.Subscriptions {
		named := s.Clients[:min(len(s.Clients), maxNamed)]
		f.Clients = append(f.Clients, named...)
		text := strings.Join(named, ", ")
		if more := len(s.Clients) - len(named); more > 0 {
			text += fmt.Sprintf(" and %d more", more)
		}
		want := "nothing"
		if s.Expression != "" {
			want = strconv.Quote(s.Expression)
		}
		parts = append(parts, text+" want "+want)
	}
	f.Text = fmt.Sprintf("members have different subscriptions to topic %s: %s; %s; give all members the same subscriptions",
		m.Topic, strings.Join(parts, "; "), m.effect(g))
	return f
}

// lacksSubscriber reports whether some members do not subscribe to the topic.
func (m *Mismatch) lacksSubscriber() bool {
	return slices.ContainsFunc(m.Subscriptions, func(s Subscription) bool { return s.Expression == "" })
}

// effect describes what the mismatch does to the messages of a group.
func (m *Mismatch) effect(g *Group) string {
	var effects []string
	if m.lacksSubscriber() && !g.NoOwners {
		effects = append(effects, "messages wait in the queues that are assigned to members without the topic")
	}
	switch filtersDiffer := !m.lacksSubscriber() || len(m.Subscriptions) > 2; {
	case m.Overdue:
		effects = append(effects, "each message that only another member wants becomes a dead letter")
	case m.Left > 0:
		effects = append(effects, "a queue waits at each message that only another member wants")
	case filtersDiffer && !g.Broadcasts:
		effects = append(effects, "the group skips each message that the member who reads it does not want, and the lag does not show that")
	}
	if len(effects) == 0 {
		return "no message is lost"
	}
	return strings.Join(effects, ", and ")
}

func (p *pass) checkTopic(g *Group, s *groupState, t *Topic) {
	p.checkBeyondEnd(g, t)
	p.noteParents(g, t)
	if !slices.ContainsFunc(t.Queues, func(q Queue) bool { return q.waiting() > 0 }) {
		return // checkGroup then removes the state of the topic
	}
	state := s.topics[t.Name]
	if state == nil {
		state = &topicState{}
		if s.topics == nil {
			s.topics = map[string]*topicState{}
		}
		s.topics[t.Name] = state
	}
	state.round = p.round
	for len(state.queues) < len(t.Queues) {
		state.queues = append(state.queues, queueState{since: p.now.UnixNano(), committed: -1})
	}
	state.queues = state.queues[:len(t.Queues)]
	var faults queueFaults
	for i := range t.Queues {
		q, at := &t.Queues[i], &state.queues[i]
		committed := int64(-1)
		if q.HasCommitted {
			committed = q.Committed
		}
		if q.waiting() == 0 || committed != at.committed || len(q.Parents) > 0 {
			at.committed, at.since = committed, p.now.UnixNano()
			continue
		}
		p.checkQueue(g, t, int32(i), time.Unix(0, at.since), &faults)
	}
	for _, f := range faults {
		r := f.report(g.Name, t.Name, p.now)
		popped := slices.Contains(g.Popped, t.Name)
		if popped {
			r.Text = fmt.Sprintf("the oldest messages in %s of topic %s have waited for %s, and the group takes none: "+
				"its members do not receive from this broker", queueList(f.queues), t.Name, age(p.now, f.since))
		}
		if g.RateLimited {
			r.Text += "; a quota limits the rate of the group, see 'goddard quota list'"
		}
		if !popped {
			p.add(r, f.client)
		} else if p.popsStopped(t) {
			p.suspected = append(p.suspected, r)
		}
	}
}

// popsStopped reports whether a group has not taken a message of a topic for long. Single queues may wait, for example with a low priority.
func (p *pass) popsStopped(t *Topic) bool {
	return !slices.ContainsFunc(t.Queues, func(q Queue) bool { return p.now.Sub(time.Unix(0, q.PulledAt)) < p.limits.Unconsumed })
}

// checkBeyondEnd finds queues whose committed offset is greater than the end of the queue.
func (p *pass) checkBeyondEnd(g *Group, t *Topic) {
	var queues []int32
	var first *Queue
	for i := range t.Queues {
		if q := &t.Queues[i]; q.HasCommitted && q.Committed > q.End {
			if queues = append(queues, int32(i)); first == nil {
				first = q
			}
		}
	}
	if len(queues) == 0 {
		return
	}
	p.add(protocol.GroupFault{
		Kind: protocol.FaultOffsetBeyondEnd, Group: g.Name, Topic: t.Name, Queues: queues,
		Text: fmt.Sprintf("the committed offset %d is beyond the end, %d, of %s of topic %s: a member that starts there misses messages; reset the group's offsets",
			first.Committed, first.End, queueList(queues), t.Name),
	}, "")
}

// coordinatedPatience multiplies Limits.Stuck for coordinated groups. Kafka Connect commits only once a minute.
const coordinatedPatience = 4

// checkQueue checks a queue with waiting messages in which the group has made no progress since a point in time.
func (p *pass) checkQueue(g *Group, t *Topic, id int32, since time.Time, faults *queueFaults) {
	q := &t.Queues[id]
	noProgress, noPull := p.now.Sub(since), p.now.Sub(time.Unix(0, q.PulledAt))
	if noProgress < min(p.limits.Unconsumed, p.limits.Stuck) {
		return
	}
	waiting := q.waiting()
	if g.OtherGroups != nil {
		waiting -= g.OtherGroups(g.Name, t.Name, id, q.End-waiting, q.End)
	}
	if waiting <= 0 || g.waitsForFilter(t.Name, id) {
		return
	}
	lockOwner := g.LockOwner(g.Name, t.Name, id)
	consumer := consumerOf(g, q, lockOwner)
	if lockOwner == "" && slices.ContainsFunc(g.Mismatches, func(m Mismatch) bool { return m.Topic == t.Name && m.lacksSubscriber() }) {
		consumer = "" // the member that pulled last may have lost the queue to one without the topic
	}
	switch {
	case slices.Contains(g.Popped, t.Name): // no member owns the queue, and messages in flight may take as long as their invisible time
		if noProgress >= p.limits.Unconsumed && q.HasCommitted && g.Undelivered(g.Name, t.Name, id) && !p.isBlocked(g.Name, t.Name, id, q) {
			faults.add(protocol.FaultUnconsumedQueue, "", "", id, q, waiting, since)
		}
	case g.PullMode && !q.HasCommitted && !t.holdsChildren(id): // the progress may be stored elsewhere
	case consumer == "" && noProgress >= p.limits.Unconsumed && noPull >= p.limits.Unconsumed:
		faults.add(protocol.FaultUnconsumedQueue, "", lockOwner, id, q, waiting, since)
	case g.Coordinated && noProgress < coordinatedPatience*p.limits.Stuck:
	case consumer != "" && noProgress >= p.limits.Stuck:
		f := faults.add(protocol.FaultStuckMember, consumer, "", id, q, waiting, since)
		if g.Coordinated || hasReceived(g, q, consumer) { // The pulls of Kafka's clients do not show their member.
			f.addBlocking(g, t, id, waiting)
		} else {
			f.unreceived++
		}
	}
}

// consumerOf returns the id of the member that consumes a queue: the one that has locked it or, without a lock, the one
// that pulled last. It returns "" if there is none.
func consumerOf(g *Group, q *Queue, lockOwner string) string {
	for _, m := range g.Members {
		if lockOwner != "" && m.Client == lockOwner || lockOwner == "" && q.PulledAt != 0 && m.Conn == q.PulledBy {
			return m.Client
		}
	}
	return ""
}

// hasReceived reports whether a member has pulled the first unfinished message of a queue. One that has only locked the
// queue may have stopped reading it, and then the message is not to blame.
func hasReceived(g *Group, q *Queue, member string) bool {
	return consumerOf(g, q, "") == member && q.Pulled > q.End-q.waiting()
}

// queueFaults are the faults in the queues of a topic. Queues with the same kind of fault and the same client share one.
type queueFaults []*queueFault

type queueFault struct {
	kind, client string
	lockOwner    string // has locked a queue and is not a member
	queues       []int32
	waiting      int64     // messages
	since        time.Time // the earliest
	pulled       int64     // time of the latest pull, ns; 0: none
	blocking     []protocol.BlockingMessage
	unreceived   int // queues whose first waiting message the client has not pulled
}

func (all *queueFaults) add(kind, client, lockOwner string, id int32, q *Queue, waiting int64, since time.Time) *queueFault {
	i := slices.IndexFunc(*all, func(f *queueFault) bool { return f.kind == kind && f.client == client })
	if i < 0 {
		i = len(*all)
		*all = append(*all, &queueFault{kind: kind, client: client, since: since})
	}
	f := (*all)[i]
	f.queues = append(f.queues, id)
	f.waiting += waiting
	f.pulled = max(f.pulled, q.PulledAt)
	if since.Before(f.since) {
		f.since = since
	}
	if lockOwner != "" {
		f.lockOwner = lockOwner
	}
	return f
}

// addBlocking names the first message that the group has not finished in a queue, unless it belongs to another lane or to the base.
func (f *queueFault) addBlocking(g *Group, t *Topic, id int32, waiting int64) {
	q := &t.Queues[id]
	offset := q.End - q.waiting()
	if len(f.blocking) == maxBlocking || (g.OtherGroups != nil && g.OtherGroups(g.Name, t.Name, id, offset, offset+1) > 0) {
		return
	}
	f.blocking = append(f.blocking, protocol.BlockingMessage{QueueID: id, Offset: offset, Client: f.client, Waiting: waiting - 1})
}

func (f *queueFault) report(group, topic string, now time.Time) protocol.GroupFault {
	r := protocol.GroupFault{
		Kind: f.kind, Group: group, Topic: topic, Queues: f.queues, Waiting: f.waiting, Since: f.since.UnixMilli(), Blocking: f.blocking,
	}
	pull := "no pull since the broker started"
	if f.pulled != 0 {
		r.LastPull = f.pulled / int64(time.Millisecond)
		pull = "the last pull was " + age(now, time.Unix(0, f.pulled)) + " ago"
	}
	where := fmt.Sprintf("%s of topic %s, where %d messages have waited for %s; %s", queueList(f.queues), topic, f.waiting, age(now, f.since), pull)
	switch {
	case f.client != "":
		r.Clients = []string{f.client}
		r.Text = "client " + f.client + " commits no progress in " + where
		if f.unreceived == len(f.queues) {
			r.Text += ": it has not fetched them from this broker; if it has only kept its lock, another member continues when that expires"
		} else if now.Sub(time.Unix(0, f.pulled)) > maxPullInterval {
			r.Text += ": it is paused, or its message handler does not return"
		}
	case f.lockOwner != "":
		r.Clients = []string{f.lockOwner}
		r.Text = "no member consumes " + where + "; client " + f.lockOwner + ", which is no longer a member, has locked it"
	default:
		r.Text = "no member consumes " + where
	}
	return r
}

// maxPullInterval is the longest time between two pulls of a member that is not blocked. Brokers hold a pull for 30 s at
// most.
const maxPullInterval = time.Minute

// age returns the time between then and now, rounded to seconds.
func age(now, then time.Time) string { return now.Sub(then).Round(time.Second).String() }

// maxListed limits the queues that a text names.
const maxListed = 16

func queueList(queues []int32) string {
	word := "queue "
	if len(queues) > 1 {
		word = "queues "
	}
	var parts []string
	for _, q := range queues[:min(len(queues), maxListed)] {
		parts = append(parts, strconv.Itoa(int(q)))
	}
	text := word + strings.Join(parts, ", ")
	if more := len(queues) - len(parts); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
