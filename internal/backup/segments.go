// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

// Each segment with wanted messages is one object. Its name begins with the digest of the segment, so backups share
// unchanged segments, whatever their files are called at each broker.

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// movedMessages describes the wanted messages of a snapshot that have outlived the log.
type movedMessages struct {
	catalog  segmentfile.Catalog
	segments []protocol.BackupArchived
}

func movedIn(files map[string][]byte, contents *protocol.BackupContents) (m movedMessages, err error) {
	m = movedMessages{segmentfile.Catalog{}, contents.Segments}
	if content := files["config/"+segmentfile.CatalogName]; content != nil {
		err = m.catalog.Apply(content)
	}
	return m, err
}

// copySegments uploads the segments that the archive lacks. It follows the log, because the master keeps its segments
// for a running backup, but not its log files.
func (c *copier) copySegments(ctx context.Context) error {
	if len(c.moved.segments) == 0 {
		return nil
	}
	dir := segmentsDir + archive.Escape(c.group.Name) + "/"
	have, err := c.shelf.byStem(ctx, dir)
	if err != nil {
		return err
	}
	for _, s := range c.moved.segments {
		ref, found, err := c.shelf.findSegment(ctx, have, dir+s.Name+"-", s.Size)
		if !found && err == nil {
			ref, err = c.copyMoved(ctx, dir, s)
		}
		switch {
		case protocol.HasCode(err, protocol.NoMessage):
			c.group.Lost = append(c.group.Lost, fmt.Sprintf("a segment of %d bytes with wanted messages is unreadable or missing", s.Size))
		case err != nil:
			return err
		default:
			c.group.Segments = append(c.group.Segments, ref)
		}
		c.advance(s.Size)
	}
	return nil
}

// copyMoved uploads a segment. A damaged one is copied for its intact blocks, under a name that no later backup uses.
func (c *copier) copyMoved(ctx context.Context, dir string, s protocol.BackupArchived) (archive.Ref, error) {
	content, err := c.readAll(ctx, protocol.BackupSegment, s.Name, s.Size)
	if err != nil {
		return archive.Ref{}, err
	}
	stem := dir + s.Name + "-"
	if lost, intact := c.moved.check(content, s.Name); !intact {
		c.group.Lost = append(c.group.Lost, lost...)
		stem = dir + "incomplete-"
	}
	ref, err := c.shelf.putSegment(ctx, stem, content)
	c.o.Progress.Copied.Add(ref.Size)
	return ref, err
}

// check verifies the content of a segment. lost describes the wanted messages in its damaged parts.
func (m movedMessages) check(content []byte, digest string) (lost []string, intact bool) {
	r := segmentfile.Reader{From: bytes.NewReader(content), Size: int64(len(content))}
	x, err := r.Index()
	if err != nil || x.Digest() != digest {
		return []string{fmt.Sprintf("the index of a segment of %d bytes with wanted messages is damaged", r.Size)}, false
	}
	intact = true
	for _, b := range x.Blocks {
		if _, err := r.Block(b.At); err == nil {
			continue
		}
		intact = false
		if o, n := x.OwnerOf(&b), m.catalog.Wanted(x, &b); n > 0 {
			lost = append(lost, fmt.Sprintf("%d messages of topic %s, queue %d, are damaged in a segment", n, o.Topic, o.Queue))
		}
	}
	for _, at := range x.Buckets {
		if _, err := r.Block(at); err != nil {
			intact = false
		}
	}
	return lost, intact
}

// writeSegments restores the segments. It numbers them anew, in the same order.
func (r *storeRestore) writeSegments(ctx context.Context) error {
	dir := filepath.Join(r.root, store.SegmentsDir)
	for i, ref := range r.g.Segments {
		content, err := readSingle(ctx, r.o.Archive, ref, archive.State)
		if err == nil {
			err = vfs.CreateDir(vfs.OS, dir)
		}
		if err == nil {
			err = vfs.ReplaceFile(vfs.OS, filepath.Join(dir, segmentfile.Name(int64(i+1))), content)
		}
		if err != nil {
			return err
		}
		r.o.Progress.Done.Add(ref.Size)
		r.o.Progress.Copied.Add(ref.Size)
	}
	return nil
}
