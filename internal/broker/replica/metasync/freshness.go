// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

// Sends never wait for the controllers. So a master may store messages for a topic that was deleted and created again
// without its knowledge. Its log then holds messages of both the old and the new topic, and it must remove only the old
// ones. To know which are certainly old, it keeps asking the controllers whether its metadata is current:
//
//	log   ──── stored while the metadata was current ────┬──── possibly for a new topic of the same name ────
//	                                          the end of the log before the last answered question
//
// For example:
//  1. At 10:00, the master notes that its log ends at position 500.
//  2. It then asks the controllers, which confirm that its copy of the metadata is current. So any deletion that the
//     master has not seen yet happens after 10:00.
//  3. At 10:05, the master learns that a topic was deleted and created again.
//  4. The topic's messages before 500 were stored before the deletion, so the master can remove them. It keeps the
//     later ones, because they may belong to the new topic.
//
// A master may crash before it notices that it is cut off. So it saves the position (500 in the example) as a marker,
// together with the agreements, and the next master continues from there. It updates the marker whenever the position
// has moved past a new message, so an idle master writes nothing.

import (
	"context"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Keys of markers in Agreements.
const (
	currentKey   = "current" // until here, the metadata is known to have been current
	staleKey     = "stale"   // from here on, the metadata is not known to have been current
	formerPrefix = "former/" // and an agreement.Source: likewise, for the metadata of earlier controllers
	startPrefix  = "start/"  // and a topic: its messages before were deleted
)

const (
	confirmInterval = 500 * time.Millisecond // between two questions
	confirmTimeout  = time.Second
	staleAfter      = 2 * time.Second // without an answer
)

// freshness is what a master knows about the age of its metadata.
type freshness struct {
	wake chan struct{} // ends the pause between two questions

	mu       vsync.Mutex
	position int64     // the log below was written while the metadata was current
	asked    time.Time // when the last question was sent that got an answer
}

// Lead is called when the broker becomes the master, before it accepts messages.
func (m *Master) Lead() error {
	begin, end := m.d.Log.LogRange()
	m.d.Agreements.update(m.d.Agreements.keys(), func(key string, old *agreement) *agreement {
		switch {
		case strings.HasPrefix(key, startPrefix) && old.Position <= begin && !m.compacted(key[len(startPrefix):]):
			return nil
		case old.Position > end: // the end of the log was lost
			return &agreement{Marker: true, Position: end}
		}
		return old
	})
	position, follows := end, m.d.Controlled && m.d.Agreements.get(importedKey) != nil
	if follows {
		position, _ = m.d.Agreements.marker(currentKey) // without a marker, nothing is known
	}
	m.fresh.mu.Lock()
	m.fresh.position, m.fresh.asked = position, time.Time{}
	m.fresh.mu.Unlock()
	if follows {
		m.markIfStale()
	}
	return nil
}

// currentUntil returns the physical offset below which the log was written while the metadata was known to be current. stale reports whether
// the master has been without answers of the controllers since then.
func (m *Master) currentUntil() (position int64, stale bool) {
	if position, marked := m.d.Agreements.marker(staleKey); marked {
		return position, true
	}
	m.fresh.mu.Lock()
	defer m.fresh.mu.Unlock()
	return m.fresh.position, time.Since(m.fresh.asked) > staleAfter
}

func (m *Master) stale() bool {
	_, stale := m.currentUntil()
	return stale
}

func (m *Master) markIfStale() {
	if position, stale := m.currentUntil(); stale {
		m.mark(staleKey, position)
	}
}

// markCurrent is called when freshness.position has advanced. State records alone do not move the marker, which is a state record itself.
func (m *Master) markCurrent(from, to int64) {
	begin, _ := m.d.Log.LogRange()
	if position, marked := m.d.Agreements.marker(currentKey); !marked || position < begin || from < to && m.mayHaveMessages(from) {
		m.mark(currentKey, to)
	}
}

// mayHaveMessages returns false if the log has only state records from a physical offset on.
func (m *Master) mayHaveMessages(from int64) (found bool) {
	err := m.d.Log.EachRecord(from, func(r *message.Record) bool {
		found = string(r.Topic) != store.StateTopic
		return !found
	})
	return found || err != nil
}

func (m *Master) mark(key string, position int64) {
	m.setAgreement(key, &agreement{Marker: true, Position: position})
}

// setAgreement replaces an agreement. nil removes it.
func (m *Master) setAgreement(key string, next *agreement) {
	m.d.Agreements.update([]string{key}, func(string, *agreement) *agreement { return next })
}

// markFormer stores until where the metadata of earlier controllers was current. Servers that join later may bring deletions of that time.
func (m *Master) markFormer() {
	if last := m.d.Agreements.get(importedKey); last != nil && m.importing() {
		position, _ := m.currentUntil()
		m.mark(formerKey(last.Hash), position)
	}
}

func formerKey(source int64) string { return formerPrefix + strconv.FormatInt(source, 10) }

// confirm asks the controllers whether the metadata is current, until ctx ends. The position does not advance while a deletion waits for a round.
func (m *Master) confirm(ctx context.Context) error {
	watcher := m.d.Store.Watch(metadata.Topics, metadata.Groups)
	defer watcher.Close()
	deletions := map[string]int64{} // times of those that are not applied yet, by key
	idleAt := int64(-1)             // the end of the log, if the last two answers have found the same one
	for woken := false; ctx.Err() == nil; woken = m.fresh.pause(ctx) {
		end, asked := m.d.Log.LogEnd(), time.Now()
		// While the log does not grow, the position cannot advance. Every second question is then enough to stay fresh.
		skip := end == idleAt && !woken
		idleAt = -1
		if skip || !m.d.Store.Shared() {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, confirmTimeout)
		err := m.d.Store.Sync(asking)
		cancel()
		if m.markIfStale(); err != nil {
			continue
		}
		for _, e := range watcher.Take() {
			deletions[item{e.Kind, e.Key}.key()] = e.DeletedAt
		}
		maps.DeleteFunc(deletions, func(key string, deletedAt int64) bool {
			agreed := m.d.Agreements.get(key)
			return agreed == nil || agreed.DeletedAt >= deletedAt
		})
		applied := len(deletions) == 0 && !m.importing()
		m.fresh.mu.Lock()
		before := m.fresh.position
		if m.fresh.asked = asked; applied {
			m.fresh.position = end
		}
		m.fresh.mu.Unlock()
		if applied {
			m.markCurrent(before, end)
			m.setAgreement(staleKey, nil)
		}
		if applied && before == end {
			idleAt = end
		}
	}
	return nil
}

// pause waits until the next question is due. It reports whether freshness.wake has ended the wait.
func (f *freshness) pause(ctx context.Context) (woken bool) {
	select {
	case <-f.wake:
		return true
	case <-ctx.Done():
	case <-time.After(sleep.UntilBeat(confirmInterval)):
	}
	return false
}
