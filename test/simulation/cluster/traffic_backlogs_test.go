// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"cmp"
	"context"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// besideBacklogs has no other traffic, because the brokers remove the messages that nobody wants.
var besideBacklogs = []string{
	"kill", "restart", "power-loss", "crash-point", "cut", "one-way-cut", "elect", "lost-disk", "lost-file", "stale-file",
	"latency", "journals", "packed", "rebalance", "mirror", "cutover", "drill", "backup", "restore", "settings",
}

// Busy traffic turns the log over several times, so all backlogs move to segments. No wanted message may be missing.
var _ = register(
	feature{
		name: "backlogs", share: 0.12, only: besideBacklogs,
		settings: map[string]string{"fileReservedBytes": "1500000", "cleanResourceInterval": "1000"},
		start:    movingBacklogs,
		check:    checkSegments,
	},
	feature{
		name: "backlogs-small-disk", share: 0.08,
		// With two replicas, one server has twice the data, and its replicas would stay out of sync.
		fits:     func(s shape) bool { return s.replicas != 2 },
		only:     []string{"kill", "restart", "power-loss", "crash-point", "cut", "elect", "lost-disk"},
		settings: map[string]string{"cleanResourceInterval": "1000"},
		start: func(w *world, rng *rand.Rand) {
			brokers := w.shape.groups * cmp.Or(w.shape.replicas, w.shape.servers) / w.shape.servers // of each server
			w.diskBytes = int64(brokers) << 21
			for _, s := range w.servers() {
				s.Disk.SetCapacity(w.diskBytes)
			}
			movingBacklogs(w, rng)
		},
		check: checkSegments,
	},
)

func movingBacklogs(w *world, _ *rand.Rand) {
	w.headStart = max(w.headStart, 25*time.Second)
	w.model.locked(func() { w.model.shortLog = true })

	// All messages of this topic must stay, also those that are consumed.
	kept := w.createTopic(topic{name: "long-retention", queues: 2, attributes: map[string]string{"reserve.time": "720"}})
	w.produceTo(kept, pace, w.plain(kept))
	w.pop(w.createGroup("auditors", kept), succeed, pace)

	// The ranges of these topics shrink whenever their groups get ahead.
	stopped := w.createTopic(topic{name: "stopped", queues: 2})
	w.produceTo(stopped, pace, w.plain(stopped))
	w.pull(w.createGroup("sleepers", stopped), succeed)
	w.pauseLastClient(time.Hour)
	slow := w.createTopic(topic{name: "slow", queues: 2})
	w.produceTo(slow, pace, w.plain(slow))
	w.pop(w.createGroup("laggards", slow), failSome(7), pace)
	w.pauseLastClient(35 * time.Second)

	filler := w.createTopic(topic{name: "filler"})
	w.produce("filler", pace/2/time.Duration(w.shape.groups), func(ctx context.Context, p *client.Producer, rng *rand.Rand) error {
		return errOf(p.Send(ctx, &client.Message{Topic: filler.name, Body: w.fillerBody(rng, 12000)}))
	}, client.CompressOver(1<<20))
	w.model.locked(func() { delete(w.model.topics, filler.name) })
}

// pauseLastClient lets the last added program run only for some seconds between pauses, until the run waits for the consumers.
func (w *world) pauseLastClient(pause time.Duration) {
	program := w.programs[len(w.programs)-1]
	w.programs[len(w.programs)-1] = func(ctx context.Context) {
		awaited := func() bool { return w.finishing.Load() || w.awaited.Load() }
		for turn := 12 * time.Second; !awaited() && ctx.Err() == nil; turn = time.Second {
			short, cancel := context.WithTimeout(ctx, turn)
			program(short)
			cancel()
			for end := time.Now().Add(pause); !awaited() && !passed(end) && sleep.For(ctx, time.Second); {
			}
		}
		program(ctx)
	}
}

// checkSegments fails a run in which nothing has moved, because that would prove nothing.
func checkSegments(w *world) {
	hasSegments := func(s *server) bool {
		return slices.ContainsFunc(filesBelow(s.Disk, dataDir), func(name string) bool {
			return filepath.Base(filepath.Dir(name)) == retain.Dir
		})
	}
	if !slices.ContainsFunc(w.servers(), hasSegments) {
		w.failf("no server has segments")
	}
}

// shedLocked returns the rule by which a message may be gone because no group lacks it, or nil.
func (o *model) shedLocked(m *message) *rule {
	lacks := func(g *group) bool { return o.lacksLocked(g, m) }
	if !o.shortLog || m.topic.attributes["reserve.time"] != "" || slices.ContainsFunc(m.topic.groups, lacks) {
		return nil
	}
	return ruleFullDisk
}
