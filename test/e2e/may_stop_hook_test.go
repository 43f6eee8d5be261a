// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// deleteAllPods stops the first of three servers, and treats the others as the kubelet treats deleted pods. The channel
// gets the error output of a hook after its server has stopped.
func deleteAllPods(t *testing.T, flags ...string) (*placedCluster, chan string) {
	c := newPlacedCluster(t, 3, "--replicas", "3")
	c.startAll()
	c.settled(3, 3)
	c.wantRefused("does not wait to stop", "cluster", "may-stop", c.servers[1].nameServer, "--release")
	c.servers[0].stop()
	stopped := make(chan string, 2)
	for _, s := range c.servers[1:] {
		hook := append([]string{"cluster", "may-stop", s.nameServer, "--wait", "--reserve", "--unless-all-stop"}, flags...)
		p := c.background(hook...)
		go func() {
			<-p.last().exited
			if t.Context().Err() == nil {
				s.stop()
			}
			stopped <- p.log.String()
		}()
	}
	return c, stopped
}

func wantStopped(t *testing.T, stopped chan string, after time.Duration, want int) {
	t.Helper()
	time.Sleep(after)
	if got := len(stopped); got != want {
		t.Fatalf("after another %s, %d servers have stopped, want %d", after, got, want)
	}
}

func TestHooksKeepTheQuorumForASlowPod(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c, stopped := deleteAllPods(t, "--all-stop-wait", "10m")
		wantStopped(t, stopped, 90*time.Second, 0)
		c.servers[0].startReady()
		wantStopped(t, stopped, 45*time.Second, 1)
	})
}

func TestHooksEndIfNoPodReturns(t *testing.T) {
	t.Parallel()
	// Six minutes are longer than the lifetime of an announcement.
	for wait, flags := range map[time.Duration][]string{30 * time.Second: nil, 6 * time.Minute: {"--all-stop-wait=6m"}} {
		virtual.Run(t, wait.String(), func(t *testing.T) {
			_, stopped := deleteAllPods(t, flags...)
			wantStopped(t, stopped, wait-time.Second, 0)
			wantStopped(t, stopped, 20*time.Second, 2)
		})
	}
}

func TestHookIsReleased(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c, stopped := deleteAllPods(t, "--all-stop-wait", "10m")
		server := c.servers[1].nameServer
		c.wantRefused("omit --wait", "cluster", "may-stop", server, "--release", "--wait")
		c.wantRefused("needs --unless-all-stop", "cluster", "may-stop", server, "--wait", "--all-stop-wait=1m")
		wantStopped(t, stopped, 10*time.Second, 0)
		c.mustRun("cluster", "may-stop", server, "--release")
		wantStopped(t, stopped, 10*time.Second, 1)
		if out := <-stopped; !strings.Contains(out, "an operator has ended the wait") {
			t.Errorf("the hook has printed %s", out)
		}
		wantStopped(t, stopped, 40*time.Second, 1) // The last server has no quorum to protect.
	})
}
