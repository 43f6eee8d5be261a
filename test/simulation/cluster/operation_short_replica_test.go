// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// With short-replica, one follower has had a short retention time, and the operator keeps trying to elect it. Nothing
// expires at the other servers, so a complete replica is one that has the first log file.
var _ = register(feature{
	name:  "short-replica",
	share: 0.06,
	fits:  func(s shape) bool { return replicated(s) && s.groups == 1 },
	needs: []string{"normal"},
	only:  []string{"pop", "elect", "rebalance", "restart", "kill"},
	settings: map[string]string{
		"cleanResourceInterval":        "1000",
		"deleteCommitLogFilesInterval": "0",
		"mappedFileSizeCommitLog":      "32768",
	},
	operation: func(w *world, rng *rand.Rand) {
		w.inject(func() {
			w.awaitHealth()
			if !slices.ContainsFunc(w.replicasOfFirstGroup(), w.isShort) {
				w.shorten(pick(rng, w.followersOfFirstGroup()))
			}
			for _, r := range w.followersOfFirstGroup() {
				if w.isShort(r) {
					w.elect(func(addr string) bool { return addr == r.Addr })
				}
			}
		})
	},
})

func (w *world) replicasOfFirstGroup() (replicas []protocol.PlacedReplica) {
	w.eventually("the controllers answer", w.withPlacement(func(p *protocol.Placement) error {
		replicas = p.Groups[0].Replicas
		return nil
	}))
	return replicas
}

func (w *world) followersOfFirstGroup() []protocol.PlacedReplica {
	return slices.DeleteFunc(w.replicasOfFirstGroup(), func(r protocol.PlacedReplica) bool { return r.Master })
}

// isShort looks at the disk of a replica. The caller must keep faults away.
func (w *world) isShort(r protocol.PlacedReplica) bool {
	return !slices.ContainsFunc(w.servers(), func(s *server) bool {
		return s.addr() == r.Server && s.hasFirstLogFile()
	})
}

// shorten lets a follower remove its old log files, and then restores its settings.
func (w *world) shorten(r protocol.PlacedReplica) {
	set := func(hours, when string) {
		values := map[string]string{"fileReservedTime": hours, "deleteWhen": when}
		w.do("set fileReservedTime="+hours+" at "+r.Addr, func() error {
			return errOf(clusteradmin.SetBrokerSettings(admin.Force(w.ctx, true), w.admin(), admin.Target{Broker: r.Addr}, true, values))
		})
	}
	set("0", time.Now().Format("15"))
	w.eventually("a log file is removed", func() error {
		if !w.isShort(r) {
			return fmt.Errorf("%s has the first one", r.Addr)
		}
		return nil
	})
	set("72", w.settings["deleteWhen"])
	w.sleep(3 * time.Second) // Consumers get past the removed messages, so a failover makes them skip none.
}

func (w *world) masterIsComplete() error {
	for _, r := range w.replicasOfFirstGroup() {
		if r.Master && w.isShort(r) {
			return fmt.Errorf("the master %s lacks old messages", r.Addr)
		}
	}
	return nil
}

// checkCompleteMaster runs after each operation. Only a fault may make a short replica the master, and not for long.
func (w *world) checkCompleteMaster() {
	if !w.has("short-replica") {
		return
	}
	w.faulting.Lock()
	defer w.faulting.Unlock()
	if w.has("kill") || w.has("restart") {
		w.eventually("a complete replica is the master", w.masterIsComplete)
		return
	}
	w.must(w.masterIsComplete())
}
