// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package purge

// How purges are saved and copied. See the contract in package state.

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

const (
	recordKind = "purge"
	fileName   = "purges.json"
	pageSize   = 20_000 // is the number of topics and queues at which a page ends
)

// byTopic holds purges by topic name. It is the content of the file, of a page and of a state record. In a state
// record, the position 0 removes the topic from the table.
type byTopic map[string]store.Purge

func (p byTopic) encode() []byte { return javajson.Marshal(p, javajson.Standard) }

func decode(content []byte) (p byTopic, err error) {
	if err := javajson.Unmarshal(content, &p); err != nil {
		return nil, fmt.Errorf("decode the purges of topics: %w", err)
	}
	return p, nil
}

// table saves and replicates the result of Store.Purges.
type table struct {
	*Deps
	mu      vsync.Mutex // is held while the purges are replaced
	saving  vsync.Mutex // is held while the file is written
	unsaved atomic.Bool // is true if the file lacks a change
}

// open reads the file, and adds the table to the state of the broker.
func (t *table) open() error {
	_, err := statefile.Load(t.FS, t.path(), func(content []byte) error { return t.restore([][]byte{content}) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the purges of topics: %w", err)
	}
	t.unsaved.Store(false)
	confineToLog := func() error { return t.confine(t.Store.LogEnd()) }
	t.State.Add(state.Component{
		Name:    "purges",
		Kind:    recordKind,
		Apply:   t.apply,
		Page:    t.page,
		Restore: t.restore,
		Files:   []string{fileName},
		Flush:   t.flush,
		Close:   t.flush,
		Rebuild: func() error { return errors.New("without the file, purged messages would be delivered again") },
		Open:    confineToLog,
		Lead:    confineToLog,
		Cut:     t.confine,
		// A topic with a long retention time keeps log files until it is purged.
		FreesSpace: func(kind string) bool { return kind == recordKind },
	})
	return nil
}

func (t *table) path() string { return filepath.Join(t.Root, "config", fileName) }

func (t *table) replaceLocked(all byTopic) {
	if len(all)+len(t.Store.Purges()) > 0 { // A broker that never had a purge has no file.
		t.Store.SetPurges(all)
		t.unsaved.Store(true)
	}
}

// mergeLocked applies a change. An older purge never replaces a newer purge.
func (t *table) mergeLocked(change byTopic) {
	all := byTopic{}
	maps.Copy(all, t.Store.Purges())
	for topic, purge := range change {
		if purge.Position == 0 {
			delete(all, topic)
		} else if purge.Position >= all[topic].Position {
			all[topic] = purge
		}
	}
	t.replaceLocked(all)
}

// commit adds a purge at the master, and blocks until it is on disk and the replicas have it. After an error, the purge
// may be in effect, and may be lost in a failover. If the topic already has a newer purge, commit writes that purge
// again, because its first record may not be committed.
func (t *table) commit(topic string, purge store.Purge) error {
	if err := t.State.StartRecording(); err != nil {
		return err
	}
	change := t.obsolete()
	t.mu.Lock()
	if old := t.Store.Purges()[topic]; old.Position >= purge.Position {
		purge = old
	}
	change[topic] = purge
	t.mergeLocked(change)
	wait := t.State.RecordAndWait(recordKind, change.encode())
	t.mu.Unlock()
	if err := wait(); err != nil {
		return err
	}
	if err := t.Store.Sync(); err != nil {
		return fmt.Errorf("save the purge of topic %s: %w", topic, err)
	}
	return t.flush()
}

// obsolete returns a change that removes the deleted topics whose purged messages have left the log. An existing topic
// keeps its entry, because the tier or the log of a replica may still have the messages.
func (t *table) obsolete() byTopic {
	change := byTopic{}
	begin, _ := t.Store.LogRange()
	for topic, purge := range t.Store.Purges() {
		if purge.Position <= begin && !t.Topics.Exists(topic) {
			change[topic] = store.Purge{}
		}
	}
	return change
}

func (t *table) apply(content []byte, _ int64) error {
	change, err := decode(content)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mergeLocked(change)
	return nil
}

func (t *table) page(after string) (page []byte, next string) {
	all := t.Store.Purges()
	part := byTopic{}
	size := 0
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		if topic <= after {
			continue
		}
		part[topic] = all[topic]
		size += 1 + len(all[topic].KeptFrom)
		if size >= pageSize {
			return part.encode(), topic
		}
	}
	return part.encode(), ""
}

func (t *table) restore(pages [][]byte) error {
	all := byTopic{}
	for _, page := range pages {
		part, err := decode(page)
		if err != nil {
			return err
		}
		maps.Copy(all, part)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.replaceLocked(all)
	return nil
}

// flush writes the file if the table has changed.
func (t *table) flush() error {
	t.saving.Lock()
	defer t.saving.Unlock()
	if !t.unsaved.Swap(false) {
		return nil
	}
	if err := statefile.Write(t.FS, t.path(), byTopic(t.Store.Purges()).encode()); err != nil {
		t.unsaved.Store(true)
		return fmt.Errorf("save the purges of topics: %w", err)
	}
	return nil
}

// confine lowers the purge positions that lie beyond the physical offset end, from which the log may continue with new
// messages. Brokers call it at startup and when the master changes.
//
// For example, a topic is purged up to position 1000, and after a power cut the log ends at 900. The position becomes
// 900, so that new messages between 900 and 1000 are not hidden.
func (t *table) confine(end int64) error {
	t.mu.Lock()
	all := maps.Clone(t.Store.Purges())
	lowered := false
	for topic, purge := range all {
		if purge.Position > end {
			purge.Position = end
			all[topic] = purge
			lowered = true
		}
	}
	if !lowered {
		t.mu.Unlock()
		return nil
	}
	t.replaceLocked(all)
	t.mu.Unlock()
	// The log of a slave may only be lagging behind, so a slave asks its master for the table again. If the master
	// still has a higher position, that position is correct, and the slave returns to it.
	t.State.CopyAgain()
	return t.flush()
}
