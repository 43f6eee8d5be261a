// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Rule: with one impaired server of three, service is normal again after recoveryTime.
const (
	recoveryTime   = 15 * time.Second
	observedTime   = 8 * time.Second
	normalSend     = 100 * time.Millisecond
	normalDelivery = 500 * time.Millisecond // from the start of the send
)

var _ = register(feature{name: "impaired-server", share: 0.15, fits: threeCopies, disaster: func(w *world, rng *rand.Rand) {
	if len(w.standby) == 0 { // with a mirror, clients may use a site with one server
		w.judgeService(pick(rng, w.servers()), pick(rng, impairments), rng, rng.IntN(3) == 0)
	}
}})

func threeCopies(s shape) bool { return s.servers == 3 && (s.replicas == 0 || s.replicas == 3) }

// judgeService impairs one server of a healthy cluster, and checks the service and that no message is lost. If dies is set, the
// server is killed after some time, and the service is checked from then on.
func (w *world) judgeService(s *server, i impairment, rng *rand.Rand, dies bool) {
	addrs := w.clientAddrs()
	if w.has("listener") && strings.HasSuffix(i.name, "-link") { // listeners.md: the clients of a listener share the slow link of its server
		addrs = slices.DeleteFunc(addrs, func(addr string) bool { return hostOf(addr) == s.String() })
	}
	p := w.startProbes(addrs)
	defer p.stop()
	w.sleep(3 * time.Second)
	repair := w.impair(s, i, rng)
	if i.name == "slow-link" {
		p.addLoad(2 * slowLinkRate)
	}
	if dies {
		w.sleep(recoveryTime + observedTime)
		s.kill()
	}
	w.sleep(recoveryTime)
	from := time.Now()
	w.sleep(observedTime + 2*time.Second)
	if err := p.normal(from, from.Add(observedTime)); err != nil {
		w.must(fmt.Errorf("no normal service after %s: %w", recoveryTime, err))
	}
	p.stop()
	if !w.has("expiry") {
		w.must(p.stored())
	}
	repair()
	w.awaitHealth()
}

// serverIn returns a server that is the "master" or a "follower" of the first group, or the "leader" of the controllers.
func (w *world) serverIn(role string) *server {
	p, err := clusteradmin.Placement(w.ctx, w.admin())
	w.must(err)
	for _, s := range w.servers() {
		master := p.Groups[0].Master().Server == s.addr()
		if role == "master" && master || role == "follower" && !master || role == "leader" && w.controllerOf(s).IsLeader {
			return s
		}
	}
	w.must(errors.New("no server is the " + role))
	return nil
}

// controllerOf returns what the controller of a server reports about itself.
func (w *world) controllerOf(s *server) (r protocol.ControllerMetadata) {
	conns := remoting.NewClient(nil, w.operator.Dial, remoting.DefaultConfig())
	defer func() { _ = conns.Close() }()
	resp, err := conns.Call(w.ctx, s.addr(), &remoting.Command{Code: protocol.ControllerGetMetadataInfo})
	w.must(err)
	w.must(header.Decode(resp.Fields, &r))
	return r
}

func TestServiceWithOneImpairedServer(t *testing.T) {
	for _, c := range []struct {
		impairment, role, features string
		dies                       bool
	}{
		{"slow-link", "master", "one-group", true},
		{"slow-link", "leader", "three-groups", false},
		{"distant-link", "leader", "three-groups", false},
		{"nearly-full-disk", "master", "one-group", false},
		{"slow-disk", "leader", "three-groups", false},
		{"slow-disk", "follower", "one-group", false},
		{"hung-disk", "master", "one-group", false},
		{"hung-disk", "leader", "three-groups", false},
		{"failing-reads", "master", "one-group", false},
		{"no-descriptors", "master", "one-group", false},
		{"clock-jump", "master", "one-group,timed,pop,dedup", false},
		{"clock-drift", "master", "one-group,timed", false},
	} {
		t.Run(c.impairment+"/"+c.role, func(t *testing.T) {
			i := impairments[slices.IndexFunc(impairments, func(i impairment) bool { return i.name == c.impairment })]
			scenario(t, c.features+",latency", func(w *world) {
				w.inject(func() { w.judgeService(w.serverIn(c.role), i, w.random(t.Name()), c.dies) })
			})
		})
	}
}

// Without a fault, the probes must find the service normal.
func TestServiceOfAHealthyCluster(t *testing.T) {
	scenario(t, "three-groups,latency", func(w *world) {
		w.judgeService(w.servers()[0], impairment{begin: func(*server, *rand.Rand) func() { return func() {} }}, nil, false)
	})
}
