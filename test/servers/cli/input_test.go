// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cli/groupcmd"
	"github.com/goddard-mq/goddard/internal/cli/messagecmd"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

// inUTF16 returns ASCII text as PowerShell saves it.
func inUTF16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

func TestProduceReadsTextOfEditors(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	const text = "k1:a\r\nk2:b\r\n"
	for topic, content := range map[string]string{"mark": "\ufeff" + text, "joined": "\ufeffk1:a\n\ufeffk2:b", "wide": inUTF16(text)} {
		file := filepath.Join(t.TempDir(), "messages")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		must(t, c, "", "topic", "create", topic)
		must(t, c, "", "produce", topic, "-f", file, "--key-separator", ":")
		must(t, c, content, "produce", topic, "--key-separator", ":")
		if got := bodies(t, c, topic); !slices.Equal(got, []string{"a", "a", "b", "b"}) {
			t.Errorf("%s: bodies %q", topic, got)
		}
		if got := must(t, c, "", "consume", topic, "-o", "json"); strings.Count(got, `"k1"`) != 2 || strings.Count(got, `"k2"`) != 2 {
			t.Errorf("%s: keys of %s", topic, got)
		}
	}
	if got := run(t, c, "a\rb\r", "produce", "mark"); got.code != exitOK || !strings.Contains(got.err, "CR alone") {
		t.Errorf("lines that end with CR: %+v", got)
	}
	must(t, c, "", "topic", "create", "long")
	if got := run(t, c, "a\n"+strings.Repeat("x", messagecmd.MaxLine)+"\nb", "produce", "long"); got.code != exitFailed || !strings.Contains(got.err, "line 2: the line has more than 4 MiB,") {
		t.Errorf("a line that is too long: %+v", got)
	}
	whole := run(t, c, strings.Repeat("x", messagecmd.MaxLine+1), "produce", "long", "--whole")
	if whole.code != exitFailed || !strings.Contains(whole.err, "too much for a message: split it") {
		t.Errorf("an input that is too long for --whole: %+v", whole)
	}
	if got := bodies(t, c, "long"); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("around a line that is too long: %q", got)
	}
	for input, warning := range map[string]string{"\n": "no message", inUTF16("b")[2:]: "line 1 has NUL", "the first line is UTF-8\n" + inUTF16("b"): "line 2 has NUL"} {
		if got := run(t, c, input, "produce", "long"); got.code != exitOK || !strings.Contains(got.err, warning) {
			t.Errorf("%q: %+v", input, got)
		}
	}
	if got := run(t, c, "", "produce", "long", "m", "--delay", "4d"); got.code != exitFailed || !strings.Contains(got.err, "timerMaxDelaySec") {
		t.Errorf("a delay that is too long: %+v", got)
	}
	must(t, c, "", "topic", "create", "binary")
	must(t, c, inUTF16("ab"), "produce", "binary", "--whole")
	if got := run(t, c, inUTF16("cut")[:7], "produce", "binary"); got.code != exitFailed || !strings.Contains(got.err, "UTF-16") {
		t.Errorf("damaged UTF-16: %+v", got)
	}
	if got := bodies(t, c, "binary"); !slices.Equal(got, []string{inUTF16("ab")}) {
		t.Errorf("--whole sent %q", got)
	}
}

func TestCommandsReadTimesAndNumbers(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	if got := must(t, c, "", "topic", "create", "orders", "--queues", "010"); !strings.Contains(got, "10 queues") {
		t.Errorf("--queues 010: %s", got)
	}
	soon := time.Now().Add(time.Hour).Truncate(time.Second)
	for _, at := range []string{fmt.Sprint("@", soon.Unix()), fmt.Sprint("@", soon.UnixMilli()), soon.Format("2006/1/2 15:04:05 -0700")} {
		if got := must(t, c, "", "produce", "orders", "m", "--deliver-at", at); !strings.Contains(got, "delivered at "+render.MomentText(soon)) {
			t.Errorf("--deliver-at %s: %s", at, got)
		}
	}
	if got := must(t, c, "", "produce", "orders", "m", "--delay", "1d"); !strings.Contains(got, "delivered at") {
		t.Errorf("--delay 1d: %s", got)
	}
	if to, err := groupcmd.ParsePosition("@1798458400", soon); err != nil || to.At.Unix() != 1798458400 {
		t.Errorf("offset reset --to: %+v, %v", to, err)
	}
	for _, row := range []struct {
		line string
		code int
		err  string
	}{
		{"produce orders m --deliver-at @179845840", exitOK, "in the past"},
		{"produce orders m --deliver-at 01/02/2027", exitUsage, "year first"},
		{"produce orders m --delay 30", exitUsage, "with a unit"},
		{"produce orders m --count 1,000", exitUsage, "separators"},
		{"timer list --from 2d --until 1d", exitUsage, "begins after its end"},
		{"message get --topic orders --key k --from 1d --until 2d", exitUsage, "begins after its end"},
		{"context set c -n 127.0.0.1:1 --access-key a --secret-key-file -", exitFailed, "is empty"},
		{"dlq show g --from 1d --until 2d", exitUsage, "begins after its end"},
	} {
		if got := run(t, c, "", strings.Fields(row.line)...); got.code != row.code || !strings.Contains(got.err, row.err) {
			t.Errorf("%s: %+v", row.line, got)
		}
	}
}
