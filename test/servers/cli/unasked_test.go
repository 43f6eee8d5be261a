// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestLossWithoutATerminalNeedsYes(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for _, line := range []string{
		"topic create orders read later -q 1", "group create billing audit retired", "produce orders a b", "produce read a",
		"produce later a --delay 1h", "offset reset billing orders --to beginning", "offset skip audit orders --yes",
		"offset skip retired read --yes",
	} {
		must(t, c, "", strings.Fields(line)...)
	}
	for line, reason := range map[string]string{
		"topic delete orders":                            "group billing loses 2 unread messages",
		"topic delete later":                             "timed messages that will never be delivered: 1",
		"group delete billing":                           "group billing loses 2 unread messages of topic orders",
		"offset skip billing orders":                     "group billing skips 2 unread messages",
		"offset skip billing orders --queue 0 --count 1": "group billing skips 1 unread message",
		"offset reset billing orders --to latest":        "group billing skips 2 unread messages",
		"offset clone audit billing":                     "group billing skips 2 unread messages",
		"offset delete billing orders":                   "group billing loses 2 unread messages",
		"timer cancel --topic later":                     "Cancel 1 message?",
		"transaction rollback " + pendingTransactions(t, c, "shop", "orders", 1)[0]: "Roll back 1 transaction?",
	} {
		got := run(t, c, "y\n", strings.Fields(line)...) // The input of a script may be meant for another command.
		if got.code != exitFailed || !strings.Contains(got.err, reason) || !strings.Contains(got.err, "with --yes") {
			t.Errorf("%s: %+v, want a refusal because %s", line, got, reason)
		}
	}
	if out := must(t, c, "", "group", "delete", "billing", "--dry-run"); !strings.Contains(out, "loses 2 unread messages") {
		t.Errorf("after the refusals: %s", out)
	}
	for _, line := range []string{ // These lose nothing, or never ask.
		"offset reset audit orders --to beginning", "group delete audit --keep-offsets", "topic delete read", "group delete retired",
		"mqadmin deleteSubGroup -c DefaultCluster -g billing -r true", "mqadmin deleteTopic -c DefaultCluster -t later",
	} {
		if got := run(t, c, "", strings.Fields(line)...); got.code != exitOK {
			t.Errorf("%s: %+v", line, got)
		}
	}
}
