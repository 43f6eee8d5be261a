// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// This file passes the subscriptions of a master to its slaves. The exported methods are the callbacks of a
// state.Component. Clients of wildcard groups are left out, because their first request subscribes them.

const (
	namesPerChange = 256
	// pageBytes limits the names in a page. In JSON, each byte of a name can become 6.
	pageBytes = protocol.MaxBody / 8
	// changeBytes estimates the size of an encoded subscriptionChange without its names.
	changeBytes = 64
)

// subscriptionChange adds or removes subscriptions of one client. State records and pages are JSON arrays of these.
type subscriptionChange struct {
	Client  protocol.LiteSubscriber `json:"client"`
	Queues  []string                `json:"queues"`
	Removed bool                    `json:"removed,omitempty"`
}

// copies is the state of the copying. Service.mu guards it.
type copies struct {
	// wanted is true if the broker has copied a master, or a slave has copied this broker.
	wanted     bool
	unrecorded []subscriptionChange
	// inherited has the queues of each client that Lead subscribes.
	inherited map[protocol.LiteSubscriber]map[string]struct{}
	// follows is true after a copy. Before that, records are ignored: those that a start replays may be days old.
	follows bool
}

// appendChange adds the change of one subscription to a list.
func appendChange(
	list []subscriptionChange, who protocol.LiteSubscriber, queue string, removed bool,
) []subscriptionChange {
	if len(list) > 0 {
		last := &list[len(list)-1]
		if last.Client == who && last.Removed == removed && len(last.Queues) < namesPerChange {
			last.Queues = append(last.Queues, queue)
			return list
		}
	}
	return append(list, subscriptionChange{Client: who, Queues: []string{queue}, Removed: removed})
}

func (s *Service) noteLocked(c *client, queue string, removed bool) {
	if s.copies.wanted && queue != c.parent {
		s.copies.unrecorded = appendChange(s.copies.unrecorded, c.LiteSubscriber, queue, removed)
	}
}

// recordChanges writes the changes since the last call to the log.
func (s *Service) recordChanges() {
	s.recording.Lock()
	defer s.recording.Unlock()
	var changes []subscriptionChange
	s.change(func() { changes, s.copies.unrecorded = s.copies.unrecorded, nil })
	for i := range changes {
		s.d.Term.Write(statelog.LiteSubscriptions, javajson.Marshal(changes[i:i+1], javajson.Bare))
	}
}

// Copied reports whether other brokers get the subscriptions.
func (s *Service) Copied() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.copies.wanted
}

// list returns the subscriptions behind a key, up to a size in bytes. next is the last key, or "" if nothing follows.
func (s *Service) list(after string, room int) (list []subscriptionChange, next string) {
	var all []*client
	s.change(func() { all = slices.Collect(maps.Values(s.clients)) })
	byPrefix := map[string]*client{}
	for _, c := range all {
		prefix := fmt.Sprintf("%x-%x-", c.Group, c.ClientID)
		if prefix >= after[:min(len(after), len(prefix))] {
			byPrefix[prefix] = c
		}
	}
	list = []subscriptionChange{}
	for _, prefix := range slices.Sorted(maps.Keys(byPrefix)) {
		c := byPrefix[prefix]
		var queues []string
		s.change(func() { queues = slices.Collect(maps.Keys(c.names)) })
		slices.Sort(queues)
		for _, queue := range queues {
			if queue == c.parent || prefix+queue <= after {
				continue
			}
			before := len(list)
			list = appendChange(list, c.LiteSubscriber, queue, false)
			room -= len(queue) + (len(list)-before)*(changeBytes+len(prefix))
			if room <= 0 {
				return list, prefix + queue
			}
		}
	}
	return list, ""
}

// Page returns the subscriptions behind a key. next is the last key in the page, or "" if nothing follows.
func (s *Service) Page(after string) (page []byte, next string) {
	s.change(func() { s.copies.wanted = true })
	list, next := s.list(after, pageBytes)
	return javajson.Marshal(list, javajson.Bare), next
}

// Restore replaces the subscriptions that a slave has from its master. Without pages, later records are ignored too.
func (s *Service) Restore(pages [][]byte) error {
	s.change(func() { s.copies = copies{wanted: len(pages) > 0, follows: len(pages) > 0} })
	for _, page := range pages {
		if err := s.Apply(page, 0); err != nil {
			return err
		}
	}
	return nil
}

// Apply applies a state record at a slave.
func (s *Service) Apply(record []byte, _ int64) error {
	var changes []subscriptionChange
	if err := javajson.Unmarshal(record, &changes); err != nil {
		return fmt.Errorf("decode subscriptions to lite topics: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.copies.follows {
		s.copies.apply(changes)
	}
	return nil
}

func (c *copies) apply(changes []subscriptionChange) {
	if c.inherited == nil {
		c.inherited = map[protocol.LiteSubscriber]map[string]struct{}{}
	}
	for _, change := range changes {
		queues := c.inherited[change.Client]
		if queues == nil {
			queues = map[string]struct{}{}
			c.inherited[change.Client] = queues
		}
		for _, queue := range change.Queues {
			if change.Removed {
				delete(queues, queue)
			} else {
				queues[queue] = struct{}{}
			}
		}
		if len(queues) == 0 {
			delete(c.inherited, change.Client)
		}
	}
}

// Lead puts the inherited subscriptions into effect, within the limits of this broker. They expire as usual.
func (s *Service) Lead() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.copies
	s.copies = copies{} // the slaves have these subscriptions, so they need no records
	limit := s.d.Limit(maxSubscriptions)
	for who, queues := range before.inherited {
		for queue := range queues {
			parent, _, ok := protocol.SplitLiteQueue(queue)
			if !ok || s.subscriptions >= limit {
				continue
			}
			if c, err := s.clientLocked(who, parent); err == nil {
				c.subscribed = time.Now()
				s.subscribeLocked(c, queue)
			}
		}
	}
	s.copies.wanted = before.wanted
	return nil
}

// Resume finds the messages that wait for the inherited subscriptions, and then blocks until ctx ends.
func (s *Service) Resume(ctx context.Context) error {
	var all []*client
	s.change(func() { all = slices.Collect(maps.Values(s.clients)) })
	for _, c := range all {
		if ctx.Err() != nil {
			break
		}
		var queues []string
		s.change(func() { queues = slices.Collect(maps.Keys(c.names)) })
		s.markBacklog(c.LiteSubscriber, c.parent, queues)
	}
	<-ctx.Done()
	return nil
}
