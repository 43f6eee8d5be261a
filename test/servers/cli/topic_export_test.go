// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cli/messagecmd"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

// exportedLines returns the export of a topic.
func exportedLines(t *testing.T, c *testcluster.Cluster, args ...string) (lines []messagecmd.StoredLine) {
	t.Helper()
	s := run(t, c, "", append([]string{"topic", "export"}, args...)...)
	for text := range strings.Lines(s.out) {
		var line messagecmd.StoredLine
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatal(err)
		}
		lines = append(lines, line)
	}
	if s.code != exitOK || !strings.HasPrefix(s.err, "exported "+render.Counted(int64(len(lines)), "message")) {
		t.Fatalf("export: exit %d, said %q", s.code, s.err)
	}
	return lines
}

func TestImportOfDeadLetters(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	ids := deadLetters(t, c, 2)
	for topic, args := range map[string]string{"shown": "dlq show billing -o json", "exported": "topic export %DLQ%billing", "consumed": "consume orders -o json"} {
		must(t, c, "", "topic", "create", topic, "--queues", "1")
		must(t, c, run(t, c, "", strings.Fields(args)...).out, "topic", "import", topic, "--source", "orders")
		var got []string
		for _, m := range exportedLines(t, c, topic) {
			got = append(got, fmt.Sprintf("%s %s %s %v %d %q %q", m.ID, *m.Body, m.Tag, m.Keys, m.Attempts, m.OriginalTopic, m.Reason))
		}
		want := []string{ids[0] + ` m0 A [k 0] 0 "" ""`, ids[1] + ` m1 A [k 1] 0 "" ""`}
		if diff := cmp.Diff(want, got, cmpopts.SortSlices(func(a, b string) bool { return a < b })); diff != "" {
			t.Errorf("%s: %s", args, diff)
		}
	}
}

func TestLongImportStopsAndContinuesExactly(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Broker: func(c *broker.Config) { c.Store.MaxMessageBytes = 1000 }})
	must(t, c, "", "topic", "create", "t", "--queues", "2")
	var in strings.Builder
	for i := range 300 {
		body := fmt.Sprint(i)
		if i == 200 {
			body = strings.Repeat("x", 1001)
		}
		fmt.Fprintf(&in, `{"queue":%d,"body":%q,"bornAt":"@%d"}`+"\n", i%2, body, 1_700_000_000+i)
	}
	s := run(t, c, in.String(), "topic", "import", "t")
	if !strings.Contains(s.err, "Imported 200 messages. Continue with --from-line 201") || len(exportedLines(t, c, "t")) != 200 {
		t.Fatalf("%+v", s)
	}
	must(t, c, in.String(), "topic", "import", "t", "--from-line", "202")
	var got, want []string
	for _, m := range exportedLines(t, c, "t") {
		got = append(got, *m.Body+" "+m.BornAt)
	}
	for queue := range 2 {
		for i := queue; i < 300; i += 2 {
			if i != 200 {
				want = append(want, fmt.Sprint(i, " ", render.MomentJSON(time.Unix(int64(1_700_000_000+i), 0))))
			}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
