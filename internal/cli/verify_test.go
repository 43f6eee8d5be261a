// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/inspect"
	"github.com/goddard-mq/goddard/internal/cli/storecmd"
)

func TestVerifyAndRebuild(t *testing.T) {
	t.Parallel()
	dir := javaStore(t, "5.5.0-clean")
	queue := filepath.Join(dir, "consumequeue", "S_Normal", "1", "00000000000000000000")
	f, err := os.OpenFile(queue, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(make([]byte, 20), 7*20); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	got := printed(t, "verify", dir)
	if got.code != exitFailed || !strings.Contains(got.err, "0 damaged, 1 derived") ||
		!strings.Contains(got.out, "derived  consumequeue/S_Normal/1/00000000000000000000, byte 140 (topic S_Normal, queue 1, offset 7): nothing was written here, but the log contains this message\n         -> goddard verify --rebuild") {
		t.Errorf("exit %d, %s%s", got.code, got.err, got.out)
	}

	got = printed(t, "verify", dir, "-o", "json")
	lines := strings.Split(strings.TrimSpace(got.out), "\n")
	var finding storecmd.FindingLine
	var summary struct {
		Kind     string
		Counts   inspect.Counts
		Messages int64
	}
	if err := json.Unmarshal([]byte(lines[0]), &finding); err != nil || finding.Kind != "finding" || finding.File != queue || finding.Offset != 140 || *finding.QueueOffset != 7 {
		t.Errorf("%+v, %v", finding, err)
	}
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &summary); err != nil || summary.Kind != "summary" || summary.Counts.Derived != 1 || summary.Messages != 781 {
		t.Errorf("%+v, %v", summary, err)
	}

	got = printed(t, "verify", dir, "--rebuild")
	if got.code != exitOK || !strings.Contains(got.out, "no faults") || !strings.Contains(got.err, "moved consumequeue/S_Normal/1 to "+filepath.Join(dir, "aside-")) {
		t.Errorf("rebuild: exit %d, %s%s", got.code, got.err, got.out)
	}
	if got = printed(t, "verify", dir); got.code != exitOK {
		t.Errorf("afterwards: exit %d, %s%s", got.code, got.err, got.out)
	}
}

func TestVerifyErrors(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{t.TempDir()}, exitFailed, "is not a store"},
		{[]string{filepath.Join(t.TempDir(), "nothing")}, exitFailed, "no such file"},
		{[]string{t.TempDir(), "--set", "nonsense=1"}, exitUsage, "unknown key nonsense"},
		{[]string{t.TempDir(), "--set", "messageDelayLevel=1x"}, exitFailed, "messageDelayLevel"},
		{nil, exitUsage, "missing directory"},
	} {
		got := printed(t, append([]string{"verify"}, row.args...)...)
		if got.code != row.code || !strings.Contains(got.err, row.says) {
			t.Errorf("%v: exit %d, %s; want %d and %q", row.args, got.code, got.err, row.code, row.says)
		}
	}
}
