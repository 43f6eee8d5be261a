// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// userGroup returns the consumer group whose progress is stored under a name, or false for the groups of tools and brokers.
func userGroup(name string) (string, bool) {
	group, _ := protocol.SplitMemberGroup(name)
	group = strings.TrimSuffix(group, protocol.BroadcastSuffix)
	return group, !protocol.IsPredefinedGroup(group)
}

// UserGroupsOf returns the applications' groups with progress in a topic. Unlike GroupsOf, it includes those that broadcast.
func (t *Table) UserGroupsOf(topic string) (names []string) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, e := range t.byTopic.with(topic) {
		if group, ok := userGroup(e.group); ok && e.used() {
			names = append(names, group)
		}
	}
	return slices.Compact(names)
}

// OnRemoval sets a function that is called before a group of UserGroupsOf loses its offsets in a topic that stays. No lock of
// the table is held during the call.
func (t *Table) OnRemoval(f func(topic string)) { t.removing.Store(&f) }

// announceRemoval calls the function of OnRemoval.
func (t *Table) announceRemoval(topic, name string) {
	f := t.removing.Load()
	if _, ok := userGroup(name); f == nil || !ok || protocol.IsLMQ(topic) {
		return
	}
	if e := t.find(topic, name); e != nil && e.used() {
		(*f)(topic)
	}
}
