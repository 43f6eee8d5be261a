// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"errors"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const linkFeatures = "three-racks,bad-link"

// TestServiceWithOneBadLink gives each fault to each kind of link. The short form has only some of these cases.
func TestServiceWithOneBadLink(t *testing.T) {
	faults := map[string]linkFault{
		"cut":           cutLink,
		"one-way":       oneWayLink,
		"slow-flapping": slowFlapping,
		"fast-flapping": fastFlapping,
		"loss":          heavyLoss,
	}
	links := map[string]func(*world) (from, to *server){
		"replicas": (*world).linkOfReplicas,
		"leader":   (*world).linkOfLeader,
		"rack":     (*world).linkInRack,
	}
	short := []string{"cut/leader", "slow-flapping/replicas"}
	for faultName, fault := range faults {
		for linkName, link := range links {
			name := faultName + "/" + linkName
			if !testrun.Long() && !slices.Contains(short, name) {
				continue
			}
			t.Run(name, func(t *testing.T) {
				scenario(t, linkFeatures, func(w *world) {
					from, to := link(w)
					w.inject(func() { w.judgeLink(from, to, fault) })
				})
			})
		}
	}
}

func TestServiceWithoutTheServerThatHasNoVote(t *testing.T) {
	scenario(t, linkFeatures, func(w *world) {
		w.inject(func() { w.judgeCutOffServer(w.serverWithoutVote()) })
	})
}

// linkOfReplicas returns the servers of a master and of one of its slaves. Neither leads the controllers.
func (w *world) linkOfReplicas() (from, to *server) {
	leader := w.serverIn("leader")
	return w.findLink(func(g *protocol.PlacedGroup, from, to *server) bool {
		return from != leader && to != leader && g.Master().Server == from.addr() && g.On(to.addr()) != nil
	})
}

// linkOfLeader returns the server of a master, and the leader of the controllers, which has a slave of that master.
func (w *world) linkOfLeader() (from, to *server) {
	leader := w.serverIn("leader")
	return w.findLink(func(g *protocol.PlacedGroup, from, to *server) bool {
		return to == leader && g.Master().Server == from.addr() && g.On(to.addr()) != nil
	})
}

// linkInRack returns two servers of one rack, which share no broker group. Neither leads the controllers.
func (w *world) linkInRack() (from, to *server) {
	leader := w.serverIn("leader")
	return w.findLink(func(_ *protocol.PlacedGroup, from, to *server) bool {
		return from.rack == to.rack && from.rack != leader.rack
	})
}

// findLink returns the first two different servers that fit with some broker group.
func (w *world) findLink(fits func(g *protocol.PlacedGroup, from, to *server) bool) (from, to *server) {
	p, err := clusteradmin.Placement(w.ctx, w.admin())
	w.must(err)
	for _, g := range p.Groups {
		for _, from := range w.servers() {
			for _, to := range w.servers() {
				if from != to && fits(&g, from, to) {
					return from, to
				}
			}
		}
	}
	w.must(errors.New("the cluster has no such link"))
	return nil, nil
}
