// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A name in the file or the journal that cannot be that of a directory is left out with a warning that names it. The other
// topics are there, also those with characters that new topics may not have.
func TestInvalidNamesInFiles(t *testing.T) {
	t.Parallel()
	o := options(t, t.TempDir())
	var log bytes.Buffer
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	const file = `{"dataVersion":{"counter":1,"timestamp":1},"topicConfigTable":{"..":{},"../../x":{},"orders":{},"%RETRY%g+orders":{},
		"host.example.com":{},"many":{"readQueueNums":2147483647,"writeQueueNums":8}}}`
	if err := os.WriteFile(o.Path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	journal, err := statefile.OpenJournal(vfs.OS, o.Path, func([]byte) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"a/b", "payments"} {
		n := journal.Append(versioned.Encode(change{Topic: &storedTopic{TopicConfig: *protocol.NewTopicConfig(name)}, Version: protocol.DataVersion{Counter: int64(i + 2), Timestamp: 2}}))
		if err := journal.WaitDurable(n); err != nil {
			t.Fatal(err)
		}
	}
	if err := journal.Close(); err != nil {
		t.Fatal(err)
	}

	table := open(t, o)
	for name, there := range map[string]bool{
		"..": false, "../../x": false, "a/b": false, "orders": true, "%RETRY%g+orders": true, "host.example.com": true, "many": true, "payments": true,
	} {
		if (table.Get(name) != nil) != there {
			t.Errorf("topic %q is there: %v", name, !there)
		}
	}
	for _, want := range []string{`names="[\"..\" \"../../x\" \"a/b\"]"`, `limit=65536 topics="[\"many\"]"`} {
		if strings.Count(log.String(), want) != 1 {
			t.Errorf("want %s once in the log:\n%s", want, &log)
		}
	}
}

// An LMQ topic may have any characters, but none that lead to another directory.
func TestLMQNames(t *testing.T) {
	t.Parallel()
	o := options(t, t.TempDir())
	o.LMQ = true
	table := open(t, o)
	for name, there := range map[string]bool{
		"%LMQ%a": true, "%LMQ%$parent$child": true, "%LMQ%%p2p%GID@@@device 1": true,
		"%LMQ%/../../x": false, "%LMQ%a\x00": false, "%LMQ%" + strings.Repeat("x", 255): false,
	} {
		if (table.Get(name) != nil) != there || (table.GetBytes([]byte(name)) != nil) != there {
			t.Errorf("topic %.20q is there: %v", name, !there)
		}
	}
}

// The first message of a topic and the settings of a group do not make more queues than clients read.
func TestQueuesOfCreatedTopics(t *testing.T) {
	t.Parallel()
	o := options(t, t.TempDir())
	o.System.TemplateQueues = 1 << 20
	table := open(t, o)
	created, err := table.AutoCreate(FirstSend{Topic: "T", Template: protocol.TopicDefault, Queues: 1<<31 - 1})
	if err != nil || created.WriteQueueNums != protocol.MaxQueues || created.ReadQueueNums != protocol.MaxQueues {
		t.Errorf("%+v, %v", created, err)
	}
	if retry := table.EnsureRetry("G", 1<<31-1, false, 0); retry.ReadQueueNums != protocol.MaxQueues {
		t.Errorf("retry topic %+v", retry)
	}
}
