// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"bufio"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/cluster/staterecord"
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

// change is a record of the journal.
type change = staterecord.Topic[storedTopic]

// load reads the file and the journal, and adds missing system topics.
func (t *Table) load() error {
	var large nametable.Names
	err := versioned.Load(t.stored, versioned.Loader[file, change]{
		Complete: func(content *file) bool { return content.TopicConfigTable != nil },
		FromFile: func(content *file) protocol.DataVersion {
			for name, c := range versioned.Present(content.TopicConfigTable) {
				c.TopicName = name // as in RocketMQ, the key overrides the name in the value
				t.stored.Restore(c.config())
				if c.ReadQueueNums > protocol.MaxQueues || c.WriteQueueNums > protocol.MaxQueues {
					large.Add(name)
				}
			}
			return content.DataVersion
		},
		FromJournal:    t.replay,
		AddMissing:     t.addSystem,
		AdvanceIfAdded: true, // name servers ignore a table whose version they know
	})
	if err == nil && large.Len() > 0 {
		t.o.Logger.Warn(
			"topics have more queues than clients read: "+
				"lower their number with 'goddard topic update TOPIC --queues N'",
			"limit", protocol.MaxQueues, "topics", &large)
	}
	return err
}

// replay applies a record of the journal.
func (t *Table) replay(c change) error {
	return c.Apply(staterecord.Entries[storedTopic]{
		Name:   func(s *storedTopic) string { return s.TopicName },
		Put:    func(s *storedTopic) { t.stored.Restore(s.config()) },
		Delete: func(name string) { t.names.Delete(name) },
	})
}

// encode writes the content of the file.
func (t *Table) encode(w *bufio.Writer) error {
	version, all := t.All()
	entries := t.stored.Named(all, func(c *Config) any { return stored(c) })
	return versioned.WriteTable(w, versioned.AppendVersion(nil, version), "topicConfigTable", entries)
}
