// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespacelimit

import (
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Check returns a *protocol.Error if topics cannot get the planned settings together. It also returns one of the
// topics that cause the error. It does not wait for the controllers, and does not take the lock of the topic table.
func (l *Limiter) Check(planned ...Placed) (refused string, err error) {
	return l.CheckWith(nil, planned...)
}

// CheckWith is like Check, as if the limits in proposed had been set. Its keys are namespaces.
func (l *Limiter) CheckWith(proposed map[string]protocol.NamespaceAmounts, planned ...Placed) (refused string, err error) {
	groups := l.brokerGroups()
	byNamespace := map[string][]Placed{}
	for _, p := range planned {
		if name := namespace.OfName(p.Config.TopicName); name != "" && slices.Contains(groups, p.Group) {
			byNamespace[name] = append(byNamespace[name], p)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byNamespace)) {
		limits := l.limitsWith(name, proposed)
		if limits == (protocol.NamespaceAmounts{}) {
			continue
		}
		if refused, reason := l.usages(name)[name].apply(byNamespace[name], limits); reason != "" {
			return refused, refusal("topic", refused, reason)
		}
	}
	return "", nil
}

// apply makes planned changes in u. If they exceed a limit, it returns a topic that contributes, and the reason.
func (u usage) apply(planned []Placed, limits protocol.NamespaceAmounts) (refused, reason string) {
	before := u.total()
	var created, grown string
	for _, p := range planned {
		name := p.Config.TopicName
		old, exists := u[name]
		queues := queuesOf(p.Config)
		switch {
		case exceeds(old.hours, hoursOf(p.Config), limits.RetentionHours):
			return name, retentionReason(hoursOf(p.Config), limits.RetentionHours)
		case !counts(name) && exceeds(old.queues[p.Group], queues, limits.Queues):
			return name, queuesReason(queues, limits.Queues)
		case !exists:
			created = name
		}
		if queues > old.queues[p.Group] {
			grown = name
		}
		delete(old.queues, p.Group)
		u.add(p)
	}
	after := u.total()
	switch {
	case exceeds(before.Topics, after.Topics, limits.Topics):
		return created, fmt.Sprintf("there would be %d topics, and the limit is %d. Delete a topic",
			after.Topics, limits.Topics)
	case exceeds(before.Queues, after.Queues, limits.Queues):
		return grown, queuesReason(after.Queues, limits.Queues)
	}
	return "", ""
}

func exceeds(before, after, limit int64) bool { return limit > 0 && after > max(before, limit) }

func queuesReason(queues, limit int64) string {
	return fmt.Sprintf("there would be %d queues, and the limit is %d. Use fewer queues", queues, limit)
}

func retentionReason(hours, limit int64) string {
	kept := "ever"
	if hours < protocol.EndlessRetention {
		kept = textvalue.FormatHours(hours)
	}
	return fmt.Sprintf("messages would be kept for %s, and the limit is %s. Set a shorter retention",
		kept, textvalue.FormatHours(limit))
}

func refusal(kind, name, reason string) error {
	return protocol.Errorf(protocol.InvalidParameter,
		"%s %s exceeds a limit of its namespace: %s, or ask an administrator to run 'goddard namespace limit %s'",
		kind, name, reason, namespace.OfName(name))
}

// CheckGroup returns an error if a consumer group asks for more retry queues than its namespace may have queues.
func (l *Limiter) CheckGroup(c *protocol.SubscriptionGroupConfig) error {
	if c == nil {
		return nil
	}
	var before int64
	if t := l.Topics.Get(protocol.RetryTopic(c.GroupName)); t != nil {
		before = queuesOf(&t.TopicConfig)
	}
	queues := int64(c.RetryQueueNums)
	if limit := l.limitsOf(namespace.OfName(c.GroupName)).Queues; exceeds(before, queues, limit) {
		return refusal("the retry topic of group", c.GroupName, queuesReason(queues, limit))
	}
	return nil
}

// Admit is like Check for a change of the metadata. It returns further operations that must be part of that change.
func (l *Limiter) Admit(ops []metadata.Op) (more []metadata.Op, err error) {
	groups := l.brokerGroups()
	guarded := map[string]bool{}
	var planned []Placed
	for _, op := range ops {
		name := namespace.OfName(op.Key)
		if op.Kind != metadata.Topics || name == "" {
			continue
		}
		planned = append(planned, placesOf(metadata.Entry{Key: op.Key, Value: op.Value}, groups)...)
		// The revision is read before the usage, so a decision in between causes a conflict.
		e := l.entry(name)
		if e.revision == 0 {
			e = l.entry(protocol.DefaultLimits)
		}
		if e.revision != 0 && !guarded[e.key] {
			guarded[e.key] = true
			e.Admitted++
			more = append(more, e.put())
		}
	}
	_, err = l.Check(planned...)
	return more, err
}

// NeedsDecision reports whether new settings of a topic at this broker use up room that other masters may use too.
func (l *Limiter) NeedsDecision(c *protocol.TopicConfig) bool {
	limits := l.limitsOf(namespace.OfName(c.TopicName))
	if (limits.Topics == 0 && limits.Queues == 0) || !l.shared() || !counts(c.TopicName) {
		return false
	}
	before := l.Topics.Get(c.TopicName)
	return before == nil || queuesOf(c) > queuesOf(&before.TopicConfig)
}
