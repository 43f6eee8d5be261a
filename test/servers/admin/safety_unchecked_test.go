// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"context"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestFailedCheckRefusesAChange(t *testing.T) { virtual.Test(t, testFailedCheckRefusesAChange) }

func testFailedCheckRefusesAChange(t *testing.T) {
	c := start(t)
	shorter := topic(4, 4)
	shorter.Attributes = map[string]string{"reserve.time": "1"}
	check := func(ctx context.Context, fails bool) {
		if _, err := change.Make(ctx, c.conn, whole, &change.Purge{Topic: "T"}, change.Yes); (err != nil) != fails {
			t.Errorf("purge: %v, want a refusal: %t", err, fails)
		}
		for name, cfg := range map[string]*protocol.TopicConfig{"shorter retention": shorter, "more queues": topic(8, 8)} {
			before, changed := safety.Configs{"broker-a": topic(4, 4)}, safety.Configs{"broker-a": cfg}
			for _, warnings := range []safety.Warnings{
				safety.NewChecker(ctx, c.conn, whole).Topic(ctx, "T", before, changed),
				combined(safety.TopicUpdate(ctx, c.conn, whole, "T", changed)),
			} {
				if (warnings.Incomplete() != nil) != fails || (command.RefuseLoss(warnings) != nil) != fails {
					t.Errorf("%s: warnings %v, want a refusal: %t", name, warnings, fails)
				}
			}
		}
	}
	check(t.Context(), false)
	c.must(c.conn.Close()) // all further requests fail
	check(t.Context(), true)
}
