// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package converge

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/broker/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Deps holds the dependencies of a Master.
type Deps struct {
	Logger         *slog.Logger
	Store          *metadata.Store
	Cluster, Group string // names of the broker
	Controlled     bool   // controllers elect the master of the group. Otherwise, a Master does nothing

	Topics     *topic.Table
	Groups     *group.Table
	Agreements *Agreements
	Log        Log

	Record func(change []byte) // writes a state record of Agreements. It does not block
	Save   func() error        // blocks until all changes of the three tables survive a failure

	RemoveTopics func(names []string) error
	RemoveGroup  func(name string, offsets bool) error

	// Import is called until it succeeds when the broker group imports, see Settings.Import.
	Import func(ctx context.Context, first bool) error
}

// Master compares the tables of a master with the definitions. Run does this. The other methods may be called at any time.
type Master struct {
	d       Deps
	wake    chan struct{}
	started atomic.Bool // Run collects changes
	ready   atomic.Bool // its last round has succeeded
	fresh   freshness

	rounds vsync.Mutex // held from a comparison until the tables have its result, and by Remove; before mu

	mu      vsync.Mutex
	pending map[item]struct{} // to be compared
	waiting []chan<- error    // for the end of the next round
}

// NewMaster returns a Master.
func NewMaster(d Deps) *Master {
	d.Agreements.hideIn(d.Log)
	return &Master{d: d, fresh: freshness{wake: make(chan struct{}, 1)}, wake: make(chan struct{}, 1), pending: map[item]struct{}{}}
}

// Controlled returns Deps.Controlled.
func (m *Master) Controlled() bool { return m.d.Controlled }

// Active reports whether this broker follows the metadata while it is the master.
func (m *Master) Active() bool { return m.d.Controlled && m.d.Store.Shared() }

// Changed is called after topics or groups of the broker were created, changed or deleted. It does not block.
func (m *Master) Changed(kind metadata.Kind, names ...string) {
	if !m.started.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range names {
		if i := (item{kind, name}); m.shared(i) {
			m.pending[i] = struct{}{}
			background.Notify(m.wake)
		}
	}
}

// Remove deletes a topic or group at this broker by calling remove. It records first that an administrator wants this: otherwise the master
// would create it again.
func (m *Master) Remove(kind metadata.Kind, name string, remove func() error) error {
	i := item{kind, name}
	e, defined := m.d.Store.Get(kind, name)
	if defined && !m.d.Controlled { // from a backup. It would be created again when the server becomes a cluster
		if _, err := m.d.Store.Change(context.Background(), metadata.Drop(kind, name)); err != nil {
			return err
		}
	}
	if !m.Active() || !m.shared(i) {
		return remove()
	}
	removed := &agreement{DeletedAt: e.DeletedAt, Removed: true}
	if c := m.d.Topics.Get(name); c != nil && kind == metadata.Topics {
		removed.Since = c.Since
	}
	m.rounds.Lock()
	before := m.d.Agreements.get(i.key())
	m.setAgreement(i.key(), removed)
	err := m.d.Save()
	if err == nil {
		err = remove()
	}
	if c, unknown := m.compare(i); err != nil && unknown == nil && c.local != nil {
		// Otherwise a deletion for the whole cluster would count as applied, and the next round would report the item as created again.
		m.setAgreement(i.key(), before)
	}
	m.rounds.Unlock()
	m.Changed(kind, name)
	return err
}

// reportWait limits how long the response to an administrator waits for the controllers.
const reportWait = time.Second

// Report waits a moment until the controllers have the changes of this broker, so that the next change for the whole cluster builds on them.
// It returns at once while they do not answer.
func (m *Master) Report(ctx context.Context) {
	if m.ready.Load() {
		ctx, cancel := context.WithTimeout(ctx, reportWait)
		defer cancel()
		_ = m.nextRound(ctx) // the change is reported later
	}
}

// Await blocks until the tables have the decisions up to a position, and the slaves have them too.
func (m *Master) Await(ctx context.Context, p metadata.Position) error {
	if err := m.d.Store.WaitFor(ctx, p); err != nil {
		return err
	}
	return m.nextRound(ctx)
}

// nextRound blocks until a round that begins after the call has ended, and returns its error.
func (m *Master) nextRound(ctx context.Context) error {
	done := make(chan error, 1)
	m.mu.Lock()
	m.waiting = append(m.waiting, done)
	m.mu.Unlock()
	background.Notify(m.wake)
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		m.mu.Lock()
		defer m.mu.Unlock()
		m.waiting = slices.DeleteFunc(m.waiting, func(other chan<- error) bool { return other == done })
		return ctx.Err()
	}
}

