// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestRefusedReplayPrintsTheResetThatGoesBackFarEnough(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := single(t)
		s.run("topic create orders -q 2")
		s.fill("orders", 2, 0, 4)
		first := s.reader("data.lake", "orders")
		time.Sleep(2 * time.Minute)
		s.fill("orders", 2, 4, 6)
		time.Sleep(time.Minute)
		resetFor := func(from, reason string) string {
			t.Helper()
			refusal, code := s.try("", "group", "replay", "data.lake", "--from", from)
			if code == 0 || !strings.Contains(refusal, reason) {
				t.Errorf("from %s: exit code %d: %s", from, code, refusal)
			}
			reset := regexp.MustCompile(`offset reset .* @\d+`).FindString(refusal)
			return strings.ReplaceAll(reset, `"`, "") // A shell would remove the quotes around the group's name.
		}
		// A fetch names no group, so the brokers do not know what the group has read before its first commit.
		if reset := resetFor("1h", "like Kafka's clients"); reset != "" {
			t.Errorf("for a time before the first commit, the refusal has %q", reset)
		}
		if resetFor("90s", "like Kafka's clients") == "" {
			t.Fatal("the refusal for a running group has no reset")
		}
		first.Close()
		s.run(resetFor("90s", "no member is connected"))
		second := s.reader("data.lake", "orders")
		time.Sleep(30 * time.Second)
		if got := strings.Join(valuesRead(second), " "); got != "4 5" {
			t.Errorf("after the reset, the group reads %q", got)
		}
	})
}
