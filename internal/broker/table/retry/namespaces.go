// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retry

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/access/namespace"
)

// GroupsOf returns the consumer groups that own a retry topic.
func (o *Owners) GroupsOf(name string) []string { return groupsOf(o.Of(name)) }

// HoldsForeign reports whether a retry topic may hold messages from outside the namespace that its name suggests.
func (o *Owners) HoldsForeign(name string) bool {
	if !namespace.Ambiguous(name) {
		return false
	}
	outside := func(group string) bool { return !namespace.Contains(namespace.OfName(name), group) }
	return slices.ContainsFunc(groupsOf(slices.Concat(o.Of(name), o.Former(name))), outside)
}

// HiddenFrom reports whether a group must not read a whole topic, because that only seems to be in its namespace.
func (o *Owners) HiddenFrom(group, name string) bool {
	return o.HoldsForeign(name) && namespace.OfName(group) == namespace.OfName(name)
}
