// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli

import (
	"strings"
	"testing"
)

func TestRemovalsNameTieredHistoryFirst(t *testing.T) {
	t.Parallel()
	const warning = "topic archive has tiered history"
	g := startGuarded(t, "--auth", "--console=false", "--data", t.TempDir(), "--set", "tieredStoreURL=file://"+t.TempDir(), "--set", "brokerName=broker-a")
	g.do("topic create --queues 3 -a tiered.local.time=0 archive empty")
	g.do("topic create --queues 3 plain")
	g.do("produce archive --queue broker-a:1 old")
	g.do("produce plain --queue broker-a:1 old")
	for command, want := range map[string]int{
		"topic shrink archive --queues 1 --dry-run":         1,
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
