// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// duplicates returns which duplicates can pass the window of a topic that has several broker groups after a change.
func duplicates(topic string, before, after Configs) Warnings {
	groups := admin.SortedKeys(after)
	i := slices.IndexFunc(groups, func(name string) bool { return protocol.DedupOf(after[name].Attributes).On() })
	if i < 0 || len(groups) < 2 {
		return nil
	}
	window := protocol.DedupOf(after[groups[i]].Attributes)
	text := protocol.Say("topic %s is on %d broker groups, and each has its own deduplication window", topic, len(groups))
	text = protocol.Join("", text, protocol.Say(
		". A message is stored twice if it is repeated at another group, as Java's remoting producers do. gRPC clients and Goddard's Go client keep to one group"))
	if !maps.EqualFunc(before, after, sameHomes) {
		text = protocol.Join("", text, protocol.Say(
			", but earlier messages can be at another one: for %s after this change, their duplicates can pass too",
			protocol.DedupWindowText(window.Window)))
	}
	if other := slices.DeleteFunc(groups, func(name string) bool { return protocol.DedupOf(after[name].Attributes) == window }); len(other) > 0 {
		text = protocol.Join("", text, protocol.Say(". The window is missing or different at %s", strings.Join(other, ", ")))
	}
	return Warnings{{Duplicates, text}}
}

// sameHomes reports whether clients choose the same groups for their messages with two settings of a topic at a group.
func sameHomes(a, b *protocol.TopicConfig) bool {
	return protocol.CanWrite(a.Perm) == protocol.CanWrite(b.Perm) && protocol.DedupOf(a.Attributes).RouteFlags(0) == protocol.DedupOf(b.Attributes).RouteFlags(0)
}
