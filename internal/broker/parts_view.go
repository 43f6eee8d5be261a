// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates what the family view needs from the other parts.

package broker

import (
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/view/brokermetrics"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview/lightlag"
	"github.com/goddard-mq/goddard/internal/store"
)

// newLightLag returns a tracker that follows all changes of light message queues and of their offsets.
func newLightLag(view *groupview.View, tables *state.State, leads func() bool) *lightlag.Tracker {
	t := lightlag.New(lightlag.Deps{Offsets: view.Offsets.LightOffsets, Progress: view.LightProgress, Leads: leads})
	view.Offsets.OnLightChange(t.Changed)
	tables.Add(state.Component{
		Name: "lag in light queues",
		Wake: func(a store.Arrival) { t.Changed(a.Topic) },
		Expired: func(removals []store.Removal, _ store.Cause) {
			for _, r := range removals {
				t.Changed(r.Topic)
			}
		},
		QueuesRemoved: func(topics []string) {
			for _, name := range topics {
				t.Changed(name)
			}
		},
	})
	return t
}

// metricSources returns the parts from which metrics are read.
func (b *Broker) metricSources() *brokermetrics.Sources {
	return &brokermetrics.Sources{
		MaxSeries:    func() int { return b.cfg.Load().Metrics.MaxSeries },
		Permission:   func() int32 { return b.cfg.Load().Identity.Perm },
		Holds:        b.holds.Surveyed,
		Logger:       b.log,
		Format:       b.format,
		Store:        b.store,
		Tier:         b.tier,
		Topics:       b.topics,
		Groups:       b.groups,
		Members:      b.members,
		Retries:      b.retries,
		Stats:        b.stats,
		Timers:       b.timers,
		Transactions: b.transactions,
		PendingPulls: b.pendingPulls,
		Broadcasts:   b.broadcasts,
		Lite:         b.lite,
		Sender:       b.sender,
		Windows:      b.windows,
		Budget:       b.budget,
		Scrubber:     b.scrubber,
		Role:         b.role,
		View:         b.view,
		Checker:      b.checker,
		Pools:        b.pools.ByProcessor(),
	}
}
