// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// answer is the response of one group.
type answer struct {
	group string
	*remoting.Command
}

// mergeFunc makes one response of at least one answer. The answers are sorted by group.
type mergeFunc func([]answer) *remoting.Command

// memberRequests concern the members of consumer and producer groups. They succeed while some groups are down.
var memberRequests = map[int32]mergeFunc{
	protocol.HeartBeat:              mergeHeartbeats,
	protocol.UnregisterClient:       noneRefuses,
	protocol.CheckClientConfig:      noneRefuses,
	protocol.GetConsumerListByGroup: mergeMembers,
	protocol.QueryAssignment:        firstAssignment,
}

// definitionRequests create, change or delete a topic or a consumer group. A tool sends them once for each address in the cluster.
var definitionRequests = []int32{
	protocol.UpdateAndCreateTopic, protocol.UpdateAndCreateTopicList, protocol.DeleteTopicInBroker, protocol.UpdateAndCreateSubscriptionGroup,
	protocol.UpdateAndCreateSubscriptionGroupList, protocol.DeleteSubscriptionGroup,
	protocol.DeleteTopicInBrokerList, protocol.DeleteSubscriptionGroupList,
}

// slowGroupWait is how long one of the memberRequests waits for the other groups after the first success.
const slowGroupWait = 500 * time.Millisecond

// askMembersGroups serves one of the memberRequests.
func (s *session) askMembersGroups(x *remoting.Exchange, now *snapshot, merge mergeFunc) {
	s.notePresence(&x.Request)
	isHeartbeat := x.Request.Code == protocol.HeartBeat
	s.askAll(x, s.groupsToAsk(x, now), slowGroupWait, func(answers []answer) *remoting.Command {
		if isHeartbeat && !slices.ContainsFunc(answers, func(a answer) bool { return !a.refuses() }) {
			s.forgetPresence()
		}
		return merge(answers)
	})
}

// askAll passes a request to several groups, and answers it with the result of merge. Unless patience is 0, groups are left out that have not
// answered for that long after the first success.
func (s *session) askAll(x *remoting.Exchange, groups []*group, patience time.Duration, merge mergeFunc) {
	c := &collection{reply: x.ReplyTo(), merge: merge, patience: patience, missing: len(groups)}
	for _, g := range groups {
		if patience == 0 { // a heartbeat must not close the link while its answer is missing
			s.use(g.name, x)
		}
		s.link(g.name).serve(diverted(x, func(resp *remoting.Command) { c.add(answer{g.name, detach(resp)}) }))
	}
}

// diverted returns an exchange for the request of x whose response goes to a function. It is valid for as long as x.
func diverted(x *remoting.Exchange, to func(*remoting.Command)) *remoting.Exchange {
	return &remoting.Exchange{Conn: x.Conn, Request: x.Request, Arrived: x.Arrived, Large: x.Large, Divert: to}
}

// detach returns a copy of a response that shares no memory with it.
func detach(resp *remoting.Command) *remoting.Command {
	own := resp.Clone()
	if own.Header != nil {
		own.Header, own.Fields = nil, append(header.Collect(resp.Header), own.Fields...)
	}
	return own
}

// collection holds the answers to one request.
type collection struct {
	reply    remoting.ReplyTo
	merge    mergeFunc
	patience time.Duration

	mu       sync.Mutex
	answers  []answer
	missing  int
	timer    *time.Timer
	finished bool
}

func (c *collection) add(a answer) {
	c.mu.Lock()
	c.answers = append(c.answers, a)
	c.missing--
	complete := c.missing == 0
	if !complete && c.timer == nil && c.patience > 0 && a.succeeded() {
		c.timer = time.AfterFunc(c.patience, c.finish)
	}
	c.mu.Unlock()
	if complete {
		c.finish()
	}
}

// finish sends the response, unless it was sent before.
func (c *collection) finish() {
	c.mu.Lock()
	answers, finished := c.answers, c.finished
	c.answers, c.finished = nil, true
	if c.timer != nil {
		c.timer.Stop()
	}
	c.mu.Unlock()
	if !finished {
		slices.SortFunc(answers, func(a, b answer) int { return cmp.Compare(a.group, b.group) })
		c.reply.Send(c.merge(answers))
	}
}

func (a answer) succeeded() bool { return a.Code == protocol.Success }

// refuses reports whether a broker that runs has refused the request.
func (a answer) refuses() bool {
	return !a.succeeded() && a.Code != protocol.ServiceNotAvailable && a.Code != protocol.GoAway
}

// first returns the first answer that meets the first condition, or else the next condition, or else the first answer.
func first(answers []answer, conditions ...func(answer) bool) *remoting.Command {
	for _, meets := range conditions {
		if i := slices.IndexFunc(answers, meets); i >= 0 {
			return answers[i].Command
		}
	}
	return answers[0].Command
}

func noneRefuses(answers []answer) *remoting.Command {
	return first(answers, answer.refuses, answer.succeeded)
}

func allSucceed(answers []answer) *remoting.Command {
	failed := slices.DeleteFunc(slices.Clone(answers), answer.succeeded)
	if len(failed) == 0 || len(failed) == len(answers) {
		return first(answers, answer.refuses)
	}
	return &remoting.Command{Code: failed[0].Code, Remark: fmt.Sprintf("only %d of %d broker groups have executed the request, repeat it; %s: %s",
		len(answers)-len(failed), len(answers), failed[0].group, failed[0].Remark)}
}

// mergeHeartbeats does not offer version 2, whose heartbeats leave out the subscriptions that a new master needs.
func mergeHeartbeats(answers []answer) *remoting.Command {
	if resp := noneRefuses(answers); resp.Code != protocol.Success {
		return resp
	}
	return &remoting.Command{Header: header.Of(protocol.HeartbeatResponse{SubChanged: true})}
}

// mergeMembers returns the members that any group knows, so that a new master that knows only some of them causes no rebalance.
func mergeMembers(answers []answer) *remoting.Command {
	var ids []string
	for _, a := range answers {
		var list protocol.ConsumerIDList
		if a.succeeded() && javajson.Unmarshal(a.Body, &list) == nil {
			ids = append(ids, list.ConsumerIDList...)
		}
	}
	if len(ids) == 0 || len(answers) == 1 {
		return first(answers, answer.succeeded, answer.refuses)
	}
	slices.Sort(ids)
	return &remoting.Command{EmptyFields: true, Body: javajson.Marshal(&protocol.ConsumerIDList{ConsumerIDList: slices.Compact(ids)}, javajson.Bare)}
}

// firstAssignment returns the answer of a broker that knows the consumer group. Every broker assigns the queues of all groups.
func firstAssignment(answers []answer) *remoting.Command {
	assigns := func(a answer) bool {
		var body protocol.QueueAssignments
		return a.succeeded() && javajson.Unmarshal(a.Body, &body) == nil && body.MessageQueueAssignments != nil
	}
	return first(answers, assigns, answer.succeeded, answer.refuses)
}
