// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

// Deletions of which a master learns late: after a time without the controllers, or when the name is in use again. They remove only what the
// broker group has stored while its metadata was known to be current, see freshness.go.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Log is the message store of the broker, see store.Store.
type Log interface {
	LogEnd() int64
	LogRange() (begin, end int64)
	EachRecord(from int64, use func(*message.Record) bool) error
	HideBefore(topic string, physicalOffset int64)
	// WaitCommitted blocks until all messages that were appended so far are committed, so that EachRecord finds them.
	WaitCommitted() error
}

// lateDeletion is the deletion of a topic, or of a consumer group with its retry topic.
type lateDeletion struct {
	*compared
	from int64 // physical offset: messages from here on may have been sent after the deletion
	used bool  // there are such messages
}

// lateDeletions returns those of some deletions that are late, by the topic that they would remove.
func (m *Master) lateDeletions(deleted []*compared) map[string]*lateDeletion {
	late := map[string]*lateDeletion{}
	for _, c := range deleted {
		from, stale := m.currentUntil()
		if c.origin.Source != "" { // earlier controllers have decided it. Without a marker, nothing is known
			from, _ = m.d.Agreements.marker(formerKey(hashOf([]byte(c.origin.Source))))
			stale = true
		}
		switch again := c.definition != nil; {
		case c.kind == metadata.Topics && (again || stale):
			late[c.name] = &lateDeletion{compared: c, from: max(from, c.since)}
		case again && stale:
			late[protocol.RetryTopic(c.name)] = &lateDeletion{compared: c, from: from}
		}
	}
	return late
}

// removeUnused removes deleted items, and returns them. It keeps those that have messages which may have been sent
// after their deletion.
func (m *Master) removeUnused(deleted []*compared) ([]*compared, error) {
	late := m.lateDeletions(deleted)
	if len(late) == 0 {
		return deleted, m.remove(deleted)
	}
	begin, end := m.d.Log.LogRange()
	tiered := m.d.Topics.Tiered()
	for name, d := range late {
		_, archived := tiered[name]
		d.used = (archived || m.compacted(name)) && d.from < begin // later messages may have left the log
	}
	if err := m.findUse(late, begin); err != nil {
		return nil, err
	}
	// A message that arrives between the search and the removal would be lost. So sends are refused, and the rest of the log is searched.
	acceptSends := m.d.Topics.RefuseSends(unusedTopics(late))
	defer acceptSends()
	if err := m.d.Log.WaitCommitted(); err != nil {
		return nil, err
	}
	if err := m.findUse(late, end); err != nil {
		return nil, err
	}
	kept := map[*compared]bool{}
	for name, d := range late {
		if kept[d.compared] = d.used; d.used {
			_, archived := tiered[name]
			if err := m.keep(d, archived); err != nil {
				return nil, err
			}
		}
	}
	unused := slices.DeleteFunc(slices.Clone(deleted), func(c *compared) bool { return kept[c] })
	return unused, m.remove(unused)
}

// compacted reports whether a topic is compacted, so that its messages outlive the log.
func (m *Master) compacted(name string) bool {
	c := m.d.Topics.Get(name)
	return c != nil && c.CleanupPolicy == topic.Compaction
}

// findUse sets lateDeletion.used, by the log from a physical offset on. Timed, delayed and half messages count for their real topic.
//
// If nobody has created the topic again, it returns only for a message that is younger than the deletion by the clocks of the servers.
// Otherwise the last messages before a network failure would bring it back.
func (m *Master) findUse(late map[string]*lateDeletion, begin int64) error {
	from, open := int64(math.MaxInt64), 0
	for _, d := range late {
		if !d.used {
			from, open = min(from, d.from), open+1
		}
	}
	if open == 0 {
		return nil
	}
	err := m.d.Log.EachRecord(max(from, begin), func(r *message.Record) bool {
		d := late[string(r.Topic)]
		if d == nil && protocol.IsSystemTopic(string(r.Topic)) {
			target, _ := message.FindProperty(r.Properties, message.PropRealTopic)
			d = late[string(target)]
		}
		if d != nil && !d.used && r.PhysicalOffset >= d.from && (d.definition != nil || r.StoreTimestamp >= d.deletedAt) {
			d.used, open = true, open-1
		}
		return open > 0
	})
	if err != nil {
		return fmt.Errorf("look for new messages of deleted topics: %w", err)
	}
	return nil
}

