// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

var errDeleted = errors.New("the topic was deleted meanwhile")

// unsavedSegments limits the garbage on the disk: the catalog is saved after so many full segments.
const unsavedSegments = 8

// writer makes the next entry of a queue. It is used with Compactor.working held.
type writer struct {
	c       *Compactor
	name    store.QueueName
	old     *queue // in the catalog
	q       queue
	records []byte // of the next segment
}

// newWriter returns a writer that continues a queue. at is a physical offset at which the topic existed, for Queue.CreatedAt.
func (c *Compactor) newWriter(name store.QueueName, at int64) *writer {
	w := &writer{c: c, name: name, old: c.catalog.get(name)}
	if q := c.get(name); q != nil {
		w.q = *q
		w.q.Segments = slices.Clone(q.Segments)
	} else {
		w.reset(at)
	}
	return w
}

// reset makes the queue begin again without messages.
func (w *writer) reset(at int64) {
	if t := w.c.compacted(w.name.Topic); t != nil {
		at = max(at, t.Since+1)
	}
	w.q = queue{Topic: w.name.Topic, ID: w.name.QueueID, CreatedAt: at, rewrites: w.q.rewrites + 1}
}

// add appends a record, unless the queue is beyond its offset.
func (w *writer) add(record []byte, r *message.Record) error {
	if r.QueueOffset < w.q.Next {
		return nil
	}
	if len(w.records)+len(record) > w.c.segmentBytes {
		if err := w.endSegment(); err != nil {
			return err
		}
	}
	w.records, w.q.Next = append(w.records, record...), compactfile.LastOffset(r)+1
	return nil
}

func (w *writer) endSegment() error {
	if len(w.records) == 0 {
		return nil
	}
	c := w.c
	c.written += int64(len(w.records))
	s, err := c.d.Files.Write(w.records)
	if err != nil {
		_ = c.d.Files.FS.Remove(c.d.Files.Path(s.Name + ".tmp")) // on a full disk, the catalog needs this space
		return err
	}
	c.catalog.setDamaged(s.Name, false)
	w.q.Segments, w.records = append(w.q.Segments, s), w.records[:0]
	return nil
}

// commit puts the queue into the catalog, which readers see at once. The queue ends at next or later, and rest follows the writer's own
// segments. The writer can be used further.
func (w *writer) commit(next int64, rest ...segment) error {
	if err := w.endSegment(); err != nil {
		return err
	}
	w.q.Next = max(w.q.Next, next)
	c, q := w.c, w.q
	q.Segments = slices.Concat(q.Segments, rest)
	if !c.catalog.replace(w.name, w.old, &q) {
		return errDeleted
	}
	if w.old = &q; c.get(w.name) == nil { // the deletion has found no entry yet
		c.catalog.replace(w.name, &q, nil)
		return errDeleted
	}
	if c.written >= unsavedSegments*int64(c.segmentBytes) {
		return c.save()
	}
	return nil
}
