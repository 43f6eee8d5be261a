// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// AbsentError is returned if something needs broker groups none of whose brokers runs.
type AbsentError struct{ Groups []string }

// Error names the groups and the remedy.
func (e *AbsentError) Error() string {
	return fmt.Sprintf("no broker of %s runs: start the servers that 'goddard cluster describe' names, "+
		"or see 'goddard broker forget --help' if they will not return", FirstOf(e.Groups))
}

// noteAbsent stores a protocol.AbsentField. The user is told once about each group.
func (a *Conn) noteAbsent(absent url.Values) {
	a.absent.Store(&absent)
	untold := slices.DeleteFunc(SortedKeys(absent), func(group string) bool {
		_, told := a.told.LoadOrStore(group, true)
		return told
	})
	if len(untold) > 0 {
		a.Notice("no broker of %s runs: topics, queues and messages there are not shown, and a new topic gets no queues there", FirstOf(untold))
	}
}

// noticeAbsent reports absent groups to the user. It is for calls that need no list of brokers.
func (a *Conn) noticeAbsent(ctx context.Context) {
	if a.notice != nil && a.absent.Load() == nil {
		_, _ = a.Clusters(ctx) // only for the notice
	}
}

// Absent returns the broker groups of a target none of whose brokers ran at the last call that asked for the brokers,
// sorted. Name servers of RocketMQ report none.
func (a *Conn) Absent(t Target) (groups []string) {
	if absent := a.absent.Load(); absent != nil {
		groups = slices.DeleteFunc(SortedKeys(*absent), func(name string) bool { return !t.Has(Broker{Cluster: absent.Get(name), Name: name}) })
	}
	return groups
}

// AbsentWith returns the absent groups of a target that have a topic. Errors are those of Clusters and TopicWithoutMaster.
func (a *Conn) AbsentWith(ctx context.Context, t Target, topic string) ([]string, error) {
	if _, err := a.Clusters(ctx); err != nil || len(a.Absent(t)) == 0 {
		return nil, err
	}
	defined, err := a.TopicWithoutMaster(ctx, t, topic)
	return slices.DeleteFunc(a.Absent(t), func(group string) bool { return defined[group] == nil }), err
}

// NeedAllQueues returns an error if an absent group has queues of a topic. It would keep their number.
func (a *Conn) NeedAllQueues(ctx context.Context, t Target, topic string) error {
	if _, err := a.Clusters(ctx); err != nil {
		return err
	}
	if groups := a.MayHaveTopic(ctx, a.Absent(t), topic); len(groups) > 0 {
		return fmt.Errorf("topic %s was not changed, because some of its queues are not available: %w", topic, &AbsentError{groups})
	}
	return nil
}

// MayHaveTopic returns the given broker groups, except those that lack a topic according to the shared metadata. That
// metadata has no retry and dead-letter topics.
func (a *Conn) MayHaveTopic(ctx context.Context, groups []string, topic string) []string {
	if len(groups) == 0 || protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) {
		return groups
	}
	masters, _ := a.Masters(ctx, AllClusters) // If no master answers, each group may have the topic.
	defined, source := a.topicDefinition(ctx, masters, topic)
	if source == nil {
		return groups
	}
	return slices.DeleteFunc(slices.Clone(groups), func(group string) bool { return defined[group] == nil })
}

// Missed returns the error of a change that has not reached the given absent groups, or nil if there are none.
func Missed(groups []string) error {
	if len(groups) == 0 {
		return nil
	}
	return fmt.Errorf("the change has not reached all broker groups, so repeat it later: %w", &AbsentError{groups})
}

// AbsentBeside returns the absent groups of a target that are in the clusters of the given brokers, but not among them.
func (a *Conn) AbsentBeside(t Target, brokers []Broker) []string {
	groups := map[string]bool{}
	for _, b := range brokers {
		for _, name := range a.Absent(Target{Cluster: b.Cluster, Broker: t.Broker}) {
			groups[name] = true
		}
	}
	for _, b := range brokers {
		delete(groups, b.Name)
	}
	return SortedKeys(groups)
}

// FirstOf returns the first five names of a list.
func FirstOf(names []string) string {
	if len(names) > 5 {
		names = append(names[:5:5], "…")
	}
	return strings.Join(names, ", ")
}
