// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

// A follower has to copy the whole log of its master, but its old log fills the disk.
func TestFullFollowerRemovesItsOldLog(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	disk := faultfs.NewDisk()
	disk.FailWrites(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpRemove && strings.Contains(op.Path, "commitlog") {
			full.Store(false)
		}
		if op.Kind == faultfs.OpWrite && strings.Contains(op.Path, "replica.json") && full.Load() {
			return syscall.ENOSPC
		}
		return nil
	})
	g := startReplicas(t, 1)
	master := g.replicas[0]
	g.accepts(master, "a")
	follower := startReplica(t, g.testController, testConfig(t), func(d *Deps) { d.FS = disk })
	master.until("the follower is in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.has(follower, "a")
	full.Store(true)
	old := follower.server.Broker()
	_ = old.role.Probe().Membership().Replace(true)
	follower.until("the broker is open again", func() bool { return follower.server.Broker() != old })
	g.accepts(master, "b")
	g.has(follower, "a", "b")
}
