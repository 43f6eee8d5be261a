// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

const (
	// recordPause is the least time between two rounds of state records.
	recordPause = 50 * time.Millisecond
	// refusedPause is the time between two attempts while the master must not write to its log.
	refusedPause = time.Second
	// maxCopiedSize is the largest Membership.Size that slaves get. It also limits the size of a state record.
	maxCopiedSize = 64 << 10
)

// Copies passes the memberships of a master to its slaves, which keep them in memory. When a slave becomes the master,
// they become members that are away. The methods are the callbacks of a state.Component.
//
// A heartbeat that changes nothing causes no record, and no heartbeat waits for one. If a record is lost, the client's
// next heartbeat repairs that.
type Copies struct {
	members *Members
	// wanted is true once a slave has asked for a page. Every slave does so at each new master.
	wanted atomic.Bool
	wake   chan struct{}

	mu      vsync.Mutex                  // no other lock is taken while it is held
	changed map[groupKey]map[string]bool // at a master, the ids of the clients that need a record
	// ofMaster has the memberships of this slave's master. It is nil until the first copy, because the records that a
	// start replays may be days old.
	ofMaster map[memberKey]*entry
}

type memberKey struct {
	groupKey
	clientID string
}

// Copies returns what passes the memberships to slaves.
func (m *Members) Copies() *Copies { return &m.copies }

// Wanted reports whether a slave has copied the memberships of this broker.
func (c *Copies) Wanted() bool { return c.wanted.Load() }

// note schedules a record for a membership that has begun, changed or ended.
func (c *Copies) note(k groupKey, clientID string) {
	if !c.Wanted() {
		return
	}
	c.mu.Lock()
	if c.changed == nil {
		c.changed = map[groupKey]map[string]bool{}
	}
	if c.changed[k] == nil {
		c.changed[k] = map[string]bool{}
	}
	c.changed[k][clientID] = true
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Run passes the changes of a master to record, until ctx ends. It holds them back while mayRecord returns false.
func (c *Copies) Run(ctx context.Context, mayRecord func() bool, record func([]byte)) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-c.wake:
		}
		for !mayRecord() {
			if !sleep.For(ctx, refusedPause) {
				return nil
			}
		}
		for changes := c.takeChanges(); len(changes) > 0; {
			n := fitting(changes, maxCopiedSize)
			record(javajson.Marshal(changes[:n], javajson.Bare))
			changes = changes[n:]
		}
		sleep.For(ctx, recordPause)
	}
}

// fitting returns the smallest number of leading entries that reach a size, or the number of all entries.
func fitting(entries []*entry, bytes int) (n int) {
	for ; n < len(entries) && bytes > 0; n++ {
		bytes -= entries[n].bytes()
	}
	return n
}

// copied is like Members.entriesOf, without the memberships that slaves do not get.
func (c *Copies) copied(k groupKey, wanted func(clientID string) bool) []*entry {
	return slices.DeleteFunc(c.members.entriesOf(k, wanted), func(e *entry) bool {
		return e.Size > maxCopiedSize || e.isProxy()
	})
}

// takeChanges returns the present state of the memberships that have changed since the last call.
func (c *Copies) takeChanges() (changes []*entry) {
	c.mu.Lock()
	changed := c.changed
	c.changed = nil
	c.mu.Unlock()
	for k, ids := range changed {
		for _, e := range c.copied(k, func(id string) bool { return ids[id] }) {
			changes = append(changes, e)
			delete(ids, e.ClientID)
		}
		for id := range ids {
			changes = append(changes, &entry{Group: k.name, Producer: k.producers, ClientID: id, Left: true})
		}
	}
	return changes
}

// pageKey returns a text by which memberships sort by group, and then by client id.
func pageKey(k groupKey, clientID string) string {
	return fmt.Sprintf("%t-%x-%x", k.producers, k.name, clientID)
}

// Page returns the memberships behind a key. next is the last key in the page, or "" if nothing follows.
func (c *Copies) Page(after string) (page []byte, next string) {
	c.wanted.Store(true)
	groups := map[string]groupKey{}
	add := func(k groupKey) bool {
		groups[pageKey(k, "")] = k
		return true
	}
	c.members.consumers.Each(func(name string, _ *consumerGroup) bool { return add(groupKey{name: name}) })
	c.members.producers.Each(func(name string, _ *producerGroup) bool {
		return add(groupKey{name: name, producers: true})
	})
	entries, room := []*entry{}, partBytes
	for _, prefix := range slices.Sorted(maps.Keys(groups)) {
		if prefix < after[:min(len(after), len(prefix))] {
			continue
		}
		k := groups[prefix]
		for _, e := range c.copied(k, func(id string) bool { return pageKey(k, id) > after }) {
			entries = append(entries, e)
			room -= e.bytes()
			if room <= 0 {
				return javajson.Marshal(entries, javajson.Bare), pageKey(k, e.ClientID)
			}
		}
	}
	return javajson.Marshal(entries, javajson.Bare), ""
}

// Restore replaces the memberships that a slave has from its master. Without pages, later records are ignored too.
func (c *Copies) Restore(pages [][]byte) error {
	c.mu.Lock()
	c.ofMaster = nil
	if len(pages) > 0 {
		c.ofMaster = map[memberKey]*entry{}
	}
	c.mu.Unlock()
	for _, page := range pages {
		if err := c.Apply(page, 0); err != nil {
			return err
		}
	}
	return nil
}

// Apply applies a state record at a slave.
func (c *Copies) Apply(change []byte, _ int64) error {
	var entries []*entry
	if err := javajson.Unmarshal(change, &entries); err != nil {
		return fmt.Errorf("decode the members of groups: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range entries {
		switch {
		case e == nil || e.Size < 0 || slices.Contains(e.Subscriptions, nil):
			return errors.New("decode the members of groups: an entry is invalid")
		case e.Left:
			delete(c.ofMaster, memberKey{e.key(), e.ClientID})
		case c.ofMaster != nil:
			c.ofMaster[memberKey{e.key(), e.ClientID}] = e
		}
	}
	return nil
}

// Inherit adds the members of the former master to their groups, except to consumer groups that no longer exist.
func (c *Copies) Inherit(exists func(group string) bool, now time.Time) {
	c.mu.Lock()
	inherited := c.ofMaster
	c.ofMaster = nil
	c.mu.Unlock()
	for _, e := range inherited {
		if e.Producer || exists(e.Group) {
			c.members.addAway(&awayPeer{entry: e, since: now}, nil, true)
		}
	}
}
