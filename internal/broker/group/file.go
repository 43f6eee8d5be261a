// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"bufio"
	"errors"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/nametable"
	"github.com/goddard-mq/goddard/internal/broker/versioned"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// file is the content of subscriptionGroup.json.
type file struct {
	DataVersion            protocol.DataVersion        `json:"dataVersion"`
	ForbiddenTable         map[string]map[string]int32 `json:"forbiddenTable"`
	SubscriptionGroupTable map[string]*Config          `json:"subscriptionGroupTable"`
}

// change is a record of the journal: the new settings of a group, the name of a deleted one, or the topics that a group may not read.
type change struct {
	Deleted        string               `json:"deleted,omitempty"`
	Forbidden      map[string]int32     `json:"forbidden"`
	ForbiddenGroup string               `json:"forbiddenGroup,omitempty"`
	ForbiddenTopic string               `json:"forbiddenTopic,omitempty"` // the only topic that changes; "": Forbidden has all topics of the group
	Group          *Config              `json:"group"`
	Version        protocol.DataVersion `json:"version"`
}

// MadeVersion implements versioned.Change.
func (c change) MadeVersion() protocol.DataVersion { return c.Version }

// load reads the file and the journal. found reports whether there was a file, replayed whether the journal had newer changes.
func (t *Table) load() (j *statefile.Journal, found, replayed bool, err error) {
	f := versioned.File{FS: t.o.FS, Path: t.o.Path, Logger: t.o.Logger, Content: "consumer groups"}
	content, err := versioned.Read(f, func(c *file) bool { return c.SubscriptionGroupTable != nil })
	if err != nil {
		return nil, false, false, err
	}
	var invalid, large nametable.Names
	if content != nil {
		t.version = content.DataVersion
		for _, name := range slices.Sorted(maps.Keys(content.SubscriptionGroupTable)) {
			if c := content.SubscriptionGroupTable[name]; c != nil {
				c.GroupName = name // the key counts, as in RocketMQ
				if c.RetryQueueNums > protocol.MaxQueues {
					large.Add(name)
					c.RetryQueueNums = protocol.MaxQueues
				}
				t.loadGroup(c, &invalid)
			}
		}
		for group, topics := range content.ForbiddenTable {
			t.setForbiddenLocked(group, topics)
		}
	}
	j, replayed, err = versioned.Replay(f, &t.version, func(c change) error {
		switch {
		case c.Group != nil && c.Group.GroupName != "":
			t.loadGroup(c.Group, &invalid)
		case c.Deleted != "":
			t.names.Delete(c.Deleted)
			t.setForbiddenLocked(c.Deleted, nil)
		case c.ForbiddenGroup != "":
			t.applyForbiddenLocked(&c)
		default:
			return errors.New("change without the name of a group")
		}
		return nil
	})
	if err != nil {
		return nil, false, false, err
	}
	f.WarnInvalid(&invalid)
	if large.Len() > 0 {
		t.o.Logger.Warn("consumer groups have more retry queues than clients read; the number is lowered to the limit",
			"limit", protocol.MaxQueues, "groups", &large)
	}
	return j, content != nil, replayed, nil
}

func (t *Table) loadGroup(c *Config, invalid *nametable.Names) {
	if !nametable.ValidGroup(c.GroupName) {
		invalid.Add(c.GroupName)
		return
	}
	t.names.Put(c.GroupName, c)
}

// encode writes the content of the file.
func (t *Table) encode(w *bufio.Writer) error {
	t.mu.Lock()
	version, forbidden, all := t.version, t.Forbidden(), t.allLocked()
	t.mu.Unlock()
	b := append(versioned.AppendVersion(nil, version), ",\n\"forbiddenTable\":"...)
	b = javajson.Append(b, forbidden, javajson.Bare)
	return versioned.WriteTable(w, b, "subscriptionGroupTable", func(yield func(string, any) bool) {
		for _, c := range all {
			if !yield(c.GroupName, c) {
				return
			}
		}
	})
}

// File returns the content of a file with all changes so far.
func (t *Table) File() []byte { return statefile.Encoded(t.encode) }
