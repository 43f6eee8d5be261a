// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import (
	"maps"

	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SetReadInOrder registers which topics have an orderly group, so that clients in zone mode keep all their queues for
// sends. It keeps names, and does not block. Calls must not overlap.
func (r *Registrar) SetReadInOrder(names map[string]bool) {
	before := *r.readInOrder.Load()
	r.readInOrder.Store(&names)
	var changed []string
	for _, set := range []map[string]bool{before, names} {
		for name := range set {
			if before[name] != names[name] {
				changed = append(changed, name)
			}
		}
	}
	if len(changed) > 0 {
		r.TopicsChanged(changed)
	}
}

// markReadInOrder returns c, or a copy with the attribute attr.ReadInOrder.
func (r *Registrar) markReadInOrder(c *protocol.TopicConfig) *protocol.TopicConfig {
	if !(*r.readInOrder.Load())[c.TopicName] {
		return c
	}
	marked := *c
	marked.Attributes = map[string]string{attr.ReadInOrder: "true"}
	maps.Copy(marked.Attributes, c.Attributes)
	return &marked
}
