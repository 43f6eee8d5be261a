// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Ambiguous reports whether a topic looks like a retry topic in a namespace, but may belong to a group without one.
// For example, the POP group "audit" keeps its retries of "test%orders" in %RETRY%audit_test%orders.
func Ambiguous(topic string) bool {
	return protocol.IsRetryTopic(topic) && strings.Contains(OfName(topic), "_")
}

// OnlyLooksInside reports whether a retry topic is outside the namespace that its name suggests. groups are the
// topic's owners. If none is known, the name decides.
func OnlyLooksInside(topic string, groups []string) bool {
	inside := func(group string) bool { return Contains(OfName(topic), group) }
	return len(groups) > 0 && !slices.ContainsFunc(groups, inside)
}

// OwnsAlone reports whether a topic or group belongs to a namespace, and holds nothing of a group outside of it. groupsOf
// returns the owners of a retry topic. Unlike in Contains, the empty namespace has no names.
func OwnsAlone(namespace, name string, groupsOf func(topic string) []string) bool {
	if namespace == "" || OfName(name) != namespace {
		return false
	}
	outside := func(group string) bool { return OfName(group) != namespace }
	return !Ambiguous(name) || !slices.ContainsFunc(groupsOf(name), outside)
}

// lists reports whether a list for the client includes a topic or group.
func (t *translation) lists(name string) bool {
	if !Contains(t.namespace, name) {
		return false
	}
	if !Ambiguous(name) || t.edge == nil || t.edge.RetryGroups == nil {
		return true
	}
	return !OnlyLooksInside(name, t.edge.RetryGroups(name))
}
