// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// linkFault is a fault of the link between two servers, while all other links work.
type linkFault struct {
	name  string
	begin func(network *virtual.Site, from, to string) (repair func())
	// probedIn is the time in which the servers find the fault on a link that carries no replication. It is 0 if their
	// probes, of which there is one a second, can miss it.
	probedIn time.Duration
}

var (
	cutLink = linkFault{"is cut", func(network *virtual.Site, from, to string) func() {
		return network.Cut(virtual.Between(from, to))
	}, recoveryTime}
	oneWayLink = linkFault{"is cut in that direction", func(network *virtual.Site, from, to string) func() {
		return network.Cut(func(sender, receiver string) bool { return sender == from && receiver == to })
	}, recoveryTime}
	slowFlapping = flapping(2*time.Second, 3*time.Second, 20*time.Second)
	fastFlapping = flapping(700*time.Millisecond, 1300*time.Millisecond, 0)
	lightLoss    = losing(5)
	heavyLoss    = losing(15)
)

func flapping(down, up, probedIn time.Duration) linkFault {
	return linkFault{
		name: fmt.Sprintf("is down for %s of every %s", down, down+up),
		begin: func(network *virtual.Site, from, to string) func() {
			return network.Flap(virtual.Between(from, to), down, up)
		},
		probedIn: probedIn,
	}
}

func losing(percent float64) linkFault {
	return linkFault{
		name: fmt.Sprintf("loses %g %% of its packets", percent),
		begin: func(network *virtual.Site, from, to string) func() {
			return network.Slow(virtual.Between(from, to), virtual.Link{Loss: percent / 100})
		},
	}
}

var _ = register(
	linkFeature("partial-partition", cutLink, oneWayLink),
	linkFeature("flapping-link", slowFlapping, fastFlapping),
	linkFeature("packet-loss", lightLoss, heavyLoss),
)

// linkFeature returns a feature that gives one of the faults to a random link.
func linkFeature(name string, faults ...linkFault) feature {
	return feature{name: name, share: 0.3, fits: clustered, fault: func(w *world, rng *rand.Rand) {
		from, to := w.anyLink(rng)
		repair := w.breakLink(from, to, pick(rng, faults))
		defer repair()
		w.sleep(upTo(rng, 3*faultTime))
	}}
}

// anyLink returns two different servers.
func (w *world) anyLink(rng *rand.Rand) (from, to *server) {
	servers := w.servers()
	order := rng.Perm(len(servers))
	return servers[order[0]], servers[order[1]]
}

func (w *world) breakLink(from, to *server, fault linkFault) (repair func()) {
	w.logf("the link from %s to %s %s", from, to, fault.name)
	undo := fault.begin(w.network, from.Host, to.Host)
	return func() {
		undo()
		w.logf("the link is repaired")
	}
}
