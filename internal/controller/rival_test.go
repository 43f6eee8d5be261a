// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// Two servers were recovered, and another server has joined each of them.
func TestGrownRecoveryDoesNotStartBesideAnother(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newClient(t)
		old := startCluster(t, 3)
		waitPeers(t, c, old)
		for _, s := range old {
			s.stop()
		}
		recoverAndGrow := func(s *server) []*server {
			if _, err := controller.Recover(vfs.OS, s.dir, nobodyRuns); err != nil {
				t.Fatal(err)
			}
			servers := []*server{
				startServer(t, s.dir, testport.ListenAt(t, s.addr), nil),
				startServer(t, t.TempDir(), testport.Listen(t), []string{s.addr}),
			}
			waitPeers(t, c, servers)
			return servers
		}
		first := recoverAndGrow(old[0])
		for _, s := range first {
			s.stop()
		}
		second := recoverAndGrow(old[1])
		for _, s := range first {
			refusedToRun(t, s, "was used twice", "--join "+second[0].addr)
		}
		waitPeers(t, c, second)
	})
}