// unusedTopics returns the names of the topics that are about to be removed.
func unusedTopics(late map[string]*lateDeletion) (names []string) {
	for name, d := range late {
		if !d.used && d.topic != nil {
			names = append(names, name)
		}
	}
	return names
}

// keep makes a deleted item the new one of its name. The queues of a topic continue, and stay readable also if the new topic has fewer.
// Its old messages are hidden, unless some are in the tiered store, or new sends may have been acknowledged as their duplicates.
func (m *Master) keep(d *lateDeletion, tiered bool) error {
	agreed := d.local // so the next comparison takes the definition
	if old := d.topic; old != nil {
		next, err := metadata.TopicConfig(d.name, d.desired)
		if err != nil { // the definition does not include this broker group
			next = old.Clone()
		}
		next.ReadQueueNums = max(next.ReadQueueNums, old.ReadQueueNums)
		if err := m.d.Topics.Swap([]topic.Replacement{{Old: m.d.Topics.Get(d.name), New: next}}); err != nil {
			return err
		}
		if start, _ := m.d.Agreements.marker(startPrefix + d.name); !tiered && old.Dedup.Window == 0 {
			m.mark(startPrefix+d.name, max(start, d.from))
		}
		if d.desired != nil {
			agreed = d.desired // so the next comparison reports a difference
		}
	}
	m.agree([]*compared{d.compared}, func(*compared) []byte { return agreed })
	m.d.Logger.Warn("this broker group has learned of a deletion late, and keeps the messages that it has acknowledged meanwhile: delete again if they are not needed",
		"name", d.key(), "from_offset", d.from)
	return nil
}

// AwaitDeletion blocks until the broker has applied the deletion at a position. A request that asks for this may arrive late, so the name alone
// decides nothing. If the deletion is the present state, remove is called, which also removes what the metadata has never had.
func (m *Master) AwaitDeletion(ctx context.Context, kind metadata.Kind, name string, p metadata.Position, remove func() error) error {
	if err := m.d.Store.WaitFor(ctx, p); err != nil {
		return err
	}
	if removed, err := m.removeIfDeleted(ctx, item{kind, name}, p, remove); removed || err != nil {
		return err
	}
	return m.nextRound(ctx)
}

// removeIfDeleted calls remove if the deletion at a position is the present state of an item, and reports whether it did. Unlike Remove, it
// leaves nothing to report: the item may be created again while remove waits for a slow disk, and that definition must stay.
func (m *Master) removeIfDeleted(ctx context.Context, i item, p metadata.Position, remove func() error) (bool, error) {
	m.rounds.Lock()
	defer m.rounds.Unlock()
	if err := ctx.Err(); err != nil { // the tool has stopped waiting, and clients may use the name again
		return false, err
	}
	if e, exists := m.d.Store.Get(i.kind, i.name); exists || e.Revision > p.Revision || m.stale() {
		return false, nil
	}
	defer m.Changed(i.kind, i.name)
	if err := remove(); err != nil {
		return false, err
	}
	m.setAgreement(i.key(), nil)
	return true, m.d.Save()
}

// ErrMayBeDeleted is wrapped by the error of PrepareNewTopic.
var ErrMayBeDeleted = errors.New("this broker has a topic of that name, and cannot ask the controllers whether that " +
	"topic was deleted: repeat the command when 'goddard cluster describe' shows no problem")

// PrepareNewTopic must be called before this master creates a topic without a decision of the controllers.
//
// The master may still have an earlier topic of the same name, because it has missed the deletion of that topic. The
// creation would then seem to succeed, and the late deletion would remove the topic again. So PrepareNewTopic first
// applies all changes that the master has missed. It returns an error if the controllers do not answer.
func (m *Master) PrepareNewTopic(ctx context.Context, name string) error {
	agreed := m.d.Agreements.get(item{metadata.Topics, name}.key())
	if !m.Active() || agreed == nil || m.d.Topics.Get(name) == nil {
		return nil
	}
	err := m.d.Store.Sync(ctx)
	if err == nil {
		err = m.nextRound(ctx)
	}
	if err != nil {
		return fmt.Errorf("topic %s: %w (%w)", name, ErrMayBeDeleted, err)
	}
	return nil
}
