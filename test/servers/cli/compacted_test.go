// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func TestCommandsWithCompactedTopic(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	args := []string{"--auth", "--console=false", "--data", filepath.Join(dir, "data")}
	for setting := range strings.FieldsSeq("mappedFileSizeCommitLog=65536 fileReservedBytes=200000 cleanResourceInterval=100 deleteCommitLogFilesInterval=0") {
		args = append(args, "--set", setting)
	}
	g := startGuarded(t, args...)
	file, url := filepath.Join(dir, "prices.jsonl"), "file://"+filepath.Join(dir, "backups")
	g.do("topic create --queues 2 -a cleanup.policy=COMPACTION prices copy")
	g.do("produce prices --key-separator = a=1 a=2 b=1 c=1")
	g.do("produce prices --tombstone c")
	g.do("topic export prices --file " + file)
	g.expect(g.admin, "topic import copy "+file, true, "imported 5 messages")
	g.expect(g.admin, "topic export copy --latest", true, "exported 2 messages")
	g.do("produce copy --keys tea first second third")
	if got := g.keyQueues("copy", `"tea"`); len(got) != 3 || len(slices.Compact(got)) != 1 {
		t.Errorf("the values of a key are in the queues %v", got)
	}
	g.do("produce copy --tombstone tea")
	g.do("produce copy --keys a --queue " + sweptBroker + ":0 4")
	g.do("produce copy --keys a --queue " + sweptBroker + ":1 newest")
	g.expect(g.admin, "topic export copy --latest", true, "exported 2 messages")
	g.expect(g.admin, "topic export copy --latest", true, "newest")
	g.do("topic create bulk")
	g.expect(g.admin, "produce bulk --tombstone c", false, "is not compacted")
	g.do("produce bulk --count 40 " + strings.Repeat("x", 4000) + " " + strings.Repeat("y", 4000))
	testrun.Eventually(t, "the topic is compacted", func() bool {
		return strings.Contains(g.do("topic describe prices"), "2 messages in 2 queues; compaction keeps 2 of them, and has removed 3 others")
	})
	// Retention removes the log file a moment after compaction. Until then, all five messages are readable.
	testrun.Eventually(t, "the search reads the compacted messages", func() bool {
		return strings.Contains(g.do("message search prices --body 2"), "Found 1 among 2 messages")
	})
	g.expect(g.admin, "topic shrink prices --queues 1", false, "never run empty")
	g.expect(g.admin, "topic update prices --queues 1", false, "nobody could read the values")
	g.expect(g.admin, "topic expand prices --queues 3 --dry-run", false, "would never be replaced")
	g.expect(g.admin, "topic expand prices --queues 3 --dry-run --force", true, "keeps its old value")
	g.do("backup create " + url)
	g.expect(g.admin, "broker drain "+sweptBroker, false, "messages of compacted topics")

	restored := filepath.Join(dir, "restored")
	for _, words := range [][]string{{"backup", "restore", url, "--data", restored}, {"verify", restored}} {
		if code, out, errOut := runProgram(t, nil, words...); code != 0 {
			t.Fatalf("%v: %s%s", words, out, errOut)
		}
	}
	segments, _ := filepath.Glob(filepath.Join(restored, "store", "compacted", "*"))
	if len(segments) == 0 || os.Truncate(segments[0], 1) != nil {
		t.Fatal("no segment was restored")
	}
	if code, out, errOut := runProgram(t, nil, "verify", restored); code == 0 || !strings.Contains(out, filepath.Base(segments[0])) {
		t.Errorf("verify of a damaged segment: exit code %d, %s%s", code, out, errOut)
	}
}
