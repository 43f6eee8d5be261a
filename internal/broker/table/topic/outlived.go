// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Outlives reports whether a record in the log has outlived its topic, and must not be shown. That is so if the topic
// was deleted and created again. In a namespace, the deletion is enough, because the name may go to another team.
// A message that waits in a system topic belongs to the topic to which it was sent.
func (t *Table) Outlives(r *message.Record) bool {
	name := string(r.Topic)
	if protocol.DeliversLater(name) {
		target, _ := message.FindProperty(r.Properties, message.PropRealTopic)
		name = string(target)
	}
	c := t.Get(name)
	if c == nil {
		return protocol.NamespaceOf(name) != ""
	}
	return r.PhysicalOffset < c.Since && !t.IsSystem(name)
}
