// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"errors"
	"fmt"
	"io/fs"
	"time"
)

// A replica without space for the messages of its master must not try again and again: each attempt postpones the merges of the master (see
// hold), and fills the disk, which the masters of other groups use.

// fullPauses is how many times longer than it has held up the master a replica waits after such an attempt, unless it gets more space.
const fullPauses = 10

// shortage is a fetch that has failed for lack of space.
type shortage struct {
	err       error
	freeBytes int64 // after its segments were removed
	until     time.Time
}

// freeBytes returns the available space of the disk, or 0 if it is not known.
func (c *Compactor) freeBytes() int64 {
	usage, _ := c.d.Files.FS.Usage(c.d.Files.Root)
	return usage.Available
}

// noteShortage records the failure of a fetch that has taken some time.
func (c *Compactor) noteShortage(err error, took time.Duration) {
	c.shortage.Store(&shortage{err, c.freeBytes(), time.Now().Add(fullPauses * (took + holdTime))})
}

// lacksSpace returns an error if another fetch would probably fail like the last one.
func (c *Compactor) lacksSpace() error {
	if s := c.shortage.Load(); s != nil && time.Now().Before(s.until) && c.freeBytes() < s.freeBytes+int64(c.segmentBytes) {
		return fmt.Errorf("the messages of compacted topics are fetched when the disk has more space: %w", s.err)
	}
	return nil
}

// segmentFiles returns the names in the directory of the segments.
func (c *Compactor) segmentFiles() (map[string]bool, error) {
	entries, err := c.d.Files.FS.ReadDir(c.d.Files.Dir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	names := make(map[string]bool, len(entries))
	for _, e := range entries {
		names[e.Name()] = true
	}
	return names, nil
}

// discard removes the writer's segments, except those in the catalog and in keep: a segment is named after its content, so the file may
// be older than the writer. It adds to keep. c.working is held.
func (w *writer) discard(keep map[string]bool) {
	if q := w.c.catalog.get(w.name); q != nil {
		for _, s := range q.Segments {
			keep[s.Name] = true
		}
	}
	for _, s := range w.q.Segments {
		if files := w.c.d.Files; !keep[s.Name] {
			_ = files.FS.Remove(files.Path(s.Name)) // otherwise it is removed as garbage later
		}
	}
}
