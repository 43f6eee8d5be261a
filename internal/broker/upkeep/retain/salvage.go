// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file saves the intact messages of a segment whose index is damaged.

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// recoverFiles is called once when the store is open, before any hole can be given up.
func (s *Segments) recoverFiles() {
	// A replica that cannot continue its log has set its segments aside since their indexes were read.
	s.shelf.replace(s.deletedSegments(), nil)
	for _, dir := range s.shelf.dirs {
		s.salvageAll(dir)
	}
}

// salvageAll salvages the segments in a directory whose index is damaged.
func (s *Segments) salvageAll(dir string) {
	entries, _ := s.d.FS.ReadDir(dir) // Open has reported an error.
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), damagedSuffix) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		switch count, err := s.salvage(path); {
		case err != nil:
			s.d.Logger.Error("cannot save the intact messages of a damaged segment", "file", path, "err", err)
		case count > 0:
			s.d.Logger.Warn("the intact messages of a damaged segment were saved", "file", path, "messages", count)
			_ = s.d.FS.Remove(path) // It only takes space.
		}
	}
}

// salvage fills holes with the records in a file, and returns their number. The index would say to which range a block
// belongs. Without it, the physical offset of a record shows that it is no leftover of an earlier range.
func (s *Segments) salvage(path string) (count int, err error) {
	found := map[Range][]entry{}
	add := func(encoded []byte, record *message.Record) error {
		for _, q := range store.QueuesOf(record) {
			r := s.visible(q)
			if record.PhysicalOffset < r.Begin || record.PhysicalOffset >= r.End {
				continue
			}
			first, next := store.OffsetsIn(q.Topic, record)
			moved := s.outsideLog(r)
			if len(s.shelf.missing(r.ID, span{max(first, moved.from), min(next, moved.to)})) > 0 {
				found[r] = append(found[r], entry{bytes: encoded, record: *record, first: first, next: next})
			}
		}
		return nil
	}
	err = segmentfile.Use(s.d.FS, path, func(r segmentfile.Reader) error {
		return r.Salvage(func(records []byte) error { return segmentfile.EachRecord(records, add) })
	})
	if err != nil {
		return 0, err
	}
	w := s.newWriter(100, func(g *segment) { s.shelf.replace(nil, []*segment{g}) }) // The damaged file is removed afterwards.
	for _, r := range slices.SortedFunc(maps.Keys(found), func(a, b Range) int { return cmp.Compare(a.Topic, b.Topic) }) {
		entries := found[r]
		slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.first, b.first) })
		for _, e := range slices.CompactFunc(entries, func(a, b entry) bool { return a.first == b.first }) {
			if err := w.addEntry(owner{Topic: r.Topic, Queue: r.Queue, ID: r.ID}, e.first, &e); err != nil {
				return 0, err
			}
			count++
		}
	}
	return count, w.flush()
}
