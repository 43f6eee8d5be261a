// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package memory stores the filters that package rollout finds, and replicates them. It is a package of its own, because
// the code that reads messages imports package rollout, and must not depend on package state.
//
// RocketMQ has no counterpart.
package memory

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/rollout"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// returnTime is the time within which the members of a group find a new master. A client refreshes its routes every
	// 30 s, and sends a heartbeat every 30 s.
	returnTime = time.Minute
	// lookPause is the time between two looks at the filters while any differ.
	lookPause = 5 * time.Second
	// maxStoredBytes limits the texts of all stored filters.
	maxStoredBytes = 1 << 20
)

type subscription struct{ group, topic string }

// storedFilters is the content of the file, of a page and of a state record.
type storedFilters struct {
	Filters []rollout.MemberFilter `json:"filters"`
}

// Memory stores the filters of the groups whose members differ. After a restart or a failover, these filters count for
// returnTime as if their members were present. Otherwise the first member that returns would seem to be alone.
//
// A lost file does not keep a broker from working, so errors of the disk are only logged.
type Memory struct {
	log     *slog.Logger
	term    *statelog.Term
	table   statemap.Value[storedFilters]
	unsaved faultlog.Fault
	// begun signals that the filters of another group differ.
	begun chan struct{}
	// awaited is nil unless members may still return.
	awaited atomic.Pointer[awaited]
}

type awaited struct {
	filters map[subscription][]*protocol.SubscriptionData
	until   time.Time
}

// Open reads the file, if it exists.
func Open(d statemap.Deps) *Memory {
	m := &Memory{log: d.Logger, term: d.Term, begun: make(chan struct{}, 1)}
	spec := statemap.Spec{Name: "filters of rolling deployments", Kind: statelog.Rollouts, File: "filterRollouts.json"}
	m.table = statemap.OpenOptionalValue[storedFilters](d, spec)
	m.await()
	return m
}

// Component returns the filters that s finds as a part of the broker's state. Each change is saved at once. The file
// matters only for returnTime, so neither the inventory nor a backup has it.
func (m *Memory) Component(s *rollout.Service) state.Component {
	stored := m.table.Component()
	return state.Component{
		Name: stored.Name,
		Kind: stored.Kind,
		Page: stored.Page,
		Apply: func(record []byte, physicalOffset int64) error {
			defer m.save()
			return stored.Apply(record, physicalOffset)
		},
		Restore: func(pages [][]byte) error {
			defer m.save()
			if len(pages) == 0 {
				m.table.Store(nil)
			}
			return stored.Restore(pages)
		},
		Lead: func() error {
			m.await()
			return nil
		},
		Run: func(ctx context.Context) error { return m.run(ctx, s) },
	}
}

// await begins to wait for the members that the last master had.
func (m *Memory) await() {
	a := &awaited{filters: map[subscription][]*protocol.SubscriptionData{}, until: time.Now().Add(returnTime)}
	for _, f := range m.table.Load().Filters {
		key := subscription{f.Group, f.Topic}
		sub := &protocol.SubscriptionData{Topic: f.Topic, ExpressionType: f.Type, SubString: f.Expression}
		a.filters[key] = append(a.filters[key], sub)
	}
	if len(a.filters) == 0 {
		a = nil
	}
	m.awaited.Store(a)
}

// Begun implements rollout.Memory.
func (m *Memory) Begun() { background.Notify(m.begun) }

// Awaited implements rollout.Memory.
func (m *Memory) Awaited(group, topic string) []*protocol.SubscriptionData {
	a := m.awaited.Load()
	if a == nil {
		return nil
	}
	if time.Now().After(a.until) {
		m.awaited.CompareAndSwap(a, nil)
		return nil
	}
	return a.filters[subscription{group, topic}]
}

func (m *Memory) save() {
	if err := m.table.Flush(); err != nil {
		m.unsaved.FailedBecause(m.log, slog.LevelWarn, "a restart during a change of filters may skip messages", err)
	}
}

// run stores the different filters that s finds at a master, until ctx ends.
//
// A filter stays for returnTime after its member has left, because members also leave when the broker stops.
func (m *Memory) run(ctx context.Context, s *rollout.Service) error {
	seen := map[rollout.MemberFilter]time.Time{}
	for _, f := range m.table.Load().Filters {
		seen[f] = time.Now()
	}
	unrecorded := false
	for ctx.Err() == nil {
		now := time.Now()
		present, rollouts := s.MemberFilters()
		for _, f := range present {
			seen[f] = now
		}
		maps.DeleteFunc(seen, func(_ rollout.MemberFilter, at time.Time) bool { return now.Sub(at) > returnTime })
		if filters := fitting(seen); !slices.Equal(filters, m.table.Load().Filters) {
			m.table.Store(&storedFilters{filters})
			unrecorded = true
		}
		m.save()
		if unrecorded {
			unrecorded = !m.record()
		}
		pause := lookPause
		if len(seen) == 0 && !unrecorded && rollouts == 0 {
			pause = time.Hour
		}
		background.Wait(ctx, pause, m.begun)
	}
	return nil
}

// record writes all filters to the log. It may block, and returns false if it must be called again later.
func (m *Memory) record() (done bool) {
	// A master without slaves keeps its format. Until the upgrade is finished, a slave relies on the members that it inherits.
	if !m.term.Recording() || !m.term.Finished(statelog.Rollouts) {
		return true
	}
	return m.term.Prepare(statelog.Rollouts) == nil && m.table.Record(statelog.Rollouts).Refused() == nil
}

// fitting returns the sorted filters, up to maxStoredBytes.
func fitting(seen map[rollout.MemberFilter]time.Time) []rollout.MemberFilter {
	filters := slices.SortedFunc(maps.Keys(seen), func(a, b rollout.MemberFilter) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Type, b.Type),
			cmp.Compare(a.Expression, b.Expression))
	})
	room := maxStoredBytes
	for i, f := range filters {
		room -= len(f.Group) + len(f.Topic) + len(f.Type) + len(f.Expression)
		if room < 0 {
			return filters[:i]
		}
	}
	return filters
}
