// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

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
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Deps holds the dependencies of a Master.
type Deps struct {
	Logger *slog.Logger
	Store  *metadata.Store
	// Cluster and Group are the cluster name and the broker name of this broker.
	Cluster, Group string
	// Controlled is true if controllers elect the master of the broker group. Otherwise a Master does nothing.
	Controlled bool
	// Admit, if set, checks a change before Define has it decided. It returns operations to add to the change.
	Admit func(ops []metadata.Op) ([]metadata.Op, error)

	Topics     *topic.Table
	Groups     *group.Table
	Agreements *Agreements
	Log        Log

	// Save blocks until all changes of Topics, Groups and Agreements would survive a failure of this broker.
	Save func() error

	RemoveTopics func(names []string) error
	RemoveGroup  func(name string, offsets bool) error

	// Import passes the settings of this broker group to new controllers, see Settings.Import. It is called again until
	// it succeeds.
	Import func(ctx context.Context, first bool) error
}

// Master compares the topics and consumer groups of a master with their definitions in the cluster's metadata. Run does
// this in rounds. The other methods may be called at any time.
type Master struct {
	d    Deps
	wake chan struct{}
	// started is true once Run has begun to collect changes.
	started atomic.Bool
	// ready is true if the last round has succeeded.
	ready atomic.Bool
	fresh freshness

	// rounds is held from the start of a comparison until its result is in the tables. Remove holds it, too. It is
	// locked before mu.
	rounds vsync.Mutex

	mu vsync.Mutex
	// pending holds the topics and groups that the next round has to compare.
	pending map[item]struct{}
	// waiting holds the channels of the callers that wait for the end of the next round.
	waiting []chan<- error
	// overruled holds, for each topic or group, the decisions that its last report has replaced.
	overruled map[item]overruled
}

// NewMaster returns a Master. It compares nothing until Run is called.
func NewMaster(d Deps) *Master {
	d.Agreements.hideIn(d.Log)
	return &Master{
		d:         d,
		fresh:     freshness{wake: make(chan struct{}, 1)},
		wake:      make(chan struct{}, 1),
		pending:   map[item]struct{}{},
		overruled: map[item]overruled{},
	}
}

// Controlled returns Deps.Controlled.
func (m *Master) Controlled() bool { return m.d.Controlled }

// Active reports whether this broker follows the cluster's metadata whenever it is the master.
func (m *Master) Active() bool { return m.d.Controlled && m.d.Store.Shared() }

// Changed must be called after topics or consumer groups of the broker were created, changed or deleted. It does not
// block.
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

// Remove deletes a topic or consumer group at this broker, by calling remove. It first records that an administrator
// has asked for the deletion. Otherwise the master would create the topic or group again from its definition.
func (m *Master) Remove(kind metadata.Kind, name string, remove func() error) error {
	i := item{kind, name}
	e, defined := m.d.Store.Get(kind, name)
	// Without controllers, a definition can only come from a backup. If it stayed, the topic or group would be created
	// again when the server becomes a cluster.
	if defined && !m.d.Controlled {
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
		// The deletion has failed, so the old agreement is restored. Otherwise a deletion for the whole cluster would
		// count as applied, and the next round would report the topic or group as created again.
		m.setAgreement(i.key(), before)
	}
	m.rounds.Unlock()
	m.Changed(kind, name)
	return err
}

// reportWait is the longest time that the response to an administrator waits for the controllers.
const reportWait = time.Second

// Report waits up to reportWait until the controllers have the changes of this broker, so that the next change for the
// whole cluster builds on them. It returns at once if the last round has failed, for example because the controllers do
// not answer.
func (m *Master) Report(ctx context.Context) {
	if m.ready.Load() {
		ctx, cancel := context.WithTimeout(ctx, reportWait)
		defer cancel()
		_ = m.nextRound(ctx) // After an error, a later round reports the change.
	}
}

// Await blocks until the tables of the master and of its slaves reflect all changes of the metadata up to the position
// p.
func (m *Master) Await(ctx context.Context, p metadata.Position) error {
	if err := m.d.Store.WaitFor(ctx, p); err != nil {
		return err
	}
	return m.nextRound(ctx)
}

// nextRound starts a new round, blocks until that round has ended, and returns its error.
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

// These constants are the pauses after a round has failed.
const (
	retryPause = time.Second
	// refusedPause applies if the controllers have refused the change, usually because the metadata is full.
	refusedPause = 30 * time.Second
)

