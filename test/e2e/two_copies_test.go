// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Five servers keep the controllers' majority while two replicas of the group are stopped.
func TestDefaultsNeedTwoCopies(t *testing.T) { virtual.Test(t, testDefaultsNeedTwoCopies) }

func testDefaultsNeedTwoCopies(t *testing.T) {
	c := newPlacedCluster(t, 5, "--replicas", "3", "--groups", "1")
	c.startAll()
	var master *server
	var followers []*server
	for _, r := range c.settled(1, 3).Groups[0].Replicas {
		if r.Master {
			master = c.serverAt(r.Server)
		} else {
			followers = append(followers, c.serverAt(r.Server))
		}
	}
	c.mustRun("topic", "create", "forced", "--queues", "1")
	time.Sleep(10 * time.Second) // All five controllers get a vote.
	accepts := func() { master.awaitOutput(true, "", "produce", "forced", "m") }
	refuses := func() { master.awaitOutput(false, "a message needs 2 copies", "produce", "forced", "m") }

	followers[0].kill()
	accepts()
	followers[1].kill()
	refuses()
	master.awaitOutput(false, "Broker groups that accept no messages: 1 of 1", "cluster", "describe")
	if master.metric(`goddard_store_writable{cluster="DefaultCluster",node_id="broker-a",node_type="broker"}`) != 0 {
		t.Error("the metric says that the master accepts messages")
	}
	followers[1].startReady()
	accepts()
	followers[1].kill()
	refuses()

	// The remedy that the refusal names has to work without the other replicas, and has to outlast a restart.
	master.awaitOutput(true, "", "config", "set", "minInSyncReplicas=1")
	accepts()
	master.restart()
	accepts()
	master.awaitOutput(true, "", "config", "unset", "minInSyncReplicas")
	refuses()
	master.awaitOutput(true, "", "cluster", "remove", followers[0].nameServer)
	accepts()
}

// awaitTwoCopies waits until a controller has logged a decision about the first group.
func (c *cluster) awaitTwoCopies(decision string) {
	c.t.Helper()
	testrun.Eventually(c.t, "two_copies="+decision, func() bool {
		return slices.ContainsFunc(c.servers, func(s *server) bool {
			return strings.Contains(s.log.String(), "two_copies="+decision)
		})
	})
}

func TestTwoCopiesFollowGrowthAndRecovery(t *testing.T) {
	virtual.Test(t, testTwoCopiesFollowGrowthAndRecovery)
}

func testTwoCopiesFollowGrowthAndRecovery(t *testing.T) {
	first := start(t, setup{command: "server"})
	first.awaitOutput(true, "", "topic", "create", "forced", "--queues", "1")
	acceptedBy(t, first, "alone")
	c := &cluster{t: t, servers: []*server{first}}
	for range 2 {
		c.servers = append(c.servers, start(t, setup{command: "server", join: []string{first.nameServer}}))
		acceptedBy(t, first, "while it grows")
	}
	c.awaitFormed()
	c.awaitTwoCopies("true")

	for _, s := range c.servers {
		s.kill()
	}
	mustRun(t, "", "cluster", "recover", "--yes", "--data", first.data)
	first.startReady()
	acceptedBy(t, first, "after the recovery")
	time.Sleep(time.Minute)
	rawClient(t, first.broker)(protocol.Success, protocol.SendMessageV2, "a=shop b=forced c=TBW102 d=1 e=0 f=0 g=0 h=0")
}
