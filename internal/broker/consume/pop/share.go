// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// The members of a group that wait share what arrives, and those with the fewest unacknowledged messages come first.
//
// A member waits if a pop or a notification of it is held. For a short time, it is also expected: after a notification has called it,
// while its credit is being fetched, and after a response that was not full.
//
// A member leaves all messages to the others only if they hold fewer than it does. So a member without work never waits for another one.

import (
	"cmp"
	"maps"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/broker/consume/workers"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// expectFor is how long messages are left for a member that is expected, and expectCheck is the precision of that time.
	expectFor   = 200 * time.Millisecond
	expectCheck = 50 * time.Millisecond
	// callPause is the time after which further members are called, if those that were called have not come. A notification can
	// outlive the interest of its sender.
	callPause = 5 * time.Millisecond
	// claimPause is the shortest time for which a pop asks for no more credit, after it has found no message for its credit.
	claimPause = 50 * time.Millisecond
)

// expectation describes the pop that a member will probably send.
type expectation struct {
	interest
	limit  int
	since  time.Time
	called bool // messages wait for it
}

// interest is equal for requests that can take the same messages.
type interest struct {
	queueID    int32
	ordered    bool
	expression string
}

func (r *request) interest() interest {
	return interest{r.queueID, r.ordered, cmp.Or(r.expression, "*")}
}

// wanted returns how many messages a pop asks for, or the pop that follows a notification may ask for.
func (r *request) wanted() int {
	if r.takes {
		return r.limit
	}
	return protocol.MaxPopMessages
}

// workerOf returns the sender of a request. It returns nil for a notification that a proxy sends for all its clients, and for a lite
// topic, for which no requests wait here.
func (s *Service) workerOf(p *poll, c settings) *workers.Worker {
	r := p.request
	id := r.member.MemberID
	if _, _, lite := protocol.SplitLiteQueue(r.topic); lite || (id == "" && !r.takes) {
		return nil
	}
	if id == "" || r.member.MemberShared {
		_, id = r.Identity()
	}
	return s.workers.Get(r.base(), id, c.group.Prefetch(), time.Duration(p.deadline-s.d.Now())*time.Millisecond)
}

// holderOf returns the worker for the client that a renewal names, or nil. A new master learns in this way who has a message.
func (s *Service) holderOf(n name, client string) *workers.Worker {
	if client == "" || protocol.IsLMQ(n.topic) {
		return nil
	}
	return s.workers.Get(n.base(), client, s.d.Groups.Get(n.base()).Prefetch(), 0)
}

// portion is what a request may take in one attempt.
type portion struct {
	most     int // messages
	share    int // messages after which an ordered pop begins no further queue or key
	reserved int // see workers.Worker.Room
}

// portionOf returns what a request may take, in view of the other members and of the limit of its own. If the outcome is not
// answered, the request has to wait.
func (s *Service) portionOf(p *poll, c settings, grant *permit.Grant) (portion, outcome) {
	whole := portion{most: grant.Count, share: grant.Count}
	limited := p.worker.Limit() > 0
	if p.worker == nil || grant.Count == 0 || !(limited || s.polls.hasRivals(p)) {
		return whole, answered
	}
	if p.ordered && s.repeatedIn(p.request, p.ordersByKey(c)) != nil { // The member counts as holding what it asks for.
		p.repeats = true
		return whole, answered
	}
	// Each arrival and each acknowledgement has all requests tried that are set apart, so that must cost little.
	full, enough := limited && p.apart && p.worker.IsFull(p.group, p.topic), 1
	if !full {
		enough = s.polls.members(p.name) * protocol.MaxPopMessages
	}
	backlog := s.backlogOf(p, c, enough)
	if backlog == 0 { // A pop visits its queues anyway, which starts the group in them.
		if !limited {
			return portion{most: 1, share: 1}, answered
		}
		if p.apart {
			s.forgo(p)
		}
		return portion{}, answered
	}
	if p.pause = max(time.Until(p.claimAt), 0); p.pause > 0 || full {
		return portion{}, atLimit
	}
	share := min(s.polls.shareOf(p, backlog), grant.Count)
	if share == 0 {
		return portion{}, yielded
	}
	if (limited || !p.takes) && !s.polls.mayCall(p, backlog) {
		p.pause = callPause
		return portion{}, yielded
	}
	// The messages of a queue or key are processed one after the other, so other members gain nothing from a smaller batch.
	part := portion{most: share, share: share}
	if p.ordered {
		part.most = grant.Count
	}
	if !limited {
		return part, answered
	}
	room, asking := p.worker.Room(p.group, p.topic, part.most, p.takes)
	switch {
	case asking:
		s.polls.expect(p, true)
		return portion{}, starved
	case room == 0:
		return portion{}, atLimit
	case p.takes:
		part.reserved = room
	}
	part.most = room
	return part, answered
}

// forgo returns the credit that a request has asked for, after other members have taken the messages.
func (s *Service) forgo(p *poll) {
	if p.prefetch > 0 && p.worker != nil {
		p.worker.Forgo()
	}
	s.polls.dismiss(p)
}

// backlogOf returns about how many messages a request could take. It stops counting when there are enough.
func (s *Service) backlogOf(p *poll, c settings, enough int) (messages int) {
	for from := range s.sources(p.request, c) {
		if messages += int(s.backlog(from, p.request, c)); messages >= enough {
			break
		}
	}
	return messages
}

// rival is a member that holds some messages, and wants more.
type rival struct{ held, wants int }

