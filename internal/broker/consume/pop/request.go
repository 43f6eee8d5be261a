// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/broker/consume/workers"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Limits of requests.
const (
	maxInvisible = 72 * time.Hour   // as long as RocketMQ's timers allow
	maxPoll      = 10 * time.Minute // longer waits are cut
	maxAttemptID = 128              // bytes
	lateAfter    = 500              // ms after the end of its poll time from which on the sender of a pop has given up
	pollMargin   = 50               // ms; a wait ends so much earlier than requested, for the way back
	memoryWait   = 1000             // ms for which a pop may wait for memory or for the answer about credit, also beyond its poll time
)

// request is a pop, a peek or a notification.
type request struct {
	name
	peer         Peer
	client       string // ip:port of the client behind peer, for traces; "": the peer itself
	queueID      int32
	limit        int   // messages
	invisible    int64 // ms
	initMode     int32
	ordered      bool
	attempt      string
	oneKey       bool // see protocol.PopHeader
	choseEnd     bool // likewise
	retriesOnly  bool // likewise
	storedTopics bool // likewise
	takes        bool // it is a pop
	filter       store.Filter
	expression   string              // is the text of filter
	memory       *budget.Reservation // of the messages of a pop
	maxBytes     int                 // see protocol.PopHeader

	worker   *workers.Worker // may be nil
	prefetch int             // the limit of the group's members when the request arrived
	repeats  bool            // it repeats an ordered pop whose response was lost, and so may take only the messages of that pop

	member protocol.MemberFields
	label  string // broadcast.Admission.Label in a group with deliver.to=all, otherwise ""
	paused bool   // the group had paused the sender when the request arrived
	// inherited is the result of broadcast.Service.Inherited.
	inherited []string
}

// settings are those of the topic and the group of a request, at the time of an attempt.
type settings struct {
	topic *topic.Config
	group *group.Config
}

// check makes RocketMQ's checks, in its order. find returns the group.
func (s *Service) check(r *request, find func(string) *group.Config) (settings, error) {
	if b := s.d.Broker(); !b.Readable {
		return settings{}, protocol.Errorf(protocol.NoPermission, "the broker[%s] pop message is forbidden", b.IP)
	}
	t := s.d.Topics.Get(r.topic)
	switch {
	case t == nil, s.d.Retries.HiddenFrom(r.base(), r.topic):
		return settings{}, topicMissing(r.topic)
	case !protocol.CanRead(t.Perm) || protocol.IsNotSendable(r.topic) || r.topic == protocol.TopicWheelTimer:
		return settings{}, protocol.Errorf(protocol.NoPermission, "the topic[%s] peeking message is forbidden", r.topic)
	case r.queueID >= t.ReadQueueNums:
		return settings{}, illegalQueue(protocol.InvalidParameter, t, r.queueID, r.peer)
	case t.QueueType == topic.BatchQueue:
		return settings{}, protocol.Errorf(protocol.InvalidParameter, "topic %s has queue.type=BatchCQ and cannot be popped: use a pull consumer", r.topic)
	case protocol.IsSystemGroup(r.group):
		return settings{}, protocol.Errorf(protocol.NoPermission, "group %s belongs to the broker and cannot pop", r.group)
	}
	group := r.group
	if r.label != "" { // only then, because a client must not reach a member by its internal name
		group = r.base()
	}
	g := find(group)
	switch {
	case g == nil:
		return settings{}, groupMissing(group)
	case !g.ConsumeEnable:
		return settings{}, protocol.Errorf(protocol.NoPermission, "subscription group no permission, %s", group)
	case !s.d.Groups.Readable([]byte(group), []byte(r.topic)):
		return settings{}, protocol.Errorf(protocol.NoPermission, "the consumer group[%s] is forbidden for topic[%s]", group, r.topic)
	}
	if refusal := s.d.Members.Consumers(group).RefuseOthers(); refusal != nil {
		return settings{}, refusal
	}
	return settings{t, g}, nametable.CheckRetries(group)
}

// findGroup returns the function that finds the group of a request, and auto-creates it to suit the request's topic.
func (s *Service) findGroup(r *request) func(string) *group.Config {
	return func(name string) *group.Config { return s.d.Groups.FindToPop(name, s.d.Topics.IsFIFO(r.topic)) }
}

func groupMissing(name string) error {
	return protocol.Errorf(protocol.SubscriptionGroupNotExist, "subscription group [%.255s] does not exist, %s", name,
		protocol.HelpSuffix)
}

