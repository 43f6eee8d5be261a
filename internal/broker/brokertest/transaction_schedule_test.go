// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokertest

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestTransactionIsCheckedWhenDue(t *testing.T) {
	t.Parallel()
	for situation, c := range map[string]struct {
		properties  string
		joins, want time.Duration
	}{
		"no immunity":    {"", 0, 6 * time.Second},
		"short immunity": {"CHECK_IMMUNITY_TIME_IN_SECONDS=1", 0, 6 * time.Second},
		"long immunity":  {"CHECK_IMMUNITY_TIME_IN_SECONDS=40", 0, 40 * time.Second},
		"late producer":  {"", 35 * time.Second, 35 * time.Second},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			r := start(t, func(c *broker.Config) { c.Transactions.CheckMax = 2 })
			topic, group := r.topic(), name("P")
			r.sendHalf(topic, group, "x", c.properties)
			sent := time.Now()
			wantChecks := func(after time.Duration, want int32) {
				t.Helper()
				time.Sleep(time.Until(sent.Add(after)))
				if got := r.transactionsOf(topic); len(got) != 1 || got[0].Checks != want {
					t.Fatalf("after %s: %+v, want %d checks", after, got, want)
				}
			}
			wantChecks(c.joins, 0)
			r.producer("p", group)
			if c.joins == 0 {
				wantChecks(c.want-100*time.Millisecond, 0)
			}
			wantChecks(c.want+1100*time.Millisecond, 1)
			wantChecks(c.want+29*time.Second, 1)
			wantChecks(c.want+33*time.Second, 2)
			wantChecks(c.want+59*time.Second, 2) // The producer has a whole interval to answer the last check.
			time.Sleep(35 * time.Second)
			if got := r.transactionsOf(topic); len(got) != 0 {
				t.Errorf("not given up: %+v", got)
			}
		})
	}
}
