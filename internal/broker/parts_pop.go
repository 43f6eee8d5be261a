// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the service for POP consumers.

package broker

import (
	"cmp"
	"context"

	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop/poptrace"
	"github.com/goddard-mq/goddard/internal/broker/consume/workers"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Pop returns the service for POP consumers, for callers in this process.
func (b *Broker) Pop() *pop.Service { return b.pop }

// openPop opens the service for POP consumers.
func (b *Broker) openPop(_ context.Context, d *Deps) error {
	now, filters := d.Clock.Now, b.newReadFilters()
	id := &b.cfg.Load().Identity
	ip := id.IP
	s, err := pop.Open(pop.Deps{
		Core:          b.core(),
		FS:            d.FS,
		Root:          b.cfg.Load().Store.Root,
		Retries:       b.retries,
		Stats:         b.stats,
		Permits:       b.permits,
		Divider:       b.canary.Divider(),
		NewQueues:     b.newQueues,
		First:         b.firstGroups,
		Broadcast:     b.broadcasts,
		Homes:         &workers.Homes{Cluster: id.Cluster, Broker: id.Name, NameServers: b.nameServers, Client: b.client},
		Traces:        b.newPopTraces(),
		StoresHolders: func() bool { return b.format.Require(dataformat.Full) == nil },

		Now:    func() int64 { return now().UnixMilli() },
		Config: func() *pop.Config { return &b.shares.Load().Pop },
		Broker: func() pop.Broker {
			c := b.cfg.Load()
			return pop.Broker{Cluster: c.Identity.Cluster, Name: c.Identity.Name, IP: ip, Host: b.storeHost(),
				Readable: protocol.CanRead(c.Identity.Perm), PropertyLimit: c.Store.PropertyLimit(),
				QuickRetries: c.Send.QuickRetries}
		},
		Filter: filters.ForStore,
		Copied: b.countPopCopy,
	})
	if err != nil {
		return err
	}
	b.pop = s
	b.canary.SetPop(s)
	b.state.Add(state.Component{
		Name: "leases of POP consumers", Files: []string{pop.FileName}, Journaled: true, Close: s.Complete,
		Backup: func(b *state.Backup) {
			if content := s.Backup(); content != nil {
				b.Files[pop.FileName] = content
			}
		},
		Wake:    func(a store.Arrival) { s.Arrived(a.Topic, a.QueueID) },
		Rebuild: func() error { return s.Restore(nil) }, // each group continues at its first unacknowledged message
		Kind:    statelog.POP.Name, Apply: s.Apply, Page: s.Page, Restore: s.Restore, Flush: s.Flush, Lead: s.Lead, Run: s.Run, RemoveTopic: s.RemoveTopic,
	})
	return nil
}

// newPopTraces creates the recorder for topics with the attribute trace=true.
func (b *Broker) newPopTraces() *poptrace.Recorder {
	r := poptrace.New(poptrace.Deps{
		Logger: b.log, Topics: b.topics, Store: b.store,
		Settings: func() poptrace.Settings {
			c := b.cfg.Load()
			return poptrace.Settings{
				Topic:      cmp.Or(c.Topics.TraceTopicName, protocol.TopicTrace),
				Namespaces: c.Topics.Namespaces,
				Region:     c.Identity.RegionID,
				Host:       b.storeHost(),
			}
		},
	})
	b.state.Add(state.Component{Name: "trace events of POP consumers", Run: r.Run})
	return r
}

// countPopCopy adds a copy in a retry or dead-letter topic of a POP group to the statistics.
func (b *Broker) countPopCopy(group, topic string, m *store.Message, failed bool) {
	if failed {
		b.stats.SendBack(group, topic)
	}
	b.stats.Delay(m.Topic, m.QueueID, 1, produce.RecordSize(m))
	if protocol.IsDeadLetterTopic(m.Topic) {
		b.metrics.DeadLetters.Inc()
		b.stats.Dead(group, topic)
	}
}

// wakeConsumers makes the pulls and pops that wait for a topic look again.
func (b *Broker) wakeConsumers(topic string) {
	b.pendingPulls.WakeTopic(topic)
	b.Pop().Wake(topic)
	b.lite.Available("", topic)
}
