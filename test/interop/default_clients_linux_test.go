// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// balanced is the address of a load balancer, which clients have as their only name server.
type balanced string

func (b balanced) NameServer() string { return string(b) }

// Java's clients keep their default intervals, and reach three servers through a load balancer. Each server is killed in
// turn, so each client loses its listener. The test reports the waits, and fails if a message is lost or out of order.
func TestDefaultClientsDuringKills(t *testing.T) {
	if os.Getenv(faultsVariable) == "" {
		t.Skip("this test takes long: make faults")
	}
	cluster, addr := rig.StartBehindBalancer(t, "--set", "mappedFileSizeCommitLog=16777216")
	awaitReplicas(t, cluster, nil)
	const topic = "Defaults"
	rig.Goddard(t, "topic", "create", topic, "-n", addr, "--broker", rig.Groups[0], "--queues", "4")
	groups := []struct {
		client, mode string
		*ledger
	}{
		{javaV4, "concurrent", newLedger()},
		{javaV4, "orderly", newLedger()},
		{javaV5, "concurrent", newLedger()},
		{javaV5, "orderly", newLedger()},
	}
	for n, g := range groups {
		name := fmt.Sprint("Group", n)
		startPeer(t, balanced(addr), g.ledger, g.client, "worker", topic, name, g.mode, "none", -1, "defaults").awaitReady()
	}
	sent := newLedger()
	startPeer(t, balanced(addr), sent, javaV4, "load", topic, "a", 8, 100).awaitReady()
	startPeer(t, balanced(addr), sent, javaV5, "load", topic, "b", 8, 100).awaitReady()
	// allReceive waits until all groups have all messages so far, and some new ones.
	allReceive := func() {
		t.Helper()
		wanted := sent.ackedCount() + 32
		eventually(t, 2*time.Minute, func() string { return "messages are sent" }, func() bool {
			return sent.ackedCount() > wanted
		})
		now := time.Now()
		for _, g := range groups {
			g.expect(sent)
			g.awaitAllExcept(t, 2*time.Minute, now.Before)
		}
	}
	allReceive()
	began := time.Now()
	for server := range 3 {
		cluster.Kill(server)
		allReceive()
		cluster.Start(t, server)
		awaitReplicas(t, cluster, nil)
	}
	for _, g := range groups {
		g.check(t)
		if g.mode == "orderly" {
			queue := func(d delivery) string { return fmt.Sprint("queue ", d.queue) }
			inOrder(t, g.all(), queue, func(d delivery) int64 { return d.offset })
		}
		t.Logf("%s, %s: messages waited up to %v", g.client, g.mode, g.longestWait(began, time.Now()))
	}
}
