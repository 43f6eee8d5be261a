// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/archive"
)

// healEarlier uploads the chunks again that earlier backups of the group lack, as far as the master still has their records. Equal records give
// a chunk with an equal name. The new backup alone would not heal the others, because its chunks can end elsewhere.
func (c *copier) healEarlier(ctx context.Context) error {
	have, seen := map[string]archive.Ref{}, map[string]bool{}
	if err := c.o.Archive.List(ctx, logDir(c.group.Name), func(ref archive.Ref) { have[ref.Name] = ref }); err != nil {
		return err
	}
	return eachBackup(ctx, c.o.Archive, func(l *Listed) error {
		if l.Manifest.Cluster != c.master.Cluster {
			return nil
		}
		for _, g := range l.Manifest.Groups {
			for _, chunk := range g.Chunks {
				if g.Name != c.group.Name || have[chunk.Name] == chunk.Ref || seen[chunk.Name] {
					continue
				}
				seen[chunk.Name] = true
				if healed, err := c.heal(ctx, chunk, have[chunk.Name]); err != nil {
					return err
				} else if healed {
					c.o.Notice(fmt.Sprintf("uploaded %s again, which backup %s needs", chunk.Name, l.ID))
				}
			}
		}
		return nil
	})
}

// heal uploads a chunk in the form that it had, unless the master lacks its records. listed is the object that has its
// name and another size, if there is one.
func (c *copier) heal(ctx context.Context, want Chunk, listed archive.Ref) (healed bool, err error) {
	g := &c.group
	if want.From < g.LogBegin || want.To > g.fileEnd(want.From) || want.Size > archive.MaxObject {
		return false, nil
	}
	// The offsets may be those of another log, at which no record begins here.
	s, ok := parseChunk(strings.TrimPrefix(want.Name, logDir(g.Name)), want.Ref)
	if !ok {
		return false, nil
	}
	if found, err := c.inLog(ctx, s); !found {
		return false, err
	}
	if isCompressed(listed) { // Another version of the encoder may have healed it.
		if whole, err := c.shelf.isWhole(ctx, listed, archive.Log); whole || err != nil {
			return false, err
		}
	}
	defer func(lost []string) { g.Lost = lost }(g.Lost)
	var b archive.Builder
	_, stem, err := c.readChunk(ctx, want.From, want.To, &b)
	plainName, compressed := archive.PlainName(want.Name)
	if err != nil || stem == "" || b.Name(stem) != plainName {
		return false, err
	}
	put := c.o.Archive.Put
	if compressed {
		put = c.o.Archive.PutCompressed
	}
	ref, err := put(ctx, stem, &b)
	if err != nil {
		return false, err
	}
	c.o.Progress.Copied.Add(ref.Size)
	return true, nil
}
