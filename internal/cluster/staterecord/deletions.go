// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package staterecord

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deletions is a change of deletions.json, or the whole file. D is a deletion of topics or of a group.
type Deletions[D any] struct {
	Version    protocol.DataVersion `json:"dataVersion"`       // of the table at this broker
	Replace    bool                 `json:"replace,omitempty"` // the table is emptied first
	Begun      []D                  `json:"begun,omitempty"`
	Ended      string               `json:"ended,omitempty"` // the ID of a deletion
	Tombstones map[string]int64     `json:"tombstones,omitempty"`
	// Group and Progress are those of the deletion that has ended, unless it was abandoned.
	Group    string `json:"group,omitempty"`
	Progress bool   `json:"progress,omitempty"`
}

// DeletionTable gives a record access to a table of deletions.
type DeletionTable[D any] struct {
	// ID returns the ID of a deletion.
	ID func(deletion D) string
	// Clear removes all tombstones.
	Clear func()
	// SetTombstone adds or replaces a tombstone. at is a physical offset.
	SetTombstone func(name string, at int64)
}

// MadeVersion implements Versioned.
func (c Deletions[D]) MadeVersion() protocol.DataVersion { return c.Version }

// Apply makes the change in a table, and returns the deletions that are pending afterwards. It may modify pending.
func (c Deletions[D]) Apply(pending []D, table DeletionTable[D]) []D {
	if c.Replace {
		pending = nil
		table.Clear()
	}
	for name, at := range c.Tombstones {
		table.SetTombstone(name, at)
	}
	without := func(id string) []D {
		return slices.DeleteFunc(pending, func(d D) bool { return table.ID(d) == id })
	}
	for _, d := range c.Begun {
		pending = append(without(table.ID(d)), d)
	}
	return without(c.Ended)
}
