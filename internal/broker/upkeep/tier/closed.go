// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// Closed is the tiered storage of a broker that does not run.
type Closed struct {
	catalog *catalog
	last    lastUse
}

// ReadClosed reads the catalog of the store in a directory.
func ReadClosed(log *slog.Logger, fsys vfs.FS, root string) (*Closed, error) {
	t := &Tier{d: Deps{Logger: log, FS: fsys, Root: root}}
	if err := t.load(); err != nil {
		return nil, fmt.Errorf("read %s: %w", t.path(), err)
	}
	c := &Closed{catalog: t.catalog.Load()}
	if content, err := vfs.ReadFile(fsys, lastUsePath(root)); err == nil && javajson.Unmarshal(content, &c.last) != nil {
		c.last = lastUse{} // as for a store of an earlier release
	}
	return c, nil
}

// URL returns the tieredStoreURL that the broker has used last, or "" if that is not known.
func (c *Closed) URL() string { return c.last.URL }

// Release gives up the place of the group in an archive, and leaves its objects there.
func (c *Closed) Release(ctx context.Context, a *archive.Archive) error {
	if c.catalog.place == "" {
		return nil
	}
	return a.Release(ctx, c.catalog.place, cmp.Or(c.last.Site, firstSite))
}

// Each calls use with the blocks of records of each object that has messages between two physical offsets. An object is read from the first
// archive that has it.
func (c *Closed) Each(ctx context.Context, archives []*archive.Archive, from, to int64, use func(blocks [][]byte) error) error {
	for _, topic := range c.catalog.topics {
		for _, o := range topic.objects {
			if max(o.First, from) > min(o.Last, to-1) {
				continue
			}
			blocks, err := [][]byte(nil), errNoURL
			for i := 0; i < len(archives) && err != nil; i++ {
				blocks, err = recordBlocks(ctx, archives[i], archive.Ref{Name: c.catalog.place + o.Name, Size: o.Size})
			}
			if err == nil {
				err = use(blocks)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// recordBlocks downloads an object, and returns its blocks without the buckets and the index.
func recordBlocks(ctx context.Context, a *archive.Archive, ref archive.Ref) ([][]byte, error) {
	blocks, err := a.Read(ctx, ref, archive.Topic)
	if err != nil || len(blocks) == 0 {
		return nil, err
	}
	x, err := decodeIndex(blocks[len(blocks)-1])
	if err != nil {
		return nil, a.Damaged(ref.Name, err)
	}
	return blocks[:min(len(x.Blocks), len(blocks))], nil
}
