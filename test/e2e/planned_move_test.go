// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestElectionRefusesAReplicaWithoutTheTieredMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, setup{groups: 1, set: tieredSettings("file://" + t.TempDir())})
		c.startAll()
		master := c.master()
		other := c.servers[(slices.Index(c.servers, master)+1)%3]
		other.args = append(other.args, "--set", "tieredStoreURL=file://"+t.TempDir())
		other.restart()
		master = c.master()
		c.admin("topic create orders -q 1 -a tiered.local.time=0")
		master.awaitOutput(true, "", "produce", "orders", "order")

		state, _ := c.state(master)
		elect := []string{"cluster", "elect", brokerName, "--yes", "--id"}
		for _, r := range state.InSync {
			if r.BrokerAddr == other.broker {
				elect = append(elect, fmt.Sprint(r.BrokerID))
			}
		}
		master.awaitOutput(false, "cannot take over", append(elect, "--dry-run")...) // from the first upload on
		master.awaitOutput(false, "cannot take over", elect...)
		if now := c.master(); now != master {
			t.Errorf("%s has become the master", now.broker)
		}
	})
}

func TestRebalanceKeepsTheQueuesOfACompactedTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newPlacedCluster(t, 3, "--replicas", "1")
		c.startAll()
		c.settled(3, 1)
		c.mustRun("topic", "create", "prices", "-a", "cleanup.policy=COMPACTION")
		c.mustRun("topic", "create", "orders")
		c.grow(1)
		c.mustRun("cluster", "rebalance")
		groups := c.settled(4, 1).Groups
		for topic, want := range map[string]int{"prices": 3, "orders": 4} {
			out, got := c.mustRun("topic", "describe", topic), 0
			for _, g := range groups {
				if strings.Contains(out, g.Name) {
					got++
				}
			}
			if got != want {
				t.Errorf("topic %s is on %d groups, want %d:\n%s", topic, got, want, out)
			}
		}
	})
}
