// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func TestSearchOfTieredHistory(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	args := []string{"--auth", "--console=false", "--data", data, "--set", "tieredStoreURL=file://" + t.TempDir()}
	const settings = "mappedFileSizeCommitLog=65536 fileReservedBytes=200000 cleanResourceInterval=100 " +
		"deleteCommitLogFilesInterval=0 tieredUploadDelay=1000"
	for setting := range strings.FieldsSeq(settings) {
		args = append(args, "--set", setting)
	}
	g := startGuarded(t, args...)
	g.do("topic create --queues 1 -a tiered.local.time=0 archive")
	g.do("produce archive needle")
	firstFile := filepath.Join(data, "store", "commitlog", strings.Repeat("0", 20))
	if _, err := os.Stat(firstFile); err != nil {
		t.Fatal(err)
	}
	g.do("produce archive --count 80 " + strings.Repeat("x", 4000))
	testrun.Eventually(t, "the first message is only in the tier", func() bool {
		_, err := os.Stat(firstFile)
		return os.IsNotExist(err)
	})
	g.expect(g.admin, "message search archive --body needle --from 1h", true, "Found 1 among 81 messages")
}

func TestRemovalsNameTieredHistoryFirst(t *testing.T) {
	t.Parallel()
	const warning = "topic archive has tiered history"
	g := startGuarded(t, "--auth", "--console=false", "--data", t.TempDir(), "--set", "tieredStoreURL=file://"+t.TempDir(), "--set", "brokerName=broker-a")
	g.do("topic create --queues 3 -a tiered.local.time=0 archive empty")
	g.do("topic create --queues 3 plain")
	g.do("produce archive --queue broker-a:1 old")
	g.do("produce plain --queue broker-a:1 old")
	g.expect(g.admin, "topic shrink archive --queues 1", false, warning)
	for command, want := range map[string]int{
		"topic shrink archive --queues 1 --force --dry-run": 1,
		"topic shrink archive --queues 2 --dry-run":         0,
		"topic shrink plain --queues 1 --dry-run":           0,
		"topic update archive --queues 1 --force --dry-run": 1,
		"broker drain broker-a --settle 0s":                 1,
	} {
		if out := g.do(command); strings.Count(out, "tiered history") != want || strings.Count(out, warning) != want {
			t.Errorf("%s: %s", command, out)
		}
	}
}
