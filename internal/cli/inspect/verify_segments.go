// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/recordblocks"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	remedyFetch   = "the broker fetches the messages from another broker of its group. If there is none, restore a backup, or consumers skip them"
	remedyRewrite = "none; the broker rewrites the segment when it is scrubbed"
)

// segmentCheck compares the segments of a store with their checksums and with the catalog.
type segmentCheck struct {
	v       *verifier
	catalog segmentfile.Catalog
	runs    map[int64][]recordblocks.Run // has the offsets that the indexes list, by the id of their range
}

// checkSegments verifies the files with the wanted messages that have outlived the log.
func (v *verifier) checkSegments() error {
	dirs := store.SegmentDirs(v.o.Store.Root, v.o.Store.LogDirs)
	paths, err := segmentfile.List(vfs.OS, dirs...)
	if err != nil {
		return err
	}
	c := segmentCheck{v: v, catalog: segmentfile.Catalog{}, runs: map[int64][]recordblocks.Run{}}
	c.readCatalog(len(paths) > 0)
	for _, path := range paths {
		if err := segmentfile.Use(vfs.OS, path, func(r segmentfile.Reader) error { return c.checkFile(path, r) }); err != nil {
			return fmt.Errorf("read the segment %s: %w", path, err)
		}
	}
	v.r.Segments = len(paths)
	byName := func(a, b segmentfile.Range) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Queue, b.Queue))
	}
	for _, r := range slices.SortedFunc(maps.Values(c.catalog), byName) {
		c.checkRange(dirs[0], r)
	}
	return nil
}

// readCatalog reads the catalog with its journal. checkStates reports the faults of that journal.
func (c *segmentCheck) readCatalog(needed bool) {
	path := filepath.Join(c.v.o.Store.path(configName), segmentfile.CatalogName)
	content, err := vfs.ReadFile(vfs.OS, path)
	if errors.Is(err, fs.ErrNotExist) && !needed {
		return
	}
	if err == nil {
		err = c.catalog.Apply(content)
	}
	if err == nil {
		_, err = statefile.PeekChanges(vfs.OS, path, path, func(_ int64, record []byte) error { return c.catalog.Apply(record) })
	}
	if err != nil {
		c.v.add(Finding{Severity: Damaged, Part: PartSegments, File: path, What: "the catalog of the segments cannot be read: " + err.Error(),
			Remedy: "remove the file and its journal: the broker then copies the catalog from its master, or rebuilds it from the segments"})
	}
}

func (c *segmentCheck) checkFile(path string, r segmentfile.Reader) error {
	v := c.v
	x, err := r.Index()
	if segmentfile.IsDamage(err) {
		v.add(Finding{Severity: Damaged, Part: PartSegments, File: path, What: "the index cannot be read: " + err.Error(),
			Remedy: "the next start saves the intact messages, and fetches the others from another broker of the group, if there is one"})
		return nil
	} else if err != nil {
		return err
	}
	for _, b := range x.Blocks {
		o := x.OwnerOf(&b)
		c.runs[o.ID] = append(c.runs[o.ID], b.Run)
		count, err := checkBlock(r, o, &b)
		switch {
		case err == nil:
			v.r.SegmentMessages += count
		case !segmentfile.IsDamage(err):
			return err
		case c.catalog.Wanted(x, &b) == 0:
			v.add(Finding{Severity: Note, Part: PartSegments, File: path, Offset: b.At.Offset, Remedy: remedyRewrite,
				What: "messages that are no longer wanted are damaged: " + err.Error()})
		default:
			v.add(Finding{Severity: Damaged, Part: PartSegments, File: path, Offset: b.At.Offset, What: err.Error(), Remedy: remedyFetch,
				Topic: o.Topic, Queue: new(o.Queue), QueueOffset: new(b.Run.First), Count: b.Run.Next - b.Run.First})
		}
		if err := v.ctx.Err(); err != nil {
			return err
		}
	}
	for _, at := range x.Buckets {
		if _, err := r.Block(at); segmentfile.IsDamage(err) {
			v.add(Finding{Severity: Note, Part: PartSegments, File: path, Offset: at.Offset, Remedy: remedyRewrite,
				What: "the table of keys is damaged, which slows down searches: " + err.Error()})
		} else if err != nil {
			return err
		}
	}
	return nil
}

// checkBlock verifies the records of a block, and returns their number.
func checkBlock(r segmentfile.Reader, o *segmentfile.Owner, b *recordblocks.Block) (count int64, err error) {
	records, err := r.Block(b.At)
	if err != nil {
		return 0, err
	}
	err = segmentfile.EachRecord(records, func(_ []byte, record *message.Record) error {
		if first, next := store.OffsetsIn(o.Topic, record); next <= b.Run.First || first >= b.Run.Next {
			return fmt.Errorf("%w: the block has the message with offset %d", segmentfile.ErrDamaged, first)
		}
		count++
		return nil
	})
	return count, err
}

// checkRange adds a finding for each part of a range that is neither in a segment nor in the log.
func (c *segmentCheck) checkRange(dir string, r segmentfile.Range) {
	end := r.Next
	switch q := c.v.queues[r.Topic][r.Queue]; {
	case q != nil && q.hasRecords:
		end = q.first
	case r.End > c.v.log.Min() && (q == nil || !q.present): // It is not known where its messages in the log begin.
		return
	}
	runs := c.runs[r.ID]
	slices.SortFunc(runs, func(a, b recordblocks.Run) int { return cmp.Compare(a.First, b.First) })
	at := r.First
	for _, run := range append(runs, recordblocks.Run{First: end, Next: end}) {
		if to := min(run.First, end); at < to {
			c.v.add(Finding{Severity: Damaged, Part: PartSegments, File: dir, What: "no segment has these wanted messages", Remedy: remedyFetch,
				Topic: r.Topic, Queue: new(r.Queue), QueueOffset: new(at), Count: to - at})
		}
		at = max(at, run.Next)
	}
}
