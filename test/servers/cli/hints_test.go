// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestMistakenShortFlagsWarn(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "quiet", "-q", "2")
	for line, want := range map[string]string{
		"topic create four -p 4":                 "--queues NUMBER",
		"topic create six -p 6 -q 2":             "",
		"topic create long --perm 6":             "",
		"produce quiet -q a":                     "",
		"produce quiet 7 -q":                     "",
		"produce -q quiet 7":                     "",
		"produce quiet -q -- 8":                  "",
		"produce quiet --quiet 8":                "",
		"produce quiet -q 12:30":                 "",
		"produce quiet --tag -q 8":               "",
		"produce quiet --queue 0 -q 8":           "",
		"produce quiet --key-separator : -q k:1": "",
	} {
		got := run(t, c, "", strings.Fields(line)...)
		if got.code != exitOK || !strings.Contains(got.err, want) || (want == "" && got.err != "") {
			t.Errorf("%s: %+v, want %q", line, got, want)
		}
	}
	for _, line := range []string{"produce orders -q 1 hi", "produce orders -q broker-a:1"} {
		if got := run(t, c, "", strings.Fields(line)...); got.code != exitUsage || !strings.Contains(got.err, "--queue NUMBER") {
			t.Errorf("%s: %+v, want a refusal", line, got)
		}
	}
	must(t, c, "", "produce", "orders", "-q", "--", "2")
	if sent := bodies(t, c, "orders"); !slices.Equal(sent, []string{"2"}) {
		t.Errorf("a refused command has sent messages: %q", sent)
	}
}
