// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// The deletion of a namespace: DELETE_NAMESPACE (902158) and GET_NAMESPACE_CONTENTS (902159), which are Goddard's own.

package admin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/namespacelimit"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// delayedCountTime limits the search for the delayed messages of a namespace.
const delayedCountTime = 2 * time.Second

// NamespaceDeletion serves the requests with which a tool deletes a namespace.
type NamespaceDeletion struct {
	*Removals
	Limits  *namespacelimit.Limiter
	Retries *retry.Owners
	// RequireFinished returns an error while the upgrade to a data format is not finished. It may block.
	RequireFinished func(format int) error
}

// Mark serves protocol.DeleteNamespace.
func (h NamespaceDeletion) Mark(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.DeleteNamespaceHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := namespace.Check(req.Namespace); err != nil {
		return nil, err
	}
	if err := h.RequireFinished(dataformat.V11); err != nil {
		return nil, protocol.Errorf(protocol.IllegalOperation, "cannot delete a namespace: %v", err)
	}
	step := h.Limits.BeginDeletion
	if req.Finish {
		step = h.Limits.FinishDeletion
	}
	ctx, cancel := context.WithTimeout(x.Context(), decideTimeout)
	defer cancel()
	switch err := step(ctx, req.Namespace); {
	case errors.Is(err, metadata.ErrUnavailable):
		return nil, &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: err.Error()}
	case err != nil:
		return nil, err
	}
	return handler.OK, nil
}

// Contents serves protocol.GetNamespaceContents.
func (h NamespaceDeletion) Contents(x *remoting.Exchange) (*remoting.Command, error) {
	return handler.AnswerQuery(x, func(req *protocol.NamespaceContentsHeader) (*protocol.NamespaceContents, error) {
		if err := namespace.Check(req.Namespace); err != nil {
			return nil, err
		}
		c := &protocol.NamespaceContents{Topics: map[string]int64{}, Known: h.Limits.Knows(req.Namespace)}
		light := h.addTopics(c, req.Namespace)
		c.LightQueues = light[:min(len(light), protocol.MaxListedLightQueues)]
		h.addGroups(c, req.Namespace)
		if req.Count {
			h.count(x.Context(), c, req.Namespace)
		}
		return c, nil
	})
}

// addTopics sets c.Topics, and returns the light message queues of the namespace.
func (h NamespaceDeletion) addTopics(c *protocol.NamespaceContents, name string) (light []string) {
	_, all := h.Topics.All()
	for _, t := range all {
		if namespace.OwnsAlone(name, t.TopicName, h.Retries.GroupsOf) {
			c.Topics[t.TopicName] = t.Since
		}
	}
	queues := h.Offsets.Topics()
	for _, q := range h.Store.Queues() {
		queues = append(queues, q.Topic)
	}
	for _, queue := range queues {
		parent, _, lite := protocol.SplitLiteQueue(queue)
		if protocol.IsLMQ(queue) && namespace.OfName(queue) == name && (!lite || h.Topics.Get(parent) == nil) {
			light = append(light, queue)
		}
	}
	slices.Sort(light)
	return slices.Compact(light)
}

// addGroups sets c.Lanes, c.Groups and c.Members.
func (h NamespaceDeletion) addGroups(c *protocol.NamespaceContents, name string) {
	groups := map[string]bool{}
	_, stored := h.Groups.All()
	for _, g := range stored {
		groups[g.GroupName] = true
	}
	for _, topic := range h.Offsets.Topics() {
		for _, reader := range h.Offsets.GroupsOf(topic) {
			group, _ := protocol.SplitMemberGroup(reader)
			groups[group] = true
		}
	}
	maps.DeleteFunc(groups, func(group string, _ bool) bool { return namespace.OfName(group) != name })
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		if h.Groups.Get(group).LaneOf() != "" {
			c.Lanes = append(c.Lanes, group)
		} else {
			c.Groups = append(c.Groups, group)
		}
		if consumers := h.Members.Consumers(group); consumers != nil {
			c.Members += int64(len(consumers.Members))
		}
	}
}

// count sets c.Messages and c.OtherReaders for the topics in c.
func (h NamespaceDeletion) count(ctx context.Context, c *protocol.NamespaceContents, name string) {
	ctx, cancel := context.WithTimeout(ctx, delayedCountTime)
	defer cancel()
	m := &c.Messages
	delayed, uncounted := h.Delay.Count(ctx, h.Store)
	m.Uncounted = uncounted
	timed, undecided := h.Timers.Counts(), h.Transactions.Topics()
	others := map[string]bool{}
	for topic := range c.Topics {
		t := h.Topics.Get(topic)
		if t == nil {
			continue
		}
		m.Timed += max(timed[message.HashString([]byte(topic))], 0) + delayed[topic]
		m.Transactions += int64(undecided[topic])
		for _, id := range h.Store.QueueIDs(topic) {
			first, end := h.Store.QueueRange(topic, id)
			m.Arrived += end
			m.Stored += max(end-first, 0)
			if protocol.IsDeadLetterTopic(topic) {
				m.DeadLetters += max(end-first, 0)
			}
		}
		for group, spans := range h.View.Readers.Unread(t) {
			m.Unread += spans.Messages()
			others[group] = true
		}
		for _, reader := range h.Offsets.GroupsOf(topic) {
			group, _ := protocol.SplitMemberGroup(reader)
			others[group] = true
		}
	}
	maps.DeleteFunc(others, func(group string, _ bool) bool {
		return namespace.OfName(group) == name || group == protocol.GroupTools
	})
	c.OtherReaders = slices.Sorted(maps.Keys(others))
}
