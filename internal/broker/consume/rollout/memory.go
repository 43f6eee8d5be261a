// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rollout

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/smalltable"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// FileName is the name of the file of a Memory in the config directory.
	FileName = "filterRollouts.json"

	// returnTime is the time within which the members of a group find a new master. A client refreshes its routes every
	// 30 s, and sends a heartbeat every 30 s.
	returnTime = time.Minute
	// maxStoredBytes limits the texts of all stored filters.
	maxStoredBytes = 1 << 20
)

// storedFilter is the filter of a member of a group whose filters differ.
type storedFilter struct {
	Group      string `json:"group"`
	Topic      string `json:"topic"`
	Type       string `json:"type"`
	Expression string `json:"expression"`
}

// storedFilters is the content of the file, of a page and of a state record.
type storedFilters struct {
	Filters []storedFilter `json:"filters"`
}

// Memory stores the filters of the groups whose members differ. After a restart or a failover, these filters count for
// returnTime as if their members were present. Otherwise the first member that returns would seem to be alone.
//
// Its methods are the callbacks of a state.Component. A lost file does not keep a broker from working, so errors of the
// disk are only logged.
type Memory struct {
	log     *slog.Logger
	table   smalltable.Table[storedFilters, storedFilters]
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

// OpenMemory reads the file at path, if it exists.
func OpenMemory(fsys vfs.FS, path string, log *slog.Logger) *Memory {
	const content = "the filters of rolling deployments"
	m := &Memory{log: log, begun: make(chan struct{}, 1)}
	m.table.FS = fsys
	m.table.Path = path
	m.table.Content = content
	m.table.Encode = encode
	m.table.Decode = func(b []byte) (storedFilters, error) { return smalltable.Decode[storedFilters](content, b) }
	m.table.Merge = func(_ *storedFilters, all storedFilters) *storedFilters { return &all }
	m.table.Replace = func(_ *storedFilters, pages []storedFilters) *storedFilters {
		if len(pages) == 0 {
			return new(storedFilters)
		}
		return &pages[0]
	}
	m.table.Same = func(saved, now *storedFilters) bool {
		return saved != nil && slices.Equal(saved.Filters, now.Filters)
	}
	if err := m.table.Open(); err != nil {
		log.Warn("the filters of rolling deployments cannot be read; the members report them again", "err", err)
	}
	m.await()
	return m
}

func encode(all *storedFilters) []byte { return javajson.Marshal(all, javajson.Bare) }

// Lead begins to wait for the members that the last master had.
func (m *Memory) Lead() error {
	m.await()
	return nil
}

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

// awaitedFilters returns the filters of the members that may still return. The receiver may be nil.
func (m *Memory) awaitedFilters(key subscription) []*protocol.SubscriptionData {
	if m == nil {
		return nil
	}
	a := m.awaited.Load()
	if a == nil {
		return nil
	}
	if time.Now().After(a.until) {
		m.awaited.CompareAndSwap(a, nil)
		return nil
	}
	return a.filters[key]
}

// Page returns all filters for a slave.
func (m *Memory) Page(string) (page []byte, next string) { return encode(m.table.Load()), "" }

// Restore replaces the filters with those of the master.
func (m *Memory) Restore(pages [][]byte) error {
	defer m.save()
	return m.table.Restore(pages)
}

// Apply applies a state record.
func (m *Memory) Apply(record []byte, physicalOffset int64) error {
	defer m.save()
	return m.table.Apply(record, physicalOffset)
}

func (m *Memory) save() {
	if err := m.table.Flush(); err != nil {
		m.unsaved.FailedBecause(m.log, slog.LevelWarn, "a restart during a change of filters may skip messages", err)
	}
}

// Run stores the different filters that s finds at a master, until ctx ends.
//
// A filter stays for returnTime after its member has left, because members also leave when the broker stops.
func (m *Memory) Run(ctx context.Context, s *Service, term *statelog.Term) error {
	seen := map[storedFilter]time.Time{}
	for _, f := range m.table.Load().Filters {
		seen[f] = time.Now()
	}
	unrecorded := false
	for ctx.Err() == nil {
		now := time.Now()
		for _, f := range s.presentFilters() {
			seen[f] = now
		}
		maps.DeleteFunc(seen, func(_ storedFilter, at time.Time) bool { return now.Sub(at) > returnTime })
		if filters := fitting(seen); !slices.Equal(filters, m.table.Load().Filters) {
			m.table.Store(&storedFilters{filters})
			unrecorded = true
		}
		m.save()
		if unrecorded {
			unrecorded = !m.record(term)
		}
		pause := sweepPause
		if len(seen) == 0 && !unrecorded && len(s.subscriptions()) == 0 {
			pause = time.Hour
		}
		background.Wait(ctx, pause, m.begun)
	}
	return nil
}

// record writes all filters to the log. It may block, and returns false if it must be called again later.
func (m *Memory) record(term *statelog.Term) (done bool) {
	// A master without slaves keeps its format. Until the upgrade is finished, a slave relies on the members that it inherits.
	if !term.Recording() || !term.Finished(statelog.Rollouts) {
		return true
	}
	return term.Prepare(statelog.Rollouts) == nil && term.Write(statelog.Rollouts, encode(m.table.Load())).Refused() == nil
}

// fitting returns the sorted filters, up to maxStoredBytes.
func fitting(seen map[storedFilter]time.Time) []storedFilter {
	filters := slices.SortedFunc(maps.Keys(seen), func(a, b storedFilter) int {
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

// presentFilters returns the filters of the members of all groups whose filters differ.
func (s *Service) presentFilters() (filters []storedFilter) {
	for _, key := range s.subscriptions() {
		g := s.d.Groups.Get(key.group)
		if g == nil {
			continue
		}
		for _, sub := range s.d.Members.Consumers(key.group).DifferentFilters(g, key.topic) {
			filters = append(filters, storedFilter{key.group, key.topic, sub.ExpressionType, sub.SubString})
		}
	}
	return filters
}
