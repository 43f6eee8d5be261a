// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"bufio"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/cluster/staterecord"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// file is the content of subscriptionGroup.json.
type file struct {
	DataVersion            protocol.DataVersion        `json:"dataVersion"`
	ForbiddenTable         map[string]map[string]int32 `json:"forbiddenTable"`
	SubscriptionGroupTable map[string]*Config          `json:"subscriptionGroupTable"`
}

// change is a record of the journal.
type change = staterecord.Group[Config]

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
	groups := staterecord.Entries[Config]{
		Name:   func(g *Config) string { return g.GroupName },
		Put:    func(c *Config) { t.stored.Restore(c) },
		Delete: func(name string) { t.names.Delete(name) },
	}
	return c.Apply(groups, staterecord.Restrictions{Get: t.forbiddenOf, Set: t.setForbiddenLocked})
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
