// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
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
	follower := startReplica(t, g.testController, testConfig(t), func(d *broker.Deps) { d.FS = disk })
	master.until("the follower is in the in-sync set", func() bool { return len(g.members()) == 2 })
	g.has(follower, "a")
	full.Store(true)
	old := follower.server.Broker()
	_ = old.Probe().Role.Probe().Membership().Replace(true)
	follower.until("the broker is open again", func() bool { return follower.server.Broker() != old })
	g.accepts(master, "b")
	g.has(follower, "a", "b")
}

// The first pop after a reset ends that reset. The follower must learn this although the master cannot write its offset
// file. Otherwise the follower, as the next master, would deliver the acknowledged messages again.
func TestResetIsNotRepeatedAfterTheMasterHadAFullDisk(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var full, logFull atomic.Bool // the log lasts longer, because it has reserved some space
		g := startWithDisk(t, 0, func(op faultfs.Op) error {
			noSpace := full.Load()
			if strings.Contains(op.Path, "commitlog") {
				noSpace = logFull.Load()
			}
			if op.Kind == faultfs.OpWrite && noSpace {
				return syscall.ENOSPC
			}
			return nil
		})
		master, follower := g.replicas[0], g.replicas[1]
		if err := master.server.Broker().Probe().Format.Raise(dataformat.Reversible); err != nil {
			t.Fatal(err)
		}
		p := &popper{running: &master.running, topicName: g.topic, groupName: "G"}
		p.gets("") // creates the group
		p.sends("acknowledged")
		if a := p.reset(p.topicName, p.groupName, ext{"timestamp": 0}); a.Code != 0 {
			t.Fatal(a.Remark)
		}
		full.Store(true)
		p.ack(p.gets("acknowledged")...)
		logFull.Store(true)

		g.elect(2, 2)
		follower.until("the follower is master", func() bool {
			return follower.server.Broker().Probe().State.Leads() && g.create(follower)
		})
		full.Store(false)
		logFull.Store(false)
		p = p.at(&follower.running)
		p.sends("new")
		p.gets("new")
	})
}
