// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespacelimit

import (
	"maps"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Placed holds the settings of a topic on one broker group.
type Placed struct {
	Group  string
	Config *protocol.TopicConfig
}

// topicUsage is what one topic uses.
type topicUsage struct {
	queues map[string]int64 // by broker group
	hours  int64            // the longest retention on any broker group
}

// usage holds the topics of one namespace by name.
type usage map[string]topicUsage

// add records a topic. If the topic is known on that broker group, the larger amounts count.
func (u usage) add(p Placed) {
	t := u[p.Config.TopicName]
	if t.queues == nil {
		t.queues = map[string]int64{}
	}
	t.queues[p.Group] = max(t.queues[p.Group], queuesOf(p.Config))
	t.hours = max(t.hours, hoursOf(p.Config))
	u[p.Config.TopicName] = t
}

func (u usage) total() (sum protocol.NamespaceAmounts) {
	for name, t := range u {
		sum.RetentionHours = max(sum.RetentionHours, t.hours)
		if !counts(name) {
			continue
		}
		sum.Topics++
		for _, queues := range t.queues {
			sum.Queues += queues
		}
	}
	return sum
}

// counts reports whether a topic counts towards the limits of topics and queues. Topics that brokers create do not,
// because a full namespace must still be able to retry its messages.
func counts(name string) bool {
	isTrace := name == namespace.Full(namespace.OfName(name), protocol.TopicTrace)
	return !protocol.IsRetryTopic(name) && !protocol.IsDeadLetterTopic(name) && !isTrace
}

func queuesOf(c *protocol.TopicConfig) int64 { return int64(max(c.ReadQueueNums, c.WriteQueueNums, 0)) }

// hoursOf returns the retention that a topic sets, or 0 if it has that of the broker.
func hoursOf(c *protocol.TopicConfig) int64 {
	if hours, err := strconv.ParseInt(c.Attributes[attr.ReserveTime], 10, 64); err == nil && hours > 0 {
		return min(hours, protocol.EndlessRetention)
	}
	if hours, err := strconv.ParseInt(c.Attributes[attr.LocalTime], 10, 64); err == nil && hours >= 0 {
		return protocol.EndlessRetention
	}
	return 0
}

// shared reports whether the metadata has the topics of the other broker groups.
func (l *Limiter) shared() bool { return l.Controlled && l.Store.Shared() }

// brokerGroups returns the broker groups whose topics count.
func (l *Limiter) brokerGroups() []string {
	groups := []string{l.Group}
	if !l.shared() {
		return groups
	}
	for group, cluster := range l.Store.BrokerGroups() {
		if cluster == l.Cluster && group != l.Group {
			groups = append(groups, group)
		}
	}
	return groups
}

// placesOf returns the settings that a definition gives to a topic on some broker groups. It leaves out settings that
// cannot be decoded, because no broker applies them.
func placesOf(e metadata.Entry, groups []string) (places []Placed) {
	var d metadata.Topic
	if e.Decode(&d) != nil {
		return nil
	}
	for _, group := range groups {
		if c, err := metadata.TopicConfig(e.Key, d.On(group)); err == nil {
			places = append(places, Placed{group, c})
		}
	}
	return places
}

// usages returns the usage of one namespace, or for "" of all that have topics, by namespace.
func (l *Limiter) usages(only string) map[string]usage {
	all := map[string]usage{}
	prefix := ""
	if only != "" {
		all[only] = usage{}
		prefix = namespace.Prefix(only)
	}
	add := func(p Placed) {
		name := namespace.OfName(p.Config.TopicName)
		if name == "" || !namespace.Contains(only, p.Config.TopicName) {
			return
		}
		if all[name] == nil {
			all[name] = usage{}
		}
		all[name].add(p)
	}
	l.Topics.Each(func(_ string, c *topic.Config) bool {
		add(Placed{l.Group, &c.TopicConfig})
		return true
	})
	if !l.shared() {
		return all
	}
	groups := l.brokerGroups()
	for _, e := range l.Store.ListPrefix(metadata.Topics, prefix) {
		for _, p := range placesOf(e, groups) {
			add(p)
		}
	}
	return all
}

// InUse reports whether a topic of this broker or of its cluster is in a namespace.
func (l *Limiter) InUse() (found bool) {
	l.Topics.Each(func(name string, _ *topic.Config) bool {
		found = namespace.OfName(name) != ""
		return !found
	})
	if found || !l.shared() {
		return found
	}
	return slices.ContainsFunc(l.Store.List(metadata.Topics), func(e metadata.Entry) bool { return namespace.OfName(e.Key) != "" })
}

// List describes one namespace, or for "" all that have topics or limits, sorted by name.
func (l *Limiter) List(only string) protocol.NamespaceList {
	all := l.usages(only)
	if only == "" {
		maps.DeleteFunc(all, func(_ string, u usage) bool { return u.total().Topics == 0 })
		for _, e := range l.Store.List(metadata.NamespaceLimits) {
			if all[e.Key] == nil {
				all[e.Key] = usage{}
			}
		}
	}
	list := protocol.NamespaceList{Shared: l.shared()}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		one := protocol.NamespaceUsage{Name: name, Limits: l.limitsOf(name), Own: new(l.entry(name).NamespaceAmounts), Used: all[name].total()}
		list.Namespaces = append(list.Namespaces, one)
	}
	return list
}
