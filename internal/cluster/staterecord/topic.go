// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package staterecord

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Topic is a change of topics.json: the new settings of a topic, or the name of a deleted one.
type Topic[E any] struct {
	Deleted string               `json:"deleted,omitempty"`
	Topic   *E                   `json:"topic"`
	Version protocol.DataVersion `json:"version"`
}

// MadeVersion implements Versioned.
func (c Topic[E]) MadeVersion() protocol.DataVersion { return c.Version }

// At returns the record with the version that the table has after the change.
func (c Topic[E]) At(version protocol.DataVersion) Versioned {
	c.Version = version
	return c
}

// Apply makes the change in a table.
func (c Topic[E]) Apply[_ vsync.OnUse](topics Entries[E]) error {
	switch {
	case c.Topic != nil && topics.Name(c.Topic) != "":
		topics.Put(c.Topic)
	case c.Deleted != "":
		topics.Delete(c.Deleted)
	default:
		return fmt.Errorf("%w of a topic", ErrNoName)
	}
	return nil
}
