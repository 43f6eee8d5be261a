// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// Two of three servers are lost. The third one continues alone. Then the others return with their old data, although they were the
// majority: they must not run a second cluster. They join the first one, and replace the messages that it does not have.
func TestClusterRecover(t *testing.T) { virtual.Test(t, testClusterRecover) }

func testClusterRecover(t *testing.T) {
	c := startCluster(t, 3)
	c.master()
	first, others := c.servers[0], c.servers[1:]
	dial(t, c.master().broker).createTopic("forced", 1)
	acceptedBy(t, c.clients(), "all have it")
	first.kill()
	acceptedBy(t, c.clients(), "the others have it")
	cluster := func(args ...string) string {
		r := run(t, "", append([]string{"cluster"}, args...)...)
		return r.err + r.out
	}
	if out := cluster("recover", "--yes", "--data", first.data); !strings.Contains(out, "runs: if it is to continue") {
		t.Errorf("cluster recover while the others run: %s", out)
	}
	for _, s := range others {
		s.kill()
	}
	if out := cluster("recover", "--data", first.data); !strings.Contains(out, "with --yes") {
		t.Fatalf("cluster recover without a terminal: %s", out)
	}
	if out := cluster("recover", "--yes", "--data", first.data); !strings.Contains(out, "with --join "+first.nameServer) {
		t.Fatalf("cluster recover: %s", out)
	}
	first.startReady()
	acceptedBy(t, first, "after the recovery")

	for _, s := range others {
		if err := s.start(); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range others {
		_, exited := s.running()
		<-exited
		if !strings.Contains(s.log.String(), "the cluster has continued without this server") {
			t.Errorf("%s does not say why it does not run", s.nameServer)
		}
		if err := os.RemoveAll(filepath.Join(s.data, "controller")); err != nil {
			t.Fatal(err)
		}
		s.startReady()
	}
	c.master()
	for _, s := range c.servers {
		testrun.Eventually(t, "/readyz reports that the server is ready, although it has opened its store again", s.isReady)
	}
	var got inbox
	sdkConsumer(t, first, "readers", all("forced", got.handle))
	testrun.Eventually(t, "the messages of the first server are delivered", func() bool {
		counts := got.got()
		return counts["all have it"] > 0 && counts["after the recovery"] > 0
	})
	if got.got()["the others have it"] > 0 {
		t.Error("a message that was removed is delivered")
	}
}

// Sends wait for a majority, and only the server of a slave is left. The commands say what may be missing, how to go on
// with one copy, and how to return to a majority.
func TestRecoveryWithAMajority(t *testing.T) { virtual.Test(t, testRecoveryWithAMajority) }

func testRecoveryWithAMajority(t *testing.T) {
	c := startCluster(t, 3, "allAckInSyncStateSet=false")
	dial(t, c.master().broker).createTopic("forced", 1)
	acceptedBy(t, c.clients(), "all have it")
	time.Sleep(30 * time.Second) // All controllers learn the quorum.
	far := c.servers[(slices.Index(c.servers, c.master())+1)%len(c.servers)]
	status := func() string { return run(t, "", "status", "-n", far.nameServer).out }
	const remedy = "goddard config set inSyncReplicas=2"
	if out := status(); strings.Contains(out, remedy) {
		t.Errorf("the status of a majority: %s", out)
	}
	for _, s := range c.servers {
		s.kill()
	}

	const warning = "a replica may lack the newest acknowledged messages"
	plan := run(t, "", "cluster", "recover", "--data", far.data)
	if plan.code == 0 || !strings.Contains(plan.err, warning) || !strings.Contains(plan.err, "goddard message restore") {
		t.Errorf("cluster recover without a confirmation exits with %d: %s", plan.code, plan.err)
	}
	done := run(t, "", "cluster", "recover", "--yes", "--data", far.data)
	if done.code != 0 || !strings.Contains(done.err, warning) || !strings.Contains(done.out, "yes, but may lack messages") {
		t.Fatalf("cluster recover exits with %d: %s%s", done.code, done.err, done.out)
	}

	if err := far.start(); err != nil {
		t.Fatal(err)
	}
	far.awaitOutput(false, "only the master is in sync", "produce", "forced", "m")
	far.awaitOutput(false, "Set it back to 2 ", "produce", "forced", "m")
	far.awaitOutput(true, "", "config", "set", "inSyncReplicas=1")
	acceptedBy(t, far, "alone")
	testrun.Eventually(t, "status names the remedy", func() bool { return strings.Contains(status(), remedy) })
}

// isReady reports whether /readyz of the server returns 200.
func (s *server) isReady() bool {
	all := httpAddress.FindAllStringSubmatch(s.log.String(), -1)
	if all == nil {
		return false
	}
	resp, err := httpClient(s.t).Get("http://" + all[len(all)-1][1] + "/readyz")
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// The smaller of two recovered clusters stops, including the server that has joined it and has never restarted.
func TestSmallerRecoveryStops(t *testing.T) { virtual.Test(t, testSmallerRecoveryStops) }

func testSmallerRecoveryStops(t *testing.T) {
	old := startCluster(t, 3)
	dial(t, old.master().broker).createTopic("forced", 1)
	for _, s := range old.servers {
		s.kill()
	}
	recoverAndGrow := func(first *server, size int) *cluster {
		mustRun(t, "", "cluster", "recover", "--yes", "--data", first.data)
		first.startReady()
		c := &cluster{t: t, servers: []*server{first}}
		for len(c.servers) < size {
			c.servers = append(c.servers, start(t, setup{command: "server", join: []string{first.nameServer}}))
		}
		c.awaitFormed()
		return c
	}
	larger := recoverAndGrow(old.servers[0], 3)
	for _, s := range larger.servers {
		s.kill()
	}
	smaller := recoverAndGrow(old.servers[1], 2)
	larger.startAll()
	for _, s := range smaller.servers {
		testrun.Eventually(t, "the server stops", func() bool { return strings.Contains(s.log.String(), "there are two clusters") })
		_, exited := s.running()
		<-exited
	}
	acceptedBy(t, larger.clients(), "one cluster is left")
}
