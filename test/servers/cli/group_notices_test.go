// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestReplayIsQuietAndDeletionWarns(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for _, words := range []string{
		"topic create orders -q 1",
		"produce orders a b c",
		"consume orders --group billing --max 3",
		"offset reset billing orders --to beginning --yes",
		"consume orders --group billing --max 1",
		"produce orders d",
	} {
		if got := run(t, c, "", strings.Fields(words)...); got.code != exitOK || strings.Contains(got.err, "WARN") {
			t.Fatalf("%s: %+v", words, got)
		}
	}
	if got := run(t, c, "", "group", "delete", "billing"); got.code != exitFailed || !strings.Contains(got.err, "unread message") {
		t.Errorf("deletion without a terminal: %+v", got)
	}
}