// Run compares the tables with the metadata until ctx ends. It must run while the broker is the master.
func (m *Master) Run(ctx context.Context) error {
	if !m.d.Controlled {
		return nil
	}
	return background.RunAll(ctx, m.runRounds, m.confirm)
}

// runRounds runs a round whenever the metadata or the tables have changed, and repeats a round that has failed.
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
		retry = nil
		if !m.d.Store.Shared() {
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
			fault.FailedBecause(m.d.Logger, slog.LevelWarn,
				"topics and groups of this broker may differ from the cluster's metadata, retrying", err)
			m.postponeChanges()
			retry = time.After(retryPause)
			if errors.Is(err, metadata.ErrInvalid) {
				retry = time.After(refusedPause)
			}
		}
	}
}

// postponeChanges drops the wakeup for changes that were made during a failed round, so that they wait for the retry.
// It keeps the wakeup if a request is waiting. The failed round may itself have changed a table, and would otherwise be
// repeated without a pause.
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

// start marks all topics, consumer groups and agreements as pending, so that the first round compares everything.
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

// round compares the pending topics and groups with their definitions. After an error, they stay pending.
func (m *Master) round(ctx context.Context, watcher *metadata.Watcher) (err error) {
	// This server's copy of the metadata may be older than what the last master has applied. It may also have a
	// deletion, but not yet the creation that has followed. So the copy is brought up to date first.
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
	items := slices.SortedFunc(maps.Keys(m.pending), func(a, b item) int {
		return cmp.Or(cmp.Compare(b.kind, a.kind), cmp.Compare(a.name, b.name))
	})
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
	toReport, err := m.follow(ctx, items)
	for part := range slices.Chunk(toReport, perReport) {
		for err == nil && len(part) > 0 {
			err = m.report(ctx, part)
			if !errors.Is(err, metadata.ErrConflict) {
				break
			}
			// Other masters report the same topics. A random pause makes another conflict less likely.
			background.Wait(ctx, rand.N(10*time.Millisecond), nil)
			part, err = m.follow(ctx, itemsOf(part))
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

// sort compares each item with its definition, and groups the results by the action that they require.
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

// follow changes the tables as the definitions of the items require. It returns the items whose local state has to be
// reported to the controllers instead.
func (m *Master) follow(ctx context.Context, items []item) (toReport []*compared, err error) {
	m.rounds.Lock()
	defer m.rounds.Unlock()
	by := m.sort(items)
	if deleted := by[remove]; len(deleted) > 0 {
		unused, err := m.removeUnused(deleted)
		if err != nil {
			return nil, err
		}
		m.agree(unused, func(*compared) []byte { return nil })
		for a, list := range m.sort(itemsOf(deleted)) {
			by[a] = append(by[a], list...)
		}
	}
	if taken := by[take]; len(taken) > 0 {
		if err := m.take(ctx, taken); err != nil {
			return nil, err
		}
		m.d.Logger.Info("topics and groups were created or changed as in the cluster's metadata", "count", len(taken),
			"first", taken[0].key())
		for _, c := range taken {
			if now := m.d.Topics.Get(c.name); c.kind == metadata.Topics && now != nil {
				c.since = now.Since
			}
			// Compare the item again. If the table has kept other settings than those of the definition, they are then
			// reported.
			m.Changed(c.kind, c.name)
		}
	}
	m.agree(slices.Concat(by[take], by[agree], by[forget]), func(c *compared) []byte { return c.desired })
	m.noteOverruled(by[report], by[forget])
	return slices.Concat(by[report], by[reportRemoval]), nil
}

// agree stores a new agreement for each item in list. The function settings returns the agreed settings of an item, or
// nil to drop its agreement.
func (m *Master) agree(list []*compared, settings func(*compared) []byte) {
	keys := make([]string, len(list))
	byKey := make(map[string]*compared, len(list))
	for i, c := range list {
		keys[i] = c.key()
		byKey[c.key()] = c
	}
	source := m.source()
	m.d.Agreements.update(keys, func(key string, old *agreement) *agreement {
		c := byKey[key]
		switch agreed := settings(c); {
		case old != c.agreed: // Remove has changed the agreement since the comparison.
			return old
		case agreed != nil:
			return &agreement{
				Hash:      hashOf(agreed),
				DeletedAt: c.deletedAt,
				Since:     c.since,
				Source:    source,
				Revision:  c.revision,
			}
		}
		return nil
	})
}

// perReport is the number of items in one change of the metadata. After a conflict, all of these items are compared
// again.
const perReport = 500

// errReplaced is the error of a round in which a former master has changes to report.
var errReplaced = errors.New("the controllers no longer list this broker as the master of its group, " +
	"so its changes are left to the next master")

// report changes the definitions of the listed items, so that they match what this broker has.
//
// A master that was replaced must not report, because it would undo the changes of its successor:
//
//  1. The master is cut off, and changes a topic. It cannot report the change.
//  2. The controllers elect another master, which changes the topic again and reports that.
//  3. The network recovers. The old master gets the new definition before it learns of its new role. Both sides have
//     changed, so it reports its own settings, and the new master takes them.
//
// So report checks who the master is, after the items were compared. If this broker is still the master, the compared
// revisions are older than any report of a successor, and such a report makes this one fail with a conflict.
func (m *Master) report(ctx context.Context, list []*compared) error {
	if m.d.Store.MasterReplaced(m.d.Group) {
		return errReplaced
	}
	all, uniform := m.brokerGroups()
	var ops []metadata.Op
	var differing []string
	size := 0
	for n, c := range list {
		d := cmp.Or(c.definition, &metadata.Definition{Groups: []string{}})
		if c.definition == nil && c.topic != nil && c.topic.AutoCreated {
			d.AutoCreated = m.d.Store.Now().UnixMilli()
		}
		op := metadata.Drop(c.kind, c.name)
		if c.local != nil {
			d.Set(m.d.Group, c.local, all)
			op = put(c.item, d, all, uniform)
		} else if d.Remove(m.d.Group, all) {
			op = put(c.item, d, all, uniform)
		}
		if len(op.Value) > metadata.MaxValue {
			m.d.Logger.Warn("settings are too large for the cluster's metadata, and stay at this broker", "name",
				c.key(), "bytes", len(op.Value))
			continue
		}
		size += len(op.Value)
		if size > metadata.MaxChange/2 {
			return cmp.Or(m.report(ctx, list[:n]), m.report(ctx, list[n:]))
		}
		if c.agreed == nil && c.local != nil && len(d.Except) > 0 {
			differing = append(differing, c.key())
		}
		ops = append(ops, op.If(c.revision))
	}
	if _, err := m.d.Store.Change(ctx, ops...); err != nil {
		if errors.Is(err, metadata.ErrUnavailable) {
			m.markChanged(list)
		}
		return err
	}
	if len(differing) > 0 {
		m.d.Logger.Warn("topics or groups have different settings on different brokers, and keep them: "+
			"'goddard cluster export' shows them",
			"count", len(differing), "first", differing[:min(len(differing), 20)])
	}
	m.agree(list, func(c *compared) []byte { return c.local })
	return nil
}

// markChanged records in the agreements that the listed items have changed at this broker. It is called after a report
// that got no response, and which the controllers may have stored nevertheless.
//
// An administrator may then restore the agreed settings at this broker. Without the mark, only the definition would
// seem to have changed, and the master would take the settings of its own outdated report.
func (m *Master) markChanged(list []*compared) {
	for _, c := range list {
		if c.agreed == nil || c.local == nil || hashOf(c.local) == c.agreed.Hash {
			continue
		}
		m.d.Agreements.update([]string{c.key()}, func(_ string, old *agreement) *agreement {
			if old != c.agreed { // Remove has changed the agreement since the comparison.
				return old
			}
			marked := *old
			marked.Hash = changedHash
			return &marked
		})
	}
}

// put returns the Op that stores a definition. If all broker groups have a consumer group, its definition also applies
// to broker groups that are added later. This is not done for a topic, because more queues would change the order of
// its messages.
func put(i item, d *metadata.Definition, all []string, uniform bool) metadata.Op {
	if i.kind == metadata.Groups && uniform &&
		!slices.ContainsFunc(all, func(g string) bool { return d.On(g) == nil }) {
		d.Groups = nil
	}
	return metadata.Put(i.kind, i.name, d)
}

// brokerGroups returns the names of the broker groups that follow the metadata. uniform is true if all of them have the
// same cluster name as this broker.
func (m *Master) brokerGroups() (names []string, uniform bool) {
	return brokerGroups(m.d.Store, m.d.Cluster, m.d.Group)
}

func brokerGroups(s *metadata.Store, cluster, own string) (names []string, uniform bool) {
	clusters := s.BrokerGroups()
	clusters[own] = cluster
	uniform = !slices.ContainsFunc(slices.Collect(maps.Values(clusters)), func(other string) bool {
		return other != cluster
	})
	return slices.Sorted(maps.Keys(clusters)), uniform
}
