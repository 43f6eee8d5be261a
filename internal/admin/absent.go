// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// AbsentError is returned if something needs broker groups none of whose brokers runs.
type AbsentError struct{ Groups []string }

// Error names the groups and the remedy.
func (e *AbsentError) Error() string {
	return fmt.Sprintf("no broker of %s runs: start the servers that 'goddard cluster describe' names", FirstOf(e.Groups))
}

// noteAbsent stores a protocol.AbsentField. The user is told once about each group.
func (a *Conn) noteAbsent(field string) {
	absent, _ := url.ParseQuery(field) // what is invalid is left out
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

// Absent returns the broker groups of a target none of whose brokers ran at the last call that asked for the brokers, sorted. They are known
// only in a cluster with shared metadata.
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
	groups := a.Absent(t)
	if len(groups) == 0 {
		return nil
	}
	masters, _ := a.Masters(ctx, Target{Cluster: t.Cluster, All: true})
	if defined, source := a.topicDefinition(ctx, masters, topic); source != nil { // if no master tells, each group may have queues
		groups = slices.DeleteFunc(groups, func(group string) bool { return defined[group] == nil })
	}
	if len(groups) > 0 {
		return fmt.Errorf("topic %s was not changed, because some of its queues are not available: %w", topic, &AbsentError{groups})
	}
	return nil
}

// FirstOf returns the first five names of a list.
func FirstOf(names []string) string {
	if len(names) > 5 {
		names = append(names[:5:5], "…")
	}
	return strings.Join(names, ", ")
}