// Pauses after a round has failed.
const (
	retryPause   = time.Second
	refusedPause = 30 * time.Second // the metadata is full
)

// Run compares until ctx ends. It runs while the broker is the master.
func (m *Master) Run(ctx context.Context) error {
	if !m.d.Controlled {
		return nil
	}
	return background.RunAll(ctx, m.runRounds, m.confirm)
}

func (m *Master) runRounds(ctx context.Context) error {
	watcher := m.d.Store.Watch(metadata.Topics, metadata.Groups)
	defer watcher.Close()
	defer m.ready.Store(false)
	var fault faultlog.Fault
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-watcher.C:
		case <-m.wake:
		case <-retry:
		}
		if retry = nil; !m.d.Store.Shared() {
			continue
		}
		m.mu.Lock()
		waiting := m.waiting
		m.waiting = nil
		m.mu.Unlock()
		err := m.round(ctx, watcher)
		m.ready.Store(err == nil)
		for _, done := range waiting {
			done <- err
		}
		switch {
		case err == nil:
			if m.stale() {
				background.Notify(m.fresh.wake)
			}
			fault.Resolved(m.d.Logger, "topics and groups agree with the cluster's metadata again")
		case ctx.Err() == nil:
			fault.FailedBecause(m.d.Logger, slog.LevelWarn, "topics and groups of this broker may differ from the cluster's metadata, retrying", err)
			m.postponeChanges()
			if retry = time.After(retryPause); errors.Is(err, metadata.ErrInvalid) {
				retry = time.After(refusedPause)
			}
		}
	}
}

// postponeChanges leaves what has changed during a failed round to the retry, unless a request waits. The round itself may have changed a
// table, and would otherwise be repeated without a pause.
func (m *Master) postponeChanges() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.waiting) == 0 {
		select {
		case <-m.wake:
		default:
		}
	}
}

// start makes everything pending.
func (m *Master) start() {
	m.started.Store(true)
	_, topics := m.d.Topics.All()
	for _, c := range topics {
		m.Changed(metadata.Topics, c.TopicName)
	}
	_, groups := m.d.Groups.All()
	for _, c := range groups {
		m.Changed(metadata.Groups, c.GroupName)
	}
	for _, key := range m.d.Agreements.keys() {
		i := itemOf(key)
		m.Changed(i.kind, i.name)
	}
}

// round compares what is pending. After an error, it stays pending.
func (m *Master) round(ctx context.Context, watcher *metadata.Watcher) (err error) {
	// The copy of this server may be older than what the last master has applied, or have a deletion without the creation that has followed.
	if !m.started.Load() || m.stale() {
		if err := m.d.Store.Sync(ctx); err != nil {
			return err
		}
	}
	if !m.started.Load() {
		m.start()
	}
	m.markFormer()
	for _, e := range watcher.Take() {
		m.Changed(e.Kind, e.Key)
	}
	m.mu.Lock()
	items := slices.SortedFunc(maps.Keys(m.pending), func(a, b item) int { return cmp.Or(cmp.Compare(b.kind, a.kind), cmp.Compare(a.name, b.name)) })
	m.pending = map[item]struct{}{}
	m.mu.Unlock()
	defer func() {
		if err != nil {
			m.mu.Lock()
			defer m.mu.Unlock()
			for _, i := range items {
				m.pending[i] = struct{}{}
			}
		}
	}()
	toReport, err := m.follow(items)
	for part := range slices.Chunk(toReport, perReport) {
		for err == nil && len(part) > 0 {
			if err = m.report(ctx, part); !errors.Is(err, metadata.ErrConflict) {
				break
			}
			background.Wait(ctx, rand.N(10*time.Millisecond), nil) // other masters report the same topics
			part, err = m.follow(itemsOf(part))
		}
	}
	if err == nil && m.importing() {
		if err = m.d.Import(ctx, m.d.Agreements.get(importedKey) == nil); err == nil {
			m.setAgreement(importedKey, m.imported())
		}
	}
	return errors.Join(err, m.d.Save())
}

func itemsOf(list []*compared) []item {
	items := make([]item, len(list))
	for i, c := range list {
		items[i] = c.item
	}
	return items
}

// sort compares items, and returns them by action.
func (m *Master) sort(items []item) map[action][]*compared {
	by := map[action][]*compared{}
	for _, i := range items {
		c, err := m.compare(i)
		if err != nil {
			m.d.Logger.Error("a definition in the cluster's metadata is ignored", "err", err)
			continue
		}
		a := c.decide()
		by[a] = append(by[a], c)
	}
	return by
}

