// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package learnt stores small facts that a master has learnt from its clients, such as that a group is abandoned. They
// protect messages, so they must survive a restart and a failover. Replicas, mirrors and backups have them too.
//
// A fact is a text under a [Key]. It goes with the topic or the consumer group that its key names. The package that
// learns a fact also decides when else it ends.
//
// The facts need data format 11. Until that upgrade is finished, they stay in the master's memory. Their state records
// are inside marks, so they do not raise the format of a store, and Java's slaves can still copy a new one.
//
// RocketMQ has no counterpart.
package learnt

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// RecordKind is the kind of the state records, and the name of the file without ".json".
	RecordKind = "learnt"

	maxBytes     = 64 << 20               // Beyond this memory, no further fact is learnt.
	saveInterval = 200 * time.Millisecond // The file is written at most this often.
	retryPause   = time.Second            // Changes that could not be recorded are tried again after this time.
	recordKeys   = 1000                   // A record that repeats changes has at most so many.
)

// Key names a fact. Topic, Group and Name may be empty. Topic must not be a light message queue.
type Key struct {
	Kind  Kind
	Topic string
	Group string
	// Name tells apart several facts of a kind about one topic and group.
	Name string
}

// encode returns KIND@TOPIC@GROUP@NAME. Only the last part can have an @.
func (k Key) encode() string { return string(k.Kind) + "@" + k.Topic + "@" + k.Group + "@" + k.Name }

func decodeKey(text string) (k Key) {
	kind, text, _ := strings.Cut(text, "@")
	k.Kind = Kind(kind)
	k.Topic, text, _ = strings.Cut(text, "@")
	k.Group, k.Name, _ = strings.Cut(text, "@")
	return k
}

// Deps holds the dependencies of a Table.
type Deps struct {
	Logger *slog.Logger
	FS     vfs.FS
	Dir    string // is the config directory
	Format *dataformat.Gate
	State  *state.State
	// Refusal returns why the master must not write to its log now, or nil. It must not block.
	Refusal func() *protocol.Error
}

// Table holds the facts of a broker. All methods may be called concurrently.
type Table struct {
	d       Deps
	facts   *statemap.Map[string]
	flush   func() error
	changed chan struct{} // has an element after a change at the master

	mu vsync.Mutex // is held during a change at the master
	// recorded is set by the log when it has taken a change.
	recorded bool
	// unrecorded has the keys whose latest change the slaves lack.
	unrecorded map[string]struct{}
	full       faultlog.Fault
}

// Open reads the file, and adds the table to the broker's state.
func Open(d Deps) *Table {
	t := &Table{d: d, changed: make(chan struct{}, 1), unrecorded: map[string]struct{}{}}
	t.facts = statemap.Open(statemap.Options[string]{
		Name:   "learnt facts",
		Kind:   RecordKind,
		Size:   func(value *string) int { return len(*value) },
		Logger: d.Logger,
		FS:     d.FS,
		Dir:    d.Dir,
		Log:    log{t},
	})
	c := t.facts.Component()
	t.flush = c.Flush
	c.Run = t.run
	c.RemoveTopic = func(name string) {
		if !protocol.IsLMQ(name) { // These have no facts, and expire in large numbers.
			t.facts.RemoveIf(func(key string, _ *string) bool { return decodeKey(key).Topic == name })
		}
	}
	c.RemoveGroup = func(name string, _ bool) {
		t.facts.RemoveIf(func(key string, _ *string) bool { return decodeKey(key).Group == name })
	}
	d.State.Add(c)
	return t
}

// Durable reports whether facts are stored. Until then, a missing fact proves nothing, because an earlier master may
// have known it.
func (t *Table) Durable() bool { return t.d.Format.Finished() >= dataformat.V11 }

// Get returns the value of a fact.
func (t *Table) Get(k Key) (value string, ok bool) {
	if found := t.facts.Get(k.encode()); found != nil {
		return *found, true
	}
	return "", false
}

