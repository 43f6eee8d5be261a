// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"bufio"
	"errors"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/nametable"
	"github.com/goddard-mq/goddard/internal/broker/versioned"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// file is the content of topics.json.
type file struct {
	DataVersion      protocol.DataVersion    `json:"dataVersion"`
	TopicConfigTable map[string]*storedTopic `json:"topicConfigTable"`
}

// storedTopic is a topic in the file and in the journal. Java brokers do not read createdAtLogOffset.
type storedTopic struct {
	protocol.TopicConfig
	Since int64 `json:"createdAtLogOffset,omitempty"`
}

func stored(c *Config) *storedTopic { return &storedTopic{c.TopicConfig, c.Since} }

func (s *storedTopic) config() *Config {
	c := newConfig(&s.TopicConfig)
	c.Since = s.Since
	return c
}

// change is a record of the journal: the new settings of a topic, or the name of a deleted one.
type change struct {
	Deleted string               `json:"deleted,omitempty"`
	Topic   *storedTopic         `json:"topic"`
	Version protocol.DataVersion `json:"version"`
}

// MadeVersion implements versioned.Change.
func (c change) MadeVersion() protocol.DataVersion { return c.Version }

// load reads the file and the journal. found reports whether there was a file, replayed whether the journal had newer changes.
func (t *Table) load() (j *statefile.Journal, found, replayed bool, err error) {
	t.names.Select(hasOwnRetention)
	f := versioned.File{FS: t.o.FS, Path: t.o.Path, Logger: t.o.Logger, Content: "topics"}
	content, err := versioned.Read(f, func(c *file) bool { return c.TopicConfigTable != nil })
	if err != nil {
		return nil, false, false, err
	}
	var invalid, large nametable.Names
	if content != nil {
		t.version = content.DataVersion
		for _, name := range slices.Sorted(maps.Keys(content.TopicConfigTable)) {
			if c := content.TopicConfigTable[name]; c != nil {
				c.TopicName = name // the key counts, as in RocketMQ
				t.loadTopic(c, &invalid)
				if c.ReadQueueNums > protocol.MaxQueues || c.WriteQueueNums > protocol.MaxQueues {
					large.Add(name)
				}
			}
		}
	}
	j, replayed, err = versioned.Replay(f, &t.version, func(c change) error {
		switch {
		case c.Topic != nil && c.Topic.TopicName != "":
			t.loadTopic(c.Topic, &invalid)
		case c.Deleted != "":
			t.names.Delete(c.Deleted)
		default:
			return errors.New("change without the name of a topic")
		}
		return nil
	})
	if err != nil {
		return nil, false, false, err
	}
	f.WarnInvalid(&invalid)
	if large.Len() > 0 {
		t.o.Logger.Warn("topics have more queues than clients read: lower their number with 'goddard topic update TOPIC --queues N'",
			"limit", protocol.MaxQueues, "topics", &large)
	}
	return j, content != nil, replayed, nil
}

func (t *Table) loadTopic(c *storedTopic, invalid *nametable.Names) {
	if !nametable.ValidTopic(c.TopicName) {
		invalid.Add(c.TopicName)
		return
	}
	t.names.Put(c.TopicName, c.config())
}

// encode writes the content of the file.
func (t *Table) encode(w *bufio.Writer) error {
	version, all := t.All()
	return versioned.WriteTable(w, versioned.AppendVersion(nil, version), "topicConfigTable", func(yield func(string, any) bool) {
		for _, c := range all {
			if !yield(c.TopicName, stored(c)) {
				return
			}
		}
	})
}

// File returns the content of a file with all changes so far.
func (t *Table) File() []byte { return statefile.Encoded(t.encode) }