// follow changes the tables as the definitions of items demand, and returns the items that have to be reported.
func (m *Master) follow(items []item) (toReport []*compared, err error) {
	m.rounds.Lock()
	defer m.rounds.Unlock()
	by := m.sort(items)
	if deleted := by[remove]; len(deleted) > 0 {
		unused, err := m.spare(deleted)
		if err == nil {
			err = m.remove(unused)
		}
		if err != nil {
			return nil, err
		}
		m.agree(unused, func(*compared) []byte { return nil })
		for a, list := range m.sort(itemsOf(deleted)) {
			by[a] = append(by[a], list...)
		}
	}
	if taken := by[take]; len(taken) > 0 {
		if err := m.take(taken); err != nil {
			return nil, err
		}
		m.d.Logger.Info("topics and groups were created or changed as in the cluster's metadata", "count", len(taken), "first", taken[0].key())
		for _, c := range taken {
			if now := m.d.Topics.Get(c.name); c.kind == metadata.Topics && now != nil {
				c.since = now.Since
			}
			m.Changed(c.kind, c.name) // if the table has kept its settings, they are reported
		}
	}
	m.agree(slices.Concat(by[take], by[agree], by[forget]), func(c *compared) []byte { return c.desired })
	return slices.Concat(by[report], by[reportRemoval]), nil
}

// agree stores agreements on the results of settings. nil drops the agreement.
func (m *Master) agree(list []*compared, settings func(*compared) []byte) {
	keys, byKey := make([]string, len(list)), make(map[string]*compared, len(list))
	for i, c := range list {
		keys[i], byKey[c.key()] = c.key(), c
	}
	source := m.source()
	m.d.Agreements.update(keys, func(key string, old *agreement) *agreement {
		c := byKey[key]
		switch agreed := settings(c); {
		case old != c.agreed: // see Remove
			return old
		case agreed != nil:
			return &agreement{Hash: hashOf(agreed), DeletedAt: c.deletedAt, Since: c.since, Source: source, Revision: c.revision}
		}
		return nil
	}, m.d.Record)
}

// perReport is the number of items in one change of the metadata. A conflict repeats all of them.
const perReport = 500

// report changes the definitions of items to what this broker has.
func (m *Master) report(ctx context.Context, list []*compared) error {
	all, uniform := m.brokerGroups()
	var ops []metadata.Op
	var differing []string
	size := 0
	for n, c := range list {
		d := cmp.Or(c.definition, &metadata.Definition{Groups: []string{}})
		op := metadata.Drop(c.kind, c.name)
		if c.local != nil {
			d.Set(m.d.Group, c.local, all)
			op = put(c.item, d, all, uniform)
		} else if d.Remove(m.d.Group, all) {
			op = put(c.item, d, all, uniform)
		}
		if len(op.Value) > metadata.MaxValue {
			m.d.Logger.Warn("settings are too large for the cluster's metadata, and stay at this broker", "name", c.key(), "bytes", len(op.Value))
			continue
		}
		if size += len(op.Value); size > metadata.MaxChange/2 {
			return cmp.Or(m.report(ctx, list[:n]), m.report(ctx, list[n:]))
		}
		if c.agreed == nil && c.local != nil && len(d.Except) > 0 {
			differing = append(differing, c.key())
		}
		ops = append(ops, op.If(c.revision))
	}
	if _, err := m.d.Store.Change(ctx, ops...); err != nil {
		return err
	}
	if len(differing) > 0 {
		m.d.Logger.Warn("topics or groups have different settings on different brokers, and keep them: 'goddard cluster export' shows them",
			"count", len(differing), "first", differing[:min(len(differing), 20)])
	}
	m.agree(list, func(c *compared) []byte { return c.local })
	return nil
}

// put returns the Op that stores a definition. A consumer group that all broker groups have is also meant for later ones. A topic is not:
// further queues would change the order of its messages.
func put(i item, d *metadata.Definition, all []string, uniform bool) metadata.Op {
	if i.kind == metadata.Groups && uniform && !slices.ContainsFunc(all, func(g string) bool { return d.On(g) == nil }) {
		d.Groups = nil
	}
	return metadata.Put(i.kind, i.name, d)
}

// brokerGroups returns the broker groups that follow the metadata, and whether all of them have the cluster name of this broker.
func (m *Master) brokerGroups() (names []string, uniform bool) {
	return brokerGroups(m.d.Store, m.d.Cluster, m.d.Group)
}

func brokerGroups(s *metadata.Store, cluster, own string) (names []string, uniform bool) {
	clusters := s.BrokerGroups()
	clusters[own] = cluster
	return slices.Sorted(maps.Keys(clusters)), !slices.ContainsFunc(slices.Collect(maps.Values(clusters)), func(other string) bool { return other != cluster })
}
