// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/storecmd"
)

// Units are printed with their ConsumeQueueExt entry. If an entry is lost, the exit code is 1.
func TestDumpConsumeQueueExt(t *testing.T) {
	t.Parallel()
	dir := javaStore(t, "../extras")
	units, extended := 0, 0
	for _, line := range printedLines[storecmd.UnitLine](t, "dump", "consumequeue", dir) {
		if line.Kind != "unit" {
			continue
		}
		units++
		if line.Beside == nil {
			if !strings.HasPrefix(line.Topic, "%LMQ%") {
				t.Errorf("%+v", line)
			}
			continue
		}
		if extended++; line.StoredAt == "" || *line.TagsCode < -1<<31 {
			t.Errorf("%+v", line)
		}
	}
	if units != 614 || extended != 412 {
		t.Errorf("%d units, %d with something beside the queue", units, extended)
	}
	got := printed(t, "dump", "consumequeue", dir, "-t", "FT", "-q", "0", "--from", "21", "--to", "22")
	if got.code != exitOK || !strings.Contains(got.out, "filter bits ") || !strings.Contains(got.out, ", ext at ") {
		t.Errorf("%d %s%s", got.code, got.out, got.err)
	}
	if got = printed(t, "dump", "consumequeue", dir, "-t", "SCHEDULE_TOPIC_XXXX", "-q", "17"); !strings.Contains(got.out, "  stored ") {
		t.Errorf("a delayed message: %s", got.out)
	}
	if err := os.RemoveAll(filepath.Join(dir, "consumequeue_ext", "FT")); err != nil {
		t.Fatal(err)
	}
	got = printed(t, "dump", "consumequeue", dir, "-t", "FT", "-q", "0", "--max", "1")
	if got.code == exitOK || !strings.Contains(got.out, "DAMAGED: its entry in consumequeue_ext at 0 is lost: ") {
		t.Errorf("%d %s%s", got.code, got.out, got.err)
	}
}
