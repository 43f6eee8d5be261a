// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Lead is called when the broker becomes the master. It makes the queues continue where the catalog ends.
func (t *Tier) Lead() error {
	s := t.store.Load()
	if err := t.cutToLog(s); err != nil {
		return err
	}
	// A replica that has joined after all messages of a queue had left the log lacks the queue, and would begin it again at offset 0.
	for name, a := range t.catalog.Load().topics {
		if t.d.Topics.Get(name) == nil {
			continue
		}
		for id, next := range a.ends {
			if err := s.Copier().Continue(name, id, next); err != nil && !errors.Is(err, store.ErrNoTopic) {
				return fmt.Errorf("continue queue %d of the tiered topic %s: %w", id, name, err)
			}
		}
	}
	return nil
}

// cutToLog removes the messages from the catalog that follow the end of the log. A replica has such a catalog if it is made the master before
// it has caught up. New messages get the offsets of those, and would count as uploaded. No record is written: slaves copy the tables of a
// new master.
func (t *Tier) cutToLog(s *store.Store) error {
	before := t.catalog.Load()
	c := &catalog{place: before.place, number: before.number, spared: slices.Clone(before.spared), topics: maps.Clone(before.topics)}
	begin, _ := s.LogRange()
	var cut []string
	for name, a := range before.topics {
		if len(a.objects) == 0 && a.last == 0 || a.last < s.LogEnd() {
			continue
		}
		kept, dropped := a.cut(s.LogEnd(), func(id int32) (int64, bool) {
			next := s.NextOffset(name, id)
			return next, next > 0 || begin == 0
		})
		c.topics[name], c.spared, cut = kept, append(c.spared, dropped...), append(cut, name)
	}
	if len(cut) == 0 {
		return nil
	}
	old := fmt.Sprintf("%s.before-%d", t.path(), before.number)
	if err := vfs.ReplaceFile(t.d.FS, old, before.file()); err != nil {
		return fmt.Errorf("save the catalog of tiered topics: %w", err)
	}
	t.d.Logger.Error("the log ends before the last messages in the tiered store; these cannot be read any more, but their objects are not deleted",
		"topics", cut, "log_end", s.LogEnd(), "old_catalog", old)
	for _, name := range cut {
		var messages int64
		for id, end := range before.topics[name].ends {
			messages += end - c.topics[name].ends[id]
		}
		t.d.Lost.Add(protocol.LostByElection, name, messages)
	}
	t.mu.Lock()
	t.replaceLocked(c)
	t.mu.Unlock()
	return t.Flush()
}

// cut returns the topic without the messages that follow the end of a log, and the numbers of the objects that it lacks. next returns where a
// queue ends in this log, if the log shows that.
func (a *archived) cut(logEnd int64, next func(queueID int32) (offset int64, known bool)) (kept *archived, dropped []int64) {
	ends := maps.Clone(a.ends)
	for id, end := range ends {
		if offset, known := next(id); known {
			ends[id] = min(end, offset)
		}
	}
	t := &topicChange{Last: max(logEnd-1, 0)}
	for _, o := range a.objects {
		part := *o
		part.Last, part.Runs = min(o.Last, t.Last), nil
		for _, r := range o.Runs {
			if o.First >= logEnd {
				ends[r.Queue] = min(ends[r.Queue], r.First)
			} else if r.Next = min(r.Next, ends[r.Queue]); r.First < r.Next {
				part.Runs = append(part.Runs, r)
			}
		}
		if len(part.Runs) == 0 {
			dropped = append(dropped, o.Number)
		} else {
			t.Objects = append(t.Objects, &part)
		}
	}
	for id, end := range ends {
		t.Ends = append(t.Ends, queueEnd{id, end})
	}
	return new(archived).with(t), dropped
}
