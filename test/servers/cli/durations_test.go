// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestRetentionOfTopics(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	const describe = "topic describe orders"
	for _, s := range []invocation{
		{"create", "topic create orders -q 1 --retention 2d", exitOK, `.*, retention 2d\n`, ""},
		{"stored in hours", describe, exitOK, `.*\nRetention: 2d, from the topic's reserve.time\n.*reserve.time=48\n.*`, ""},
		{"as JSON", describe + " -o json", exitOK, `.*"retention":{"source":"topic","hours":48}.*`, ""},
		{"shorter", "topic update orders -a reserve.time=1d", exitOK, `.*, retention 1d\n`, "older than 24 hours"},
		{"no unit", "topic update orders --retention 7", exitUsage, "", "7h for hours, or 7d for days"},
		{"no unit for a new topic", "topic create other --retention 7", exitUsage, "", "the unit is missing"},
		{"a bare number", "topic update orders -a reserve.time=36", exitOK, `.*, retention 36h\n`, ""},
		{"no rounding", "topic update orders --retention 90m", exitUsage, "", "whole number of hours"},
		{"zero", "topic update orders --retention 0", exitUsage, "", "from 1h"},
		{"twice", "topic update orders --retention 2d -a reserve.time=1", exitUsage, "", "only one of the two"},
		{"remove", "topic update orders --retention default", exitOK, `.*, default retention\n`, ""},
		{"remove again", "topic update orders --retention default", exitOK, `.*`, ""},
		{"a setting", "config set fileReservedTime=1w -b broker-b", exitOK, `.*fileReservedTime=168, was 72\n`, "older than 7d"},
		{"no rounding of a setting", "config set fileReservedTime=90m", exitUsage, "", "whole number of hours"},
		{"brokers differ", describe, exitOK, `.*at broker-a: 3d, from the broker's .*at broker-b: 7d, from .*`, ""},
		{"tiered", "topic update orders -a tiered.local.time=1d", exitOK, `.*`, "tieredStoreURL"},
		{"no limit", describe, exitOK, `.*Retention: for ever.*tiered.local.time=24\n.*`, ""},
	} {
		s.run(t, c, "")
	}
}

func TestDefinitionsWithUnits(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, unguarded())
	const file = `
topics: [{name: orders, queues: 1, attributes: {reserve.time: 7d}}]
groups: [{name: billing, timeoutMinutes: 2h}]
settings: {fileReservedTime: 4d}
`
	const apply = "cluster apply -"
	invocation{"new", apply, exitOK, `.*72 -> 96\n.*reserve.time 168\n.*timeoutMinutes 120\n.*`, ""}.run(t, c, file)
	// The test broker does not save changed settings, so the setting is applied again.
	invocation{"again", apply, exitOK, `.*: stays 96, .*, 2 unchanged\n`, ""}.run(t, c, file)
	for _, row := range []struct{ from, to, want string }{
		{"7d", "1d", "needs --force"},
		{"4d", "1d", "needs --force"},
		{"7d", "90m", "whole number of hours"},
		{"4d", "90m", "whole number of hours"},
		{"2h", "90s", "whole number of minutes"},
	} {
		got := run(t, c, strings.Replace(file, row.from, row.to, 1), strings.Fields(apply)...)
		if got.code == exitOK || !strings.Contains(got.err, row.want) {
			t.Errorf("%s instead of %s: %+v", row.to, row.from, got)
		}
	}
}