func topicMissing(name string) error {
	return protocol.Errorf(protocol.TopicNotExist, "topic[%.255s] not exist, apply first please!%s", name, protocol.HelpSuffix)
}

func illegalQueue(code int32, t *topic.Config, id int32, from Peer) error {
	return protocol.Errorf(code, "queueId[%d] is illegal, topic:[%s] topicConfig.readQueueNums:[%d] consumer:[%s]", id, t.TopicName, t.ReadQueueNums, from)
}

func checkInvisible(ms int64) error {
	if ms < 0 || ms > maxInvisible.Milliseconds() {
		return protocol.Errorf(protocol.InvalidParameter, "invisibleTime is %d ms, it must be from 0 to %d", ms, maxInvisible.Milliseconds())
	}
	return nil
}

func (s *Service) checkCount(n int32) error {
	switch {
	case n > protocol.MaxPopMessages:
		return protocol.Errorf(protocol.InvalidParameter, "the broker[%s] pop message's num is greater than %d", s.d.Broker().IP, protocol.MaxPopMessages)
	case n < 0:
		return protocol.Errorf(protocol.SystemError, "maxMsgNums is %d, it must be from 1 to %d", n, protocol.MaxPopMessages) // RocketMQ's code
	}
	return nil
}

// pollEnd returns until when the sender of a request waits, ms. Its clock may be wrong, and its numbers may be anything.
func pollEnd(born, pollTime, now int64) int64 {
	if born <= 0 || born > now {
		born = now
	}
	return born + min(max(pollTime, 0), maxPoll.Milliseconds())
}

// StartPop takes messages, or waits for them until the poll time has passed. It calls done once, perhaps before it returns; done must not
// block. A result without messages is no error. StartPop may block while it reads the disk. cancel ends the wait early.
//
// A message is leased only after it was added to memory, which must be empty and not nil. The caller may use memory again when done is called,
// and releases it.
func (s *Service) StartPop(h *protocol.PopHeader, from Peer, memory *budget.Reservation, done func(*protocol.PopResult, error)) (cancel func()) {
	now := s.d.Now()
	p := &poll{done: done, deadline: pollEnd(h.BornTime, h.PollTime, now), request: &request{
		name: name{h.ConsumerGroup, h.Topic}, peer: from, queueID: max(h.QueueID, protocol.AnyQueue), limit: int(h.MaxMessages),
		invisible: h.InvisibleTime, initMode: h.InitMode, client: h.ClientAddr, ordered: h.Order, oneKey: h.OneKey, retriesOnly: h.RetriesOnly, takes: true,
		memory: memory, maxBytes: int(h.MaxBytes), member: h.MemberFields, storedTopics: h.StoredTopics, choseEnd: h.ChoseEnd,
	}}
	memory.SetMost(p.maxBytes)
	if p.limit == 0 { // no message could end its wait
		p.deadline = min(p.deadline, now)
	}
	if h.Order {
		p.attempt = h.AttemptID
	}
	if err := s.checkPop(p, h, now); err != nil {
		p.end(err)
	} else {
		s.serve(p, h.ExpType, h.Exp)
	}
	return func() { s.polls.cancel(p) }
}

func (s *Service) checkPop(p *poll, h *protocol.PopHeader, now int64) error {
	if now-p.deadline > lateAfter {
		return protocol.Errorf(protocol.PollingTimeout, "the broker[%s] pop message is timeout too much", s.d.Broker().IP)
	}
	if len(p.attempt) > maxAttemptID {
		return protocol.Errorf(protocol.InvalidParameter, "attemptId has %d bytes, at most %d are allowed", len(p.attempt), maxAttemptID)
	}
	if err := s.checkCount(h.MaxMessages); err != nil {
		return err
	}
	return checkInvisible(h.InvisibleTime)
}

// Pop is like StartPop, but blocks. If ctx ends, it stops waiting; messages that are taken by then are still returned.
func (s *Service) Pop(ctx context.Context, h *protocol.PopHeader) (result *protocol.PopResult, err error) {
	done := make(chan struct{})
	cancel := s.StartPop(h, localPeer(ctx.Done()), new(budget.Reservation), func(r *protocol.PopResult, e error) {
		result, err = r, e
		close(done)
	})
	select {
	case <-done:
	case <-ctx.Done():
		cancel()
		<-done
	}
	return result, err
}

