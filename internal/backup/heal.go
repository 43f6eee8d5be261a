// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/archive"
)

// healEarlier uploads the chunks again that earlier backups of the group lack, as far as the master still has their records. Equal records give
// an equal chunk. The new backup alone would not heal the others, because its chunks can end elsewhere.
func (c *copier) healEarlier(ctx context.Context) error {
	a, have := c.o.Archive, map[archive.Ref]bool{}
	list, err := names(ctx, a)
	if err != nil || len(list) == 0 {
		return err
	}
	if err := a.List(ctx, logDir(c.group.Name), func(ref archive.Ref) { have[ref] = true }); err != nil {
		return err
	}
	for _, l := range list { // a copy, so that only one manifest is in memory
		if err := l.load(ctx, a); err != nil && !errors.Is(err, archive.ErrCold) {
			return err
		}
		if l.Manifest == nil || l.Manifest.Cluster != c.master.Cluster {
			continue
		}
		for _, g := range l.Manifest.Groups {
			for _, chunk := range g.Chunks {
				if g.Name != c.group.Name || have[chunk.Ref] {
					continue
				}
				have[chunk.Ref] = true
				if healed, err := c.heal(ctx, chunk); err != nil {
					return err
				} else if healed {
					c.o.Notice(fmt.Sprintf("uploaded %s again, which backup %s needs", chunk.Name, l.ID))
				}
			}
		}
	}
	return nil
}

// heal uploads a chunk, unless the master lacks its records.
func (c *copier) heal(ctx context.Context, want Chunk) (healed bool, err error) {
	g := &c.group
	if want.From < g.LogBegin || want.To > g.fileEnd(want.From) || want.Size > archive.MaxObject {
		return false, nil
	}
	// The offsets may be those of another log, at which no record begins here.
	s, ok := parseChunk(strings.TrimPrefix(want.Name, logDir(g.Name)), want.Ref)
	if !ok {
		return false, nil
	}
	if _, found, err := c.findChunk(ctx, []stored{s}); !found {
		return false, err
	}
	defer func(lost []string) { g.Lost = lost }(g.Lost)
	var b archive.Builder
	_, stem, err := c.readChunk(ctx, want.From, want.To, &b)
	if err != nil || stem == "" || b.Name(stem) != want.Name {
		return false, err
	}
	if _, err = c.o.Archive.Put(ctx, stem, &b); err == nil {
		c.o.Progress.Copied.Add(want.Size)
	}
	return err == nil, err
}
