// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
)

// groupRate is below the rate of the producers, in messages per second.
const groupRate = 2

var _ = register(feature{
	name: "group-rate", share: 0.06, only: []string{"kill", "restart", "cut", "one-way-cut", "elect", "settings", "normal"},
	configure: serveGRPC, settings: liteSettings, start: limitedTraffic, check: checkRates,
})

// limitedTraffic has a group of each kind with a rate.
func limitedTraffic(w *world, _ *rand.Rand) {
	t := w.createTopic(topic{name: "limited", queues: 2})
	w.produceTo(t, pace*3/4, w.plain(t))
	w.pull(w.createGroup("limited-pull", t), succeed)
	w.pop(w.createGroup("limited-pop", t), succeed, 0)
	w.receiveGRPC(w.startAtFirst(w.createGroup("limited-grpc", t)), succeed)
	w.liteTraffic(topic{name: "limited-lite"}, succeed)
	for _, g := range limitedGroups(w) {
		change := quota.Change{Kind: quota.Group, Name: g.name, Messages: new(int64(groupRate))}
		w.eventually("set the rate of "+g.name, func() error { return errOf(accessadmin.ChangeQuota(w.ctx, w.admin(), everywhere, change)) })
	}
}

func limitedGroups(w *world) []*group {
	return slices.Concat(w.model.topics["limited"].groups, w.model.topics["limited-lite"].groups)
}

// checkRates checks the rule that a group gets no more than its rate from the whole cluster.
func checkRates(w *world) {
	for _, g := range limitedGroups(w) {
		var times []time.Time
		w.model.locked(func() { times = slices.SortedFunc(maps.Values(g.handled), time.Time.Compare) })
		const burst = 5
		if took := times[len(times)-1].Sub(w.model.messages[0].sent); float64(len(times)) > 1.15*groupRate*took.Seconds()+burst {
			w.failf("group %s got %d messages in %v, although its rate is %d a second", g.name, len(times), took, groupRate)
		}
	}
}
