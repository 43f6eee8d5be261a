// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

// The disk of a controller is slow, and it always has something to store. It replaces a master that has failed all the same.
func TestControllerWithSlowDisk(t *testing.T) {
	t.Parallel()
	var slow atomic.Bool
	disk := faultfs.NewDisk()
	disk.FailWrites(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && slow.Load() {
			time.Sleep(2 * latePause)
		}
		return nil
	})
	c, err := New(Config{Dir: "/controller", Addr: "127.0.0.1:1", Cluster: "C", Group: "g", FS: disk, Key: keyWithoutNetwork(t)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	propose := func(e Event) (r Result) {
		applied := make(chan Result, 1)
		c.consensus.call(func() { c.proposer.propose(e, func(r Result) { applied <- r }) })
		return <-applied
	}
	register := func(instance, addr string) {
		t.Helper()
		e := Event{Register: &Register{Group: "g", Addr: addr, Instance: instance}}
		r := propose(e)
		for end := time.Now().Add(time.Minute); r.Err != nil; r = propose(e) { // until it is the leader
			if time.Now().After(end) {
				t.Fatal(r.Err)
			}
		}
	}
	group := func() (g Group) {
		c.view.mu.Lock()
		defer c.view.mu.Unlock()
		return *c.view.state.Group("g")
	}
	heartbeat := func(id int64, isMaster bool) {
		c.view.mu.Lock()
		defer c.view.mu.Unlock()
		c.view.live.Heard(time.Now(), "g", id, Heartbeat{Registration: 1, Epoch: 1, IsMaster: isMaster})
	}
	register("a", "127.0.0.1:1")
	register("b", "127.0.0.1:1")
	for group().Master == 0 {
		heartbeat(1, false)
		heartbeat(2, false)
		time.Sleep(tick)
	}
	g := group()
	heartbeat(g.Master, true)
	if r := propose(Event{Alter: &Alter{Group: "g", Master: g.Master, Epoch: g.Epoch, SetEpoch: g.SetEpoch, InSync: []int64{1, 2}, Registrations: map[int64]int64{1: 1, 2: 1}}}); r.Err != nil {
		t.Fatal(r.Err)
	}
	slow.Store(true)
	for end := time.Now().Add(time.Minute); group().Master == g.Master; {
		if time.Now().After(end) {
			t.Fatal("the failed master is not replaced")
		}
		heartbeat(3-g.Master, false)
		propose(Event{ApplyID: &ApplyID{Group: "other", ID: 1, CheckCode: "c"}})
	}
}