// divide returns how many of some messages a member gets if each message goes to the member that holds the fewest. Among equals, this
// member comes first.
func divide(messages int, own rival, others []rival) int {
	// It gets a message unless those that hold fewer use up the rest.
	for n := range own.wants {
		taken := n
		for _, r := range others {
			taken += min(max(own.held+n-r.held, 0), r.wants)
		}
		if taken >= messages {
			return n
		}
	}
	return own.wants
}

// members returns at least the number of members that wait for a subscription, including the caller.
func (ps *polls) members(n name) int {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	count := 1
	if w := ps.byTopic[n.topic][n]; w != nil {
		count += w.count + len(w.expected)
	}
	return count
}

// eachRivalLocked calls use for the other members that wait for the same messages as a request, until it returns false. It may repeat a
// member.
func (ps *polls) eachRivalLocked(p *poll, use func(w *workers.Worker, wants int) bool) {
	w, interest := ps.byTopic[p.topic][p.name], p.interest()
	if w == nil {
		return
	}
	for worker, e := range w.expected {
		if worker != p.worker && e.interest == interest && !use(worker, e.limit) {
			return
		}
	}
	for _, notify := range [...]bool{false, true} {
		l := w.lines[line{interest: interest, notify: notify}]
		if l == nil {
			continue
		}
		for e := l.Front(); e != nil; e = e.Next() {
			if other := e.Value.(*poll); other.worker != nil && other.worker != p.worker && !use(other.worker, other.wanted()) {
				return
			}
		}
	}
}

// hasRivals reports whether another member waits for the same messages as a request.
func (ps *polls) hasRivals(p *poll) (found bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.eachRivalLocked(p, func(*workers.Worker, int) bool {
		found = true
		return false
	})
	return found
}

// shareOf returns how many messages of a backlog a request gets. If that is 0, its subscription is woken when that may have changed.
func (ps *polls) shareOf(p *poll, backlog int) int {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for {
		held := p.worker.Held()
		if share := divide(backlog, rival{held, p.wanted()}, ps.rivalsLocked(p, held, backlog)); share > 0 {
			return share
		}
		ps.byTopic[p.topic][p.name].yielding = true
		if p.worker.Watch(p.group, p.topic); p.worker.Held() >= held {
			return 0
		}
	}
}

// rivalsLocked returns the members with which a request has to share a backlog. It may leave out those that cannot change the result.
func (ps *polls) rivalsLocked(p *poll, held, backlog int) (rivals []rival) {
	seen, before := map[*workers.Worker]bool{}, 0
	ps.eachRivalLocked(p, func(w *workers.Worker, wants int) bool {
		if seen[w] {
			return true
		}
		seen[w] = true
		r := rival{w.Held(), wants}
		if limit := w.Limit(); limit > 0 {
			r.wants = min(wants, max(limit-r.held, 0))
		}
		rivals = append(rivals, r)
		if r.wants > 0 && (r.held < held || held == 0 && r.held == 0) {
			before++
		}
		return before < backlog
	})
	return rivals
}

// expect notes that the sender of a request will send a pop soon. called says that messages wait for it.
func (ps *polls) expect(p *poll, called bool) {
	if p.worker == nil {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	w := ps.waitingLocked(p.name)
	w.expected[p.worker] = expectation{p.interest(), p.wanted(), time.Now(), called}
	ps.checkExpectedLocked(w)
	if !called {
		ps.wakeYieldingLocked(w)
	}
}

// dismiss notes that no pop is expected from the sender of a request.
func (ps *polls) dismiss(p *poll) {
	if p.worker == nil {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if w := ps.byTopic[p.topic][p.name]; w != nil {
		if _, expected := w.expected[p.worker]; expected {
			delete(w.expected, p.worker)
			ps.wakeYieldingLocked(w)
		}
	}
}

// wakeYieldingLocked wakes a subscription if a request has left messages to other members.
func (ps *polls) wakeYieldingLocked(w *waiting) {
	if w.yielding {
		w.yielding = false
		ps.wakeLocked(w)
	}
}

// checkExpectedLocked has the members removed that do not come in time.
func (ps *polls) checkExpectedLocked(w *waiting) {
	if w.checking {
		return
	}
	w.checking = true
	time.AfterFunc(expectCheck, func() {
		ps.mu.Lock()
		defer ps.mu.Unlock()
		w.checking = false
		before := len(w.expected)
		maps.DeleteFunc(w.expected, func(_ *workers.Worker, e expectation) bool { return time.Since(e.since) >= expectFor })
		if len(w.expected) < before {
			w.yielding = false
			ps.wakeLocked(w)
		}
		if len(w.expected) > 0 {
			ps.checkExpectedLocked(w)
		}
		ps.forgetLocked(w)
	})
}

// mayCall reports whether a held request may call its member to a backlog. One message must not call all members. So a backlog calls
// one member for each message, and one more for each member that has not come within callPause.
func (ps *polls) mayCall(p *poll, backlog int) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	w := p.in
	if w == nil || p.apart || w.expected[p.worker].called {
		return true
	}
	now, interest := time.Now(), p.interest()
	for _, e := range w.expected {
		switch {
		case !e.called || e.interest != interest:
		case now.Sub(e.since) < callPause:
			backlog--
		default:
			backlog++
		}
	}
	return backlog > 0
}

// next returns the request of a line whose member holds the fewest messages, and among those the oldest.
func (w *waiting) next(key line) *poll {
	var best *poll
	for e := w.lines[key].Front(); e != nil && (best == nil || best.worker.Held() > 0); e = e.Next() {
		if p := e.Value.(*poll); best == nil || p.worker.Held() < best.worker.Held() {
			best = p
		}
	}
	return best
}
