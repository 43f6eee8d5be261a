// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"maps"
	"runtime"
	"slices"
	"testing"
)

// fixedRuns are combinations of features that have lost data, or are likely to.
var fixedRuns = []struct {
	seed     uint64
	features string
}{
	{1, "single,normal,pop,ordered,timed,transactions,dedup,dead-letters,grpc,lite,kill,power-loss"},
	{1, "one-group,idle,expiry,lost-disk"},
	{152498980, "single,colliding-names"},
	{5, "single,recreate-lite,crash-point"},
	{1, "single,restore,tiered,failing-archive"},
	{1, "single,shared-topic,created-by-use,async-flush,mixed-settings,trace,timed,recreate,resize,reset,power-loss"},
	{772394004, "single,small-disk"},
	{130, "single,timed,failing-reads,mixed-settings,kill,restart"},
	{152, "single,timed,failing-reads,mixed-settings,kill,restart"},
	{8902008, "three-replicas,broadcast,cut,small-disk"},
	{1, "one-replica,recreate,cut"},
	{1, "one-group,recover,normal"},
	{1, "one-group,compacted,lost-disk,power-loss,restore"},
	{3, "three-groups,restore,timed,pop"},
	{1, "one-group,timed,transactions,ordered,dedup,kill,restart,power-loss,elect"},
	{1, "one-group,pop,timed,transactions,tiered,compressed,lost-file,stale-file"},
	{1, "two-replicas,rebalance,idle,compacted,expiry,full-disk"},
	{1, "three-groups,resize,reset,drain,dead-letters,one-way-cut"},
	{1, "three-groups,grpc,lite,inherited-settings,cut,kill"},
	{1, "one-group,journals,pop,tiered,definitions,power-loss,lost-file,stale-file"},
	{1, "one-group,mirror,pop,timed,transactions,dedup,users,kill"},
	{1, "single,lost-site,normal,pop,timed,settings,grpc"},
	{2, "single,late-mirror,tiered,compacted,idle"},
	{1, "single,overtaken-mirror"},
	{1, "single,cutover,pop,timed,grpc"},
	{1, "one-group,disturbed-cutover,normal"},
	{1, "one-group,normal,pop,timed,latency,http,distant-link,nearly-full-disk,slow-disk,hung-disk,failing-reads,no-descriptors"},
	{1, "three-groups,http-consumers,recreate,kill,cut"},
	{1, "one-group,cluster-key,normal,pop,kill,cut"},
	{1, "three-replicas,short-replica,elect,rebalance"},
	{1, "one-group,lanes,kill,cut,elect"},
	{1, "three-groups,pause,kill,cut,elect"},
	{1, "three-groups,broadcast,kill,cut,elect"},
	{1, "two-replicas,broadcast,rebalance,resize,reset,drain,restore"},
	{1, "single,backlogs,crash-point,power-loss"},
	{1, "one-group,backlogs,compressed,kill,cut,elect,lost-disk,lost-file"},
	{1, "one-group,backlogs,mirror,kill"},
	{1, "three-groups,backlogs-small-disk,kill,crash-point"},
	{1, "one-group,kafka,kill,cut,elect"},
	{1, "three-groups,kafka,resize,drain,lag,restart,power-loss"},
	{1, "single,kafka,crash-point,power-loss,expiry"},
	{1, "single,kafka-steady,kill,restart"},
	{1, "three-groups,kafka-steady,kill,restart,elect"},
	{1, "one-replica,kafka-steady,restart"},
	{1, "single,drill,normal,transactions,http-consumers"},
	{1, "three-racks,normal,listener,partial-partition,flapping-link,packet-loss,lost-rack,bad-link"},
	{1046, "three-groups,definitions,ordered,pop,restart,settings,timed,users"},                                    // a new master restarts at once
	{2054, "one-group,by-key,dedup,definitions,full-disk,kill,normal,pop,scheduled-backup,stale-file,timed,users"}, // a deletion meets a full disk
}

// TestFixedRuns runs the fixed runs, and one for each feature that they lack. With -short, it runs only the first ones.
func TestFixedRuns(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // more threads mostly spin
	untried := maps.Clone(features)
	run := func(seed uint64, list string) {
		p, err := newPlan(seed, split(list), nil, true)
		if err != nil {
			t.Fatal(err)
		}
		maps.DeleteFunc(untried, func(name string, _ *feature) bool { return p.has(name) })
		t.Run(list, p.simulate)
	}
	for i, r := range fixedRuns {
		if testing.Short() && i == 2 {
			return
		}
		run(r.seed, r.features)
	}
	for _, name := range slices.Sorted(maps.Keys(untried)) {
		run(1, name+",normal,kill")
	}
}
