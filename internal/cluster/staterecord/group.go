// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package staterecord

import (
	"fmt"
	"maps"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Group is a change of subscriptionGroup.json: the new settings of a group, the name of a deleted one, or the topics
// that a group may not read.
type Group[E any] struct {
	Deleted        string           `json:"deleted,omitempty"`
	Forbidden      map[string]int32 `json:"forbidden"`
	ForbiddenGroup string           `json:"forbiddenGroup,omitempty"`
	// ForbiddenTopic is the only topic that changes. If it is "", Forbidden holds all topics of the group.
	ForbiddenTopic string               `json:"forbiddenTopic,omitempty"`
	Group          *E                   `json:"group"`
	Version        protocol.DataVersion `json:"version"`
}

// Restrictions gives a record access to the forbidden operations of groups, which are bits by topic.
type Restrictions struct {
	// Get returns the restrictions of a group. The record does not modify the map.
	Get func(group string) map[string]int32
	// Set replaces the restrictions of a group. An empty map removes them.
	Set func(group string, topics map[string]int32)
}

// MadeVersion implements Versioned.
func (c Group[E]) MadeVersion() protocol.DataVersion { return c.Version }

// At returns the record with the version that the table has after the change.
func (c Group[E]) At(version protocol.DataVersion) Versioned {
	c.Version = version
	return c
}

// Apply makes the change in the tables of groups and of their restrictions.
func (c Group[E]) Apply[_ vsync.OnUse](groups Entries[E], restrictions Restrictions) error {
	switch {
	case c.Group != nil && groups.Name(c.Group) != "":
		groups.Put(c.Group)
	case c.Deleted != "":
		groups.Delete(c.Deleted)
		restrictions.Set(c.Deleted, nil)
	case c.ForbiddenGroup != "":
		restrictions.Set(c.ForbiddenGroup, c.MergeForbidden(restrictions.Get(c.ForbiddenGroup)))
	default:
		return fmt.Errorf("%w of a group", ErrNoName)
	}
	return nil
}

// MergeForbidden returns the restrictions of ForbiddenGroup after the change. It does not modify before.
func (c Group[E]) MergeForbidden[_ vsync.OnUse](before map[string]int32) map[string]int32 {
	name := c.ForbiddenTopic
	if name == "" {
		return c.Forbidden
	}
	topics := map[string]int32{}
	maps.Copy(topics, before)
	topics[name] = c.Forbidden[name]
	if topics[name] == 0 {
		delete(topics, name)
	}
	return topics
}
