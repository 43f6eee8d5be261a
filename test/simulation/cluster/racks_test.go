// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// withRacks has the features that run on a shape with racks. Many others expect at most three servers, or a topic on
// every broker group.
var withRacks = []string{
	"normal", "pop", "ordered", "idle", "dedup", "merged", "timed", "transactions", "grpc", "http", "listener",
	"latency", "async-flush", "two-copies", "elect", "majority", "far-server",
	"kill", "restart", "power-loss", "crash-point", "lost-disk", "cut", "one-way-cut",
	"partial-partition", "flapping-link", "packet-loss", "lost-rack", "bad-link",
}

var _ = register(feature{name: "lost-rack", share: 0.5, fits: racked, fault: loseRack})

// loseRack kills the servers of one rack, or cuts them off from the other racks.
func loseRack(w *world, rng *rand.Rand) {
	victims := w.inRack(pick(rng, w.servers()).rack)
	if rng.IntN(2) == 0 {
		w.outage(rng, victims, (*server).kill)
		return
	}
	heal := w.isolate(victims...)
	w.sleep(upTo(rng, 3*faultTime))
	heal()
}

func (w *world) inRack(rack string) []*server {
	return slices.DeleteFunc(w.servers(), func(s *server) bool { return s.rack != rack })
}

// isolate drops all packets between some servers and the other servers. Clients still reach all of them.
func (w *world) isolate(victims ...*server) (heal func()) {
	isVictim := map[string]bool{} // It has the host of each server.
	for _, s := range w.servers() {
		isVictim[s.Host] = slices.Contains(victims, s)
	}
	w.logf("%s lose their links to the other servers", victims)
	undo := w.network.Cut(func(from, to string) bool {
		fromVictim, fromServer := isVictim[from]
		toVictim, toServer := isVictim[to]
		return fromServer && toServer && fromVictim != toVictim
	})
	return func() {
		undo()
		w.logf("the network is repaired")
	}
}

func TestOnlyRandomPlansChooseRacksByThemselves(t *testing.T) {
	t.Parallel()
	const seeds = 200
	count := func(list string, exact bool) (withRacks int) {
		for seed := range uint64(seeds) {
			p, err := newPlan(seed, split(list), nil, exact)
			if err != nil {
				t.Fatal(err)
			}
			if racked(p.shape) {
				withRacks++
			}
		}
		return withRacks
	}
	if got := count("normal,kill", true); got != 0 {
		t.Errorf("%d exact plans have racks, although they name none", got)
	}
	if got := count("lost-rack", true); got != seeds {
		t.Errorf("%d of %d plans that need racks have them", got, seeds)
	}
	if got := count("", false); got < seeds*racksShare/2 || got > seeds*racksShare*2 {
		t.Errorf("%d of %d random plans have racks", got, seeds)
	}
	for _, name := range withRacks {
		if features[name] == nil {
			t.Errorf("withRacks has the unknown feature %s", name)
		}
	}
}
