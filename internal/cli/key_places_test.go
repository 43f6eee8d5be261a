// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/messagecmd"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// keyQueues returns the queues of the exported messages whose line contains a text.
func (g *guarded) keyQueues(topic, text string) (queues []int) {
	for line := range strings.Lines(g.do("topic export " + topic)) {
		var m struct{ Queue int }
		if strings.Contains(line, text) && json.Unmarshal([]byte(line), &m) == nil {
			queues = append(queues, m.Queue)
		}
	}
	return queues
}

func TestToolsFindTheQueuesOfAKey(t *testing.T) {
	t.Parallel()
	for _, index := range []string{"true", "false"} {
		t.Run("messageIndexEnable="+index, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			g := startGuarded(t, "--auth", "--console=false", "--data", filepath.Join(dir, "data"), "--set", "messageIndexEnable="+index)
			expect := func(topic, text string, want ...int) {
				t.Helper()
				if got := g.keyQueues(topic, text); !slices.Equal(got, want) {
					t.Errorf("%s of %s is in the queues %v, want %v", text, topic, got, want)
				}
			}
			importLine := func(topic, line string) {
				t.Helper()
				file := filepath.Join(dir, "line.jsonl")
				if err := os.WriteFile(file, []byte(line), 0o600); err != nil {
					t.Fatal(err)
				}
				g.do("topic import " + topic + " " + file)
			}
			g.do("topic create --queues 4 -a cleanup.policy=COMPACTION prices")
			at := " --queue " + sweptBroker + ":"
			g.do("produce prices --keys a" + at + "2 old") // the hash of a is queue 1
			if index == "true" {
				g.do("produce prices --keys a --shard-by-key produced")
				expect("prices", "produced", 2)
			}
			importLine("prices", `{"keys":"a","body":"imported"}`)
			expect("prices", "imported", 2)
			g.do("produce prices --keys a" + at + "3 elsewhere")
			g.do("produce prices --keys a,b" + at + "0 another-key")
			g.do("produce prices --tombstone a")
			expect("prices", "tombstone", 2, 3)

			g.do("topic create --queues 4 --order jobs")
			importLine("jobs", `{"shardingKey":"kept-1","body":"by-grpc","system":{"__BORNHOST":"host"}}`)
			expect("jobs", "by-grpc", int(message.BucketOfKey("kept-1", 4)))
			var sent messagecmd.SentLine
			if err := json.Unmarshal([]byte(g.do("produce jobs -o json"+at+"2 selected")), &sent); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				g.do("message resend " + sent.OffsetID + " --topic jobs")
			}
			expect("jobs", "selected", 2, 2, 2, 2)
		})
	}
}

func TestChangesOfQueuesWarnOfAnOrderlyGroup(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false", "--data", t.TempDir())
	g.do("topic create --queues 2 jobs")
	g.do("group create --orderly workers")
	g.do("offset reset workers jobs --to end -y")
	g.expect(g.admin, "topic expand jobs --queues 3 --dry-run", true, "is read by an orderly group")
}

func TestImportKeepsTheNewestValueOfAKey(t *testing.T) {
	t.Parallel()
	g, file := startGuarded(t, "--auth", "--console=false"), filepath.Join(t.TempDir(), "export.jsonl")
	if err := os.WriteFile(file, []byte(`{"keys":"milk","queue":0,"storedAt":"2026-01-01T00:00:09.000Z","body":"newest"}
{"keys":"milk","queue":1,"storedAt":"2026-01-01T00:00:01.000Z","tombstone":true}
{"keys":"tea","queue":2,"storedAt":"2026-01-01T00:00:01.000Z","body":"deleted"}
{"keys":"tea","queue":3,"storedAt":"2026-01-01T00:00:02.000Z","tombstone":true}
{"body":"without a key"}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	g.do("topic create --queues 4 -a cleanup.policy=COMPACTION prices")
	g.expect(g.admin, "topic import prices --dry-run "+file, false, "needs the field keys")
	for _, from := range []string{"1", "2"} {
		g.expect(g.admin, "topic import prices --skip-bad --from-line "+from+" "+file, false, "left out 1 message")
		g.expect(g.admin, "topic export prices --latest", true, "newest")
	}
	if got := g.keyQueues("prices", `"tea"`); !slices.Equal(got, []int{2, 2, 2, 2}) {
		t.Errorf("the value and the tombstone of a key are in the queues %v", got)
	}
}
