// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package purge

// How purges are saved and copied. See the contract in package state.

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/store"
)

// table saves and replicates the result of Store.Purges, by topic name. Service.purging orders the changes of a master.
type table struct {
	*Deps
	byTopic statemap.Map[store.Purge]
}

// open reads the file, and adds the table to the state of the broker.
func (t *table) open() (err error) {
	d := statemap.Deps{Logger: t.Logger, FS: t.FS, Dir: filepath.Join(t.Root, "config"), Term: t.State.Term()}
	t.byTopic, err = statemap.Open(d, statemap.Options[store.Purge]{
		Spec:    statemap.Spec{Name: "purges", Kind: statelog.Purge, File: "purges.json", NoJournal: true},
		Layout:  statemap.Object[store.Purge](),
		Size:    func(p *store.Purge) int { return 32 * (len(p.KeptFrom) + len(p.Trimmed)) },
		Merge:   merge,
		Changed: t.passToStore,
	})
	if err != nil {
		return err
	}
	c := t.byTopic.Component()
	c.Rebuild = func() error { return errors.New("without the file, purged messages would be delivered again") }
	c.Open = func() error { return t.confine(t.Store.LogEnd()) }
	c.Lead = c.Open
	c.Cut = t.confine
	t.State.Add(c)
	return nil
}

func (t *table) passToStore(c statemap.Change[store.Purge]) {
	all := map[string]store.Purge{}
	maps.Copy(all, t.Store.Purges())
	for topic, purge := range c {
		if purge == nil {
			delete(all, topic)
		} else {
			all[topic] = *purge
		}
	}
	t.Store.SetPurges(all)
}

// merge keeps an older purge from replacing a newer one. A purge without any position removes the topic from the table.
func merge(old, next *store.Purge) *store.Purge {
	if next.End() == 0 {
		return nil
	}
	return new(combine(*cmp.Or(old, new(store.Purge)), *next))
}

// combine returns the purge that removes the messages of two purges. For a queue in which both end at the same position, it
// has the queue offset of preferred.
func combine(other, preferred store.Purge) store.Purge {
	both := store.Purge{Position: max(other.Position, preferred.Position), KeptFrom: map[int32]int64{}}
	for _, p := range []store.Purge{other, preferred} {
		for id, position := range p.Trimmed {
			if position <= both.Below(id) {
				continue
			}
			if both.Trimmed == nil {
				both.Trimmed = map[int32]int64{}
			}
			both.Trimmed[id] = position
		}
	}
	for _, p := range []store.Purge{other, preferred} {
		for id, offset := range p.KeptFrom {
			if p.Below(id) == both.Below(id) {
				both.KeptFrom[id] = offset
			}
		}
	}
	if len(both.KeptFrom) == 0 { // The file leaves the field out then, as in earlier releases.
		both.KeptFrom = nil
	}
	return both
}

// commit adds a purge at the master, and blocks until it is on disk and the replicas have it. After an error, the purge
// may be in effect, and may be lost in a failover. If the topic already has a newer purge, commit writes that purge
// again, because its first record may not be committed.
func (t *table) commit(topic string, purge store.Purge) error {
	if err := t.State.Term().Prepare(statelog.Purge); err != nil {
		return err
	}
	change := t.obsolete()
	change[topic] = new(combine(purge, t.Store.Purges()[topic]))
	record, err := t.byTopic.Change(change)
	if err != nil {
		return err
	}
	if err := record.Wait(); err != nil {
		return err
	}
	if err := t.Store.Sync(); err != nil {
		return fmt.Errorf("save the purge of topic %s: %w", topic, err)
	}
	return t.byTopic.Flush()
}

// obsolete returns a change that removes the deleted topics whose purged messages have left the log. An existing topic
// keeps its entry, because the tier or the log of a replica may still have the messages.
func (t *table) obsolete() statemap.Change[store.Purge] {
	change := statemap.Change[store.Purge]{}
	begin, _ := t.Store.LogRange()
	for topic, purge := range t.Store.Purges() {
		if purge.End() <= begin && !t.Topics.Exists(topic) {
			change[topic] = nil
		}
	}
	return change
}

// confine lowers the purge positions that lie beyond the physical offset end, from which the log may continue with new
// messages. Brokers call it at startup and when the master changes.
//
// For example, a topic is purged up to position 1000, and after a power cut the log ends at 900. The position becomes
// 900, so that new messages between 900 and 1000 are not hidden.
func (t *table) confine(end int64) error {
	lowered := t.byTopic.Rewrite(func(_ string, old *store.Purge) *store.Purge {
		if old.End() <= end {
			return old
		}
		purge := *old
		purge.Position = min(purge.Position, end)
		purge.Trimmed = maps.Clone(purge.Trimmed)
		for id, position := range purge.Trimmed {
			purge.Trimmed[id] = min(position, end)
		}
		return &purge
	})
	if !lowered {
		return nil
	}
	// The log of a slave may only be lagging behind, so a slave asks its master for the table again. If the master
	// still has a higher position, that position is correct, and the slave returns to it.
	t.State.CopyAgain()
	return t.byTopic.Flush()
}