// Of returns all facts of a kind. It visits the whole table.
func (t *Table) Of(kind Kind) map[Key]string {
	prefix := string(kind) + "@"
	found := map[Key]string{}
	for key, value := range t.facts.Each {
		if strings.HasPrefix(key, prefix) {
			found[decodeKey(key)] = *value
		}
	}
	return found
}

// Set stores a fact at the master, and does nothing at a slave. It does not block, and is cheap if nothing changes.
func (t *Table) Set(k Key, value string) {
	if old, ok := t.Get(k); !ok || old != value {
		t.change(k.encode(), &value)
	}
}

// Delete ends a fact, and is otherwise like Set.
func (t *Table) Delete(k Key) {
	if _, ok := t.Get(k); ok {
		t.change(k.encode(), nil)
	}
}

// Sync blocks until the facts so far are on disk, and committed like messages. Until Durable, it returns nil at once.
func (t *Table) Sync() error {
	if !t.Durable() {
		return nil
	}
	if refusal := t.d.Refusal(); refusal != nil {
		return refusal
	}
	t.recordAgain()
	if err := t.flush(); err != nil {
		return err
	}
	return t.d.State.WaitCommitted()
}

// change sets a key, or removes it if value is nil.
func (t *Table) change(key string, value *string) {
	if !t.d.State.Leads() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if value != nil && t.facts.Get(key) == nil && t.facts.Bytes() >= maxBytes {
		t.full.Failed(t.d.Logger, slog.LevelWarn, "the table of learnt facts is full: delete unused topics and groups", "fact", key)
		return
	}
	t.applyLocked(map[string]*string{key: value})
	background.Notify(t.changed)
}

// applyLocked changes the map, and notes whether the slaves get the change. A nil value removes its key.
func (t *Table) applyLocked(values map[string]*string) {
	c := statemap.Change[string]{Set: map[string]*string{}}
	for key, value := range values {
		if value == nil {
			c.Removed = append(c.Removed, key)
		} else {
			c.Set[key] = value
		}
	}
	t.recorded = false
	t.facts.Change(c)
	for key, value := range values {
		// Until the facts are stored, no slave has the one that was removed.
		if t.recorded || (value == nil && !t.Durable()) {
			delete(t.unrecorded, key)
		} else {
			t.unrecorded[key] = struct{}{}
		}
	}
}

// recordAgain records the changes that the log has not taken, and reports whether none is left.
func (t *Table) recordAgain() (done bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.unrecorded) > 0 && t.mayRecord() {
		for keys := range slices.Chunk(slices.Collect(maps.Keys(t.unrecorded)), recordKeys) {
			values := map[string]*string{}
			for _, key := range keys {
				values[key] = t.facts.Get(key)
			}
			t.applyLocked(values)
		}
	}
	return len(t.unrecorded) == 0
}

func (t *Table) mayRecord() bool { return t.Durable() && t.d.Refusal() == nil }

// run saves the changes of a master until ctx ends. A master without slaves has them nowhere else.
func (t *Table) run(ctx context.Context) error {
	var failed faultlog.Fault
	for {
		done := t.recordAgain()
		err := t.flush()
		if err != nil {
			failed.FailedBecause(t.d.Logger, slog.LevelWarn, "cannot save the learnt facts, retrying", err)
		} else {
			failed.Resolved(t.d.Logger, "the learnt facts are saved again")
		}
		if !done || err != nil {
			sleep.For(ctx, retryPause)
		} else if sleep.For(ctx, saveInterval) {
			select {
			case <-ctx.Done():
			case <-t.changed:
			}
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// log implements statemap.Log. Its Record is called with Table.mu held.
type log struct{ t *Table }

func (l log) Finished() bool { return l.t.Durable() }

func (l log) Record(kind string, change []byte) {
	if l.t.mayRecord() {
		l.t.d.State.OptionalRecorder(kind)(change)
		l.t.recorded = true
	}
}
