// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
)

// extraFileBytes is the size of the ConsumeQueueExt files in the tests: seven entries.
const extraFileBytes = 7*23 + 5

// writeExtended writes a store whose units have entries in consumequeue_ext, with three filter bits each.
func writeExtended(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	cfg := testConfig(dir)
	cfg.Ext = store.ExtConfig{Enable: true, FileBytes: extraFileBytes}
	cfg.Flush = store.AsyncFlush // Close syncs the files.
	s, err := store.Open(t.Context(), cfg, store.Deps{Logger: quiet, DelayOf: levelDelay,
		Topics:     store.TopicFuncs{Batch: func(topic string) (batch, ok bool) { return topic == "Batches", true }},
		FilterBits: func(dst []byte, _ string, p []byte) []byte { return append(dst, byte(len(p)), 2, 3) },
	})
	if err != nil {
		t.Fatal(err)
	}
	fill(t, s, 0, 120)
	closeStore(t, s)
	writeConfig(t, dir, "topics.json", `{"dataVersion":{"counter":1},"topicConfigTable":{"Batches":{"attributes":{"queue.type":"BatchCQ"}},"Orders":{"topicName":"Orders"},"Logs":{},"SCHEDULE_TOPIC_XXXX":{}}}`)
	return dir
}

func TestVerifyExt(t *testing.T) {
	t.Parallel()
	dir := writeExtended(t)
	r := verifyDir(t, dir)
	wantRight(t, r)
	if r.Queued != records || r.Extended != records-30 || len(r.NotChecked) > 0 { // batch queues have none
		t.Errorf("%s", jsonOf(t, r))
	}
}

// What a Java broker left with light queues and ext is right throughout, and is built again as it was but for the bits,
// which nothing but its table of filters tells.
func TestVerifyJavaExt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := unpack("../../store/testdata/extras/store.tar.gz", dir); err != nil {
		t.Fatal(err)
	}
	o := options(t, dir)
	o.DelayOf = func(level int) time.Duration {
		return map[int]time.Duration{1: time.Second, 2: 5 * time.Second, 18: 2 * time.Hour}[level]
	}
	r, err := Verify(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	wantRight(t, r)
	if r.Messages != 412 || r.Queued != 614 || r.Units != 614 || r.Extended != 412 || !r.ByJava {
		t.Errorf("%s", jsonOf(t, r))
	}
	want := queueBytes(t, dir)
	u := filepath.Join(dir, "consumequeue", "FT", "0", "00000000000000000000")
	overwrite(t, u, 40, make([]byte, 20))
	overwrite(t, filepath.Join(dir, "consumequeue", "%LMQ%a", "0", "00000000000000000000"), 40, make([]byte, 20))
	cfg := store.DefaultConfig()
	res, err := Rebuild(t.Context(), o, RebuildOptions{Config: cfg, Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	if res.Before.Counts.Derived != 2 {
		t.Errorf("%s", jsonOf(t, res.Before.Findings))
	}
	wantRight(t, res.After)
	if res.After.Extended != 412 {
		t.Errorf("%s", jsonOf(t, res.After))
	}
	for file, b := range queueBytes(t, dir) {
		if strings.Contains(file, "%LMQ%") && !bytes.Equal(b, want[file]) {
			t.Errorf("%s differs", file)
		}
	}
}
