// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirrorsite

import (
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestBestCopy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(own, other *finished)
		want   string
	}{
		"equal":                     {func(_, _ *finished) {}, "own"},
		"a longer log":              {func(_, other *finished) { other.LogEnd++ }, "other"},
		"old messages":              {func(own, _ *finished) { own.LogBegin, own.NeededFrom = 500, 500 }, "other"},
		"expired messages":          {func(own, other *finished) { own.LogBegin, own.NeededFrom, other.NeededFrom = 500, 500, 500 }, "own"},
		"old messages, just behind": {func(own, other *finished) { own.LogBegin, other.LogEnd, other.CompleteUntil = 500, 990, 99_500 }, "other"},
		"old messages, far behind":  {func(own, other *finished) { own.LogBegin, other.LogEnd, other.CompleteUntil = 500, 900, 40_000 }, "own"},
		"old messages, no tables":   {func(own, other *finished) { own.LogBegin, other.HasTables = 500, false }, "own"},
		"tables and a shorter log":  {func(own, other *finished) { own.HasTables, other.LogEnd, other.CompleteUntil = false, 10, 0 }, "other"},
	} {
		copied := protocol.MirrorGroup{HasTables: true, LogEnd: 1000, CompleteUntil: 100_000}
		own, other := finished{MirrorGroup: copied, Server: "own"}, finished{MirrorGroup: copied, Server: "other"}
		c.change(&own, &other)
		candidates := []finished{own, own, other}
		for range 2 {
			if got := bestCopy(candidates, "own").Server; got != c.want {
				t.Errorf("%s: %s is chosen", name, got)
			}
			slices.Reverse(candidates)
		}
	}
}
