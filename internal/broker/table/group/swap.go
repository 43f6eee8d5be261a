// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

// Changes that come from the metadata of the cluster, see package metasync.

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// Replacement is new settings of a group, and those that they replace. Old is nil for a new group.
type Replacement struct{ Old, New *Config }

// Swap creates or changes groups. It skips a group that no longer has the Old settings. Errors are those of Update.
func (t *Table) Swap(list []Replacement) error {
	var last uint64
	for _, r := range list {
		t.mu.Lock()
		current := t.names.Get(r.New.GroupName) == r.Old && r.New.RetryQueueNums <= protocol.MaxQueues
		if current {
			last = t.putLocked(r.New)
		}
		t.mu.Unlock()
		if current {
			t.changed(r.New)
		}
	}
	if last == 0 {
		return nil
	}
	return t.waitCommitted(last, "settings")
}

// Preview returns the settings that Update would give to a group that has the settings before, nil if it does not exist. The error is a
// *protocol.Error.
func Preview(before, c *Config) (next *Config, err error) {
	if err := checkSize(c); err != nil {
		return nil, err
	}
	next = c.Clone()
	if next.Attributes, err = applyAttributes(before, c.Attributes); err != nil {
		return nil, &protocol.Error{Code: protocol.SystemError, Remark: err.Error()}
	}
	return next, nil
}