// StartNotification is like StartPop, but only reports whether a pop would find a message, before filtering.
func (s *Service) StartNotification(h *protocol.NotificationHeader, from Peer, done func(found bool, err error)) {
	s.serve(&poll{notified: done, starts: h.Start, deadline: pollEnd(h.BornTime, h.PollTime, s.d.Now()), request: &request{
		name: name{h.ConsumerGroup, h.Topic}, peer: from, queueID: max(h.QueueID, protocol.AnyQueue), ordered: h.Order, attempt: h.AttemptID,
		client: h.ClientAddr, member: h.MemberFields,
	}}, h.ExpType, h.Exp)
}

// Waiting returns the number of pops that wait.
func (s *Service) Waiting(h *protocol.PollingInfoHeader, from Peer) (int, error) {
	r := request{name: name{h.ConsumerGroup, h.Topic}, peer: from, queueID: max(h.QueueID, protocol.AnyQueue)}
	if _, err := s.check(&r, s.findGroup(&r)); err != nil {
		return 0, err
	}
	return s.polls.length(r.name, r.queueID), nil
}

// serve makes the first attempt to answer a request, and lets it wait if that finds nothing.
func (s *Service) serve(p *poll, kind, expression string) {
	if err := s.d.Term.Refusal(); err != nil { // a slave must not create the group
		p.end(err)
		return
	}
	if p.peer.Gone() { // nor must a request that has outlived its sender
		p.end(nil)
		return
	}
	c, err := s.check(p.request, s.findGroup(p.request))
	if err == nil {
		// Such a group may have been created by this request, so its client could not know that it has to ask for order.
		if c.topic.MessageType == topic.FIFO && c.group.ConsumeMessageOrderly && c.group.OrdersByKey() {
			p.ordered = true
		}
		p.filter, err = s.d.Filter(p.group, p.topic, kind, expression)
		p.expression = expression
	}
	if err == nil {
		err = s.admitMember(p, c, expression)
	}
	if errors.Is(err, errNotStarted) {
		time.AfterFunc(startPause, func() { p.end(nil) })
		return
	}
	if err != nil {
		p.end(err)
		return
	}
	p.worker, p.prefetch = s.workerOf(p, c), c.group.Prefetch()
	s.d.Permits.Asked(c.group, p.request, p.topic)
	if !p.paused {
		s.notePop(p.base(), p.deadline)
	}
	if p.starts && p.label == "" {
		s.startGroup(p.request, c)
	}
	result := s.try(p)
	if result == answered {
		return
	}
	wait := p.deadline - pollMargin - s.d.Now()
	if p.apart = result.setsApart(); result == starved && wait < memoryWait {
		wait, p.prolonged = memoryWait, true
	}
	if wait > 0 {
		s.polls.hold(p, time.Duration(wait)*time.Millisecond, s.d.Config())
	} else {
		p.end(nil)
	}
}

// startGroup gives a group an offset in each queue of the topic in which it has none.
func (s *Service) startGroup(r *request, c settings) {
	if s.admitPop() != nil {
		return // the first pop starts the group
	}
	for id := range min(c.topic.ReadQueueNums, protocol.MaxQueues) {
		if _, started := s.d.Offsets.Query(r.topic, r.group, id); started {
			continue
		}
		k := key{r.name, id}
		initial := s.initial(k, protocol.PopFromMax, false)
		s.mu.Lock()
		s.openLocked(k, initial)
		s.unlock()
	}
	s.saveMoved()
}

// try answers a request if there is a message or an error.
func (s *Service) try(p *poll) outcome {
	if p.peer.Gone() {
		p.end(nil)
		return answered
	}
	if p.memory.Waiting() {
		return starved
	}
	p.pause, p.repeats = 0, false
	c, err := s.check(p.request, s.d.Groups.Get)
	if err != nil {
		p.end(err)
		return answered
	}
	if s.outdated(p) {
		p.end(nil)
		return answered
	}
	grant := s.decide(p, c)
	if grant.Verdict == permit.Paused {
		return nothing
	}
	if !p.takes && !s.hasMessages(p, c, &grant) {
		if p.apart {
			s.forgo(p)
		}
		return nothing
	}
	part, result := s.portionOf(p, c, &grant)
	switch {
	case result == atLimit:
		s.polls.dismiss(p)
		return result
	case result != answered:
		return result
	case p.takes:
		return s.take(p, c, grant, part)
	}
	s.polls.expect(p, true)
	p.notified(true, nil)
	return answered
}
