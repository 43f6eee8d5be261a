// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

// Changes that come from the metadata of the cluster, see package metasync.

import (
	"cmp"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Replacement is new settings of a topic, and those that they replace. Old is nil for a new topic.
type Replacement struct {
	Old *Config
	New *protocol.TopicConfig
}

// Swap creates or changes topics. It skips a topic that no longer has the Old settings, or that would get another format of its files. Errors
// are those of Update.
func (t *Table) Swap(list []Replacement) error {
	t.announce(list)
	return cmp.Or(t.SwapLocally(list), t.committed())
}

// SwapLocally is like Swap, but does not wait for the slaves.
func (t *Table) SwapLocally(list []Replacement) error {
	var refusal error
	var last uint64
	var changed []string
	for _, r := range list {
		next := newConfig(keepGrowth(r.Old, keepNumbers(r.Old, r.New)))
		t.mu.Lock()
		if err := t.awaitNameLocked(next.TopicName); err != nil {
			refusal = err
		} else if t.names.Get(next.TopicName) == r.Old && !tooManyQueues(r.New, r.Old) && (r.Old == nil || r.Old.QueueType == next.QueueType) {
			last, changed = t.putLocked(next), append(changed, next.TopicName)
		}
		t.mu.Unlock()
	}
	if last == 0 {
		return refusal
	}
	return cmp.Or(t.settle(last, changed...), refusal)
}

// Preview returns the settings that Update would give to a topic that has the settings before, nil if it does not exist. The error is a
// *protocol.Error.
func (t *Table) Preview(before, c *protocol.TopicConfig, changes Changes) (*protocol.TopicConfig, error) {
	if err := t.allowNumbers(changes); err != nil {
		return nil, err
	}
	var old *Config
	if before != nil {
		old = &Config{TopicConfig: *before}
	}
	return t.updated(old, c, changes)
}
