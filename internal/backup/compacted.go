// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

// Each segment of a compacted topic is one object. Its name begins with the hash of the segment, so backups share unchanged segments.

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// segmentsIn returns the segments that the state files of a snapshot list.
func segmentsIn(files map[string][]byte) (segments []compactfile.Segment, err error) {
	catalog := files["config/"+compactfile.CatalogName]
	if catalog == nil {
		return nil, nil
	}
	queues, err := compactfile.DecodeCatalog(catalog)
	for _, q := range queues {
		segments = append(segments, q.Segments...)
	}
	return segments, err
}

// copyCompacted uploads the segments that the archive lacks.
func (c *copier) copyCompacted(ctx context.Context) error {
	if len(c.segments) == 0 {
		return nil
	}
	dir := compactedDir + archive.Escape(c.group.Name) + "/"
	have, err := c.shelf.byStem(ctx, dir)
	if err != nil {
		return err
	}
	for _, s := range c.segments {
		stem := dir + s.Name + "-"
		ref, found, err := c.shelf.findSegment(ctx, have, stem, s.Size)
		if !found && err == nil {
			ref, err = c.copySegment(ctx, stem, &s)
		}
		switch {
		case protocol.HasCode(err, protocol.NoMessage):
			c.group.Lost = append(c.group.Lost, fmt.Sprintf("the segment %s with %d compacted messages is damaged or missing", s.Name, s.Count))
		case err != nil:
			return err
		default:
			c.group.Compacted = append(c.group.Compacted, ref)
		}
		c.advance(s.Size)
	}
	return nil
}

func (c *copier) copySegment(ctx context.Context, stem string, s *compactfile.Segment) (archive.Ref, error) {
	content, err := c.readAll(ctx, protocol.BackupCompacted, s.Name, s.Size)
	if err != nil {
		return archive.Ref{}, err
	}
	if compactfile.NameOf(content) != s.Name {
		return archive.Ref{}, brokerError{fmt.Errorf("the segment %s has arrived with another content", s.Name)}
	}
	ref, err := c.shelf.putSegment(ctx, stem, content)
	c.o.Progress.Copied.Add(ref.Size)
	return ref, err
}

// writeCompacted restores the segments.
func (r *storeRestore) writeCompacted(ctx context.Context) error {
	for _, ref := range r.g.Compacted {
		content, err := readSingle(ctx, r.o.Archive, ref, archive.State)
		if err == nil {
			err = compactfile.Files{FS: vfs.OS, Root: r.root}.Put(content)
		}
		if err != nil {
			return err
		}
		r.o.Progress.Done.Add(ref.Size)
		r.o.Progress.Copied.Add(ref.Size)
	}
	return nil
}
