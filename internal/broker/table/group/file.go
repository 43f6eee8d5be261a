// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"bufio"
	"errors"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// file is the content of subscriptionGroup.json.
type file struct {
	DataVersion            protocol.DataVersion        `json:"dataVersion"`
	ForbiddenTable         map[string]map[string]int32 `json:"forbiddenTable"`
	SubscriptionGroupTable map[string]*Config          `json:"subscriptionGroupTable"`
}

// change is a record of the journal: the new settings of a group, the name of a deleted one, or the topics that a group
// may not read.
type change struct {
	Deleted        string           `json:"deleted,omitempty"`
	Forbidden      map[string]int32 `json:"forbidden"`
	ForbiddenGroup string           `json:"forbiddenGroup,omitempty"`
	// ForbiddenTopic is the only topic that changes. If it is "", Forbidden holds all topics of the group.
	ForbiddenTopic string               `json:"forbiddenTopic,omitempty"`
	Group          *Config              `json:"group"`
	Version        protocol.DataVersion `json:"version"`
}

// MadeVersion implements versioned.Change.
func (c change) MadeVersion() protocol.DataVersion { return c.Version }

// at returns the change with the version that the table has after the change.
func (c change) at(version protocol.DataVersion) versioned.Change {
	c.Version = version
	return c
}

// load reads the file and the journal, and adds missing predefined groups.
func (t *Table) load() error {
	var large nametable.Names
	err := versioned.Load(t.stored, versioned.Loader[file, change]{
		Complete: func(content *file) bool { return content.SubscriptionGroupTable != nil },
		FromFile: func(content *file) protocol.DataVersion {
			for name, c := range versioned.Present(content.SubscriptionGroupTable) {
				c.GroupName = name // as in RocketMQ, the key overrides the name in the value
				if c.RetryQueueNums > protocol.MaxQueues {
					large.Add(name)
					c.RetryQueueNums = protocol.MaxQueues
				}
				t.stored.Restore(c)
			}
			for group, topics := range content.ForbiddenTable {
				t.setForbiddenLocked(group, topics)
			}
			return content.DataVersion
		},
		FromJournal: t.replay,
		AddMissing:  t.addPredefined,
	})
	if err == nil && large.Len() > 0 {
		t.o.Logger.Warn("consumer groups have more retry queues than clients read; the number is lowered to the limit",
			"limit", protocol.MaxQueues, "groups", &large)
	}
	return err
}

// replay applies a record of the journal.
func (t *Table) replay(c change) error {
	switch {
	case c.Group != nil && c.Group.GroupName != "":
		t.stored.Restore(c.Group)
	case c.Deleted != "":
		t.names.Delete(c.Deleted)
		t.setForbiddenLocked(c.Deleted, nil)
	case c.ForbiddenGroup != "":
		t.applyForbiddenLocked(&c)
	default:
		return errors.New("change without the name of a group")
	}
	return nil
}

// encode writes the content of the file.
func (t *Table) encode(w *bufio.Writer) error {
	t.mu.Lock()
	version, all := t.stored.AllLocked()
	forbidden := t.Forbidden()
	t.mu.Unlock()
	head := append(versioned.AppendVersion(nil, version), ",\n\"forbiddenTable\":"...)
	head = javajson.Append(head, forbidden, javajson.Bare)
	entries := t.stored.Named(all, func(c *Config) any { return c })
	return versioned.WriteTable(w, head, "subscriptionGroupTable", entries)
}
