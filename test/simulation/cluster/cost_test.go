// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// cost is what all servers together need for an operation, in bytes.
type cost struct{ written, sent, allocated int64 }

// TestCostOfDefinitions creates and deletes topics and groups on three servers that have few and many of them. With -v, it prints the costs.
func TestCostOfDefinitions(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	layout, few := "one-group", 100
	if testrun.Long() {
		layout, few = "three-groups", 1000
	}
	var costs []map[string]cost
	for _, count := range []int{few, 10 * few} {
		p, err := newPlan(1, []string{layout}, nil, true)
		if err != nil {
			t.Fatal(err)
		}
		p.features = []*feature{{name: "cost", start: func(w *world, _ *rand.Rand) {
			w.defineMany(count)
			costs = append(costs, w.costOfDefinitions())
			w.cancel()
			runtime.Goexit()
		}, configure: func(_ *server, c *node.Config) {
			c.Env.Disk = statefile.WithSmallBytes(c.Env.Disk, 4<<10) // or the few would be written whole, which would hide a growth
		}}}
		if !t.Run(fmt.Sprint(count), p.simulate) {
			return
		}
	}
	for name, small := range costs[0] {
		if large := costs[1][name]; large.written > 2*small.written || large.sent > 2*small.sent || large.allocated > 2*small.allocated {
			t.Errorf("%s: %+v, and at ten times the size %+v", name, small, large)
		}
	}
}

// defineMany creates a number of topics, and as many groups.
func (w *world) defineMany(count int) {
	w.sleep(10 * time.Second) // A new cluster first spreads its masters, which would interrupt the work for the new topics.
	masters, err := w.admin().Masters(w.ctx, everywhere)
	w.must(err)
	var old clusteradmin.Defined
	for _, b := range masters {
		old.Brokers = append(old.Brokers, b.Name)
	}
	var all protocol.Definitions
	for i := range count {
		name := fmt.Sprint("existing-", i)
		all.Topics = append(all.Topics, protocol.TopicDefinition{Config: protocol.NewTopicConfig(name), Brokers: old.Brokers})
		all.Groups = append(all.Groups, protocol.GroupDefinition{Config: protocol.NewSubscriptionGroupConfig(name), Brokers: old.Brokers})
	}
	w.must(clusteradmin.ApplyDefinitions(w.ctx, w.admin(), everywhere, &old, &all, false))
	// Each master asks the others who reads a new topic, which takes 20 s for 10,000. Then the files are written.
	w.sleep(32 * time.Second)
}

// costOfDefinitions returns the average cost of each operation, with the second that follows it.
func (w *world) costOfDefinitions() map[string]cost {
	var written atomic.Int64
	for _, s := range w.servers() {
		s.Disk.Trace(func(op faultfs.Op) {
			if op.Kind == faultfs.OpWrite {
				written.Add(op.N)
			}
		})
	}
	costs, a := map[string]cost{}, w.admin()
	measure := func(what string, operation func(name string) error) {
		const times = 5
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		written.Store(0)
		w.network.SentBytes.Store(0)
		for i := range times {
			w.must(operation(fmt.Sprint(strings.Fields(what)[1], i)))
			w.sleep(time.Second)
		}
		runtime.ReadMemStats(&after)
		costs[what] = cost{written.Load() / times, w.network.SentBytes.Load() / times, int64(after.TotalAlloc-before.TotalAlloc) / times}
		w.t.Logf("%s: %+v", what, costs[what])
	}
	for range 2 { // the deletion of a group saves all tables: the first writes their snapshots, and the second raises the data format
		w.must(errOf(groupadmin.CreateGroup(w.ctx, a, everywhere, protocol.NewSubscriptionGroupConfig("first"))))
		w.must(errOf(groupadmin.DeleteGroup(w.ctx, a, everywhere, "first", true)))
		w.sleep(6 * time.Second)
	}
	measure("create topic", func(name string) error {
		return errOf(topicadmin.CreateTopic(w.ctx, a, everywhere, protocol.NewTopicConfig(name)))
	})
	measure("delete topic", func(name string) error { return errOf(topicadmin.DeleteTopic(w.ctx, a, everywhere, name)) })
	measure("create group", func(name string) error {
		return errOf(groupadmin.CreateGroup(w.ctx, a, everywhere, protocol.NewSubscriptionGroupConfig(name)))
	})
	measure("delete group", func(name string) error { return errOf(groupadmin.DeleteGroup(w.ctx, a, everywhere, name, true)) })
	return costs
}
