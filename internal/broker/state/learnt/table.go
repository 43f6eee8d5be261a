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
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	maxBytes     = 64 << 20               // Beyond this memory, no further fact is learnt.
	saveInterval = 200 * time.Millisecond // The file is written at most this often.
	retryPause   = time.Second            // Changes that could not be recorded are tried again after this time.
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

// Table holds the facts of a broker. All methods may be called concurrently.
type Table struct {
	d       statemap.Deps
	state   *state.State
	facts   statemap.Map[string]
	changed chan struct{} // has an element after a change at the master
	full    faultlog.Fault
}

// Open reads the file, and adds the table to the broker's state.
func Open(d statemap.Deps, s *state.State) *Table {
	t := &Table{d: d, state: s, changed: make(chan struct{}, 1)}
	t.facts = statemap.OpenOptional(d, statemap.Options[string]{
		Spec: statemap.Spec{Name: "learnt facts", Kind: statelog.Learnt, File: "learnt.json", AfterUpgrade: true, MaxBytes: maxBytes},
		Size: func(value *string) int { return len(*value) },
	})
	c := t.facts.Component()
	c.Run = t.run
	c.RemoveTopic = func(name string) {
		if !protocol.IsLMQ(name) { // These have no facts, and expire in large numbers.
			t.facts.RemoveIf(func(key string, _ *string) bool { return decodeKey(key).Topic == name })
		}
	}
	c.RemoveGroup = func(name string, _ bool) {
		t.facts.RemoveIf(func(key string, _ *string) bool { return decodeKey(key).Group == name })
	}
	s.Add(c)
	return t
}

// Durable reports whether facts are stored. Until then, a missing fact proves nothing, because an earlier master may
// have known it.
func (t *Table) Durable() bool { return t.d.Term.Finished(statelog.Learnt) }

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
	if err := t.d.Term.Check(statelog.Learnt); err != nil {
		return err
	}
	if err := t.facts.RecordAgain(); err != nil {
		return err
	}
	if err := t.facts.Flush(); err != nil {
		return err
	}
	return t.state.WaitCommitted()
}

// change sets a key, or removes it if value is nil.
func (t *Table) change(key string, value *string) {
	if !t.d.Term.Leads() {
		return
	}
	// After any other error, run records the change later.
	if _, err := t.facts.Change(statemap.Change[string]{key: value}); errors.Is(err, statemap.ErrFull) {
		t.full.Failed(t.d.Logger, slog.LevelWarn, "the table of learnt facts is full: delete unused topics and groups", "fact", key)
		return
	}
	background.Notify(t.changed)
}

// run saves the changes of a master until ctx ends. A master without slaves has them nowhere else.
func (t *Table) run(ctx context.Context) error {
	var failed faultlog.Fault
	for {
		done := t.facts.RecordAgain() == nil
		err := t.facts.Flush()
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
