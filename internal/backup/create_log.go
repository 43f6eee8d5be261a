// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The name of a chunk has all that a later backup needs to use it again:
//
//	log/GROUP/FROM-TO-LAST-PRINT-HASH
//
// LAST is the physical offset of its last record, and PRINT a hash of this record. A record contains its physical offset, its store time and
// the address of its master. So a log that has the same record has the same records before it. Other logs do not: that of a cluster with the
// same names, or of one that was restored from an earlier backup.
const chunkStem = "%020d-%020d-%020d-%016x-"

// stored is a chunk that the archive has.
type stored struct {
	Chunk
	last  int64
	print uint64
}

func printOf(record []byte) (print uint64) {
	sum := sha256.Sum256(record)
	for _, b := range sum[:8] {
		print = print<<8 | uint64(b)
	}
	return print
}

// parseChunk returns the chunk that has a name in the directory of its group. ok is false if it cannot be used again.
func parseChunk(name string, ref archive.Ref) (s stored, ok bool) {
	s.Ref = ref
	name, compressed := archive.PlainName(name)
	if _, err := fmt.Sscanf(name, chunkStem, &s.From, &s.To, &s.last, &s.print); err != nil {
		return s, false
	}
	cut := !compressed && ref.Size <= s.last-s.From // For a compressed chunk, see shelf.isWhole.
	return s, 0 <= s.From && s.From <= s.last && s.last < s.To && !cut
}

// storedChunks returns the chunks of the group by where they begin, the longest first.
func (c *copier) storedChunks(ctx context.Context) (map[int64][]stored, error) {
	dir, byStart := logDir(c.group.Name), map[int64][]stored{}
	err := c.o.Archive.ListReadable(ctx, dir, func(ref archive.Ref) {
		if s, ok := parseChunk(strings.TrimPrefix(ref.Name, dir), ref); ok {
			byStart[s.From] = append(byStart[s.From], s)
		}
	})
	for _, list := range byStart {
		slices.SortFunc(list, func(a, b stored) int { return cmp.Compare(b.To, a.To) })
	}
	return byStart, err
}

// copyLog adds the chunks to the group. It reads the next chunk while it uploads one.
func (c *copier) copyLog(ctx context.Context) (err error) {
	byStart, err := c.storedChunks(ctx)
	if err != nil {
		return err
	}
	g := &c.group
	var builders [2]archive.Builder
	wait := func() error { return nil } // for the upload, whose chunk it adds
	defer func() { err = cmp.Or(wait(), err) }()
	for at, n := g.LogBegin, 0; at < g.LogEnd; {
		chunk, found, err := c.findChunk(ctx, byStart[at])
		stem, b := "", &builders[n%2]
		if !found && err == nil {
			chunk, stem, err = c.readChunk(ctx, at, g.fileEnd(at), b)
		}
		if err = cmp.Or(wait(), err); err != nil {
			wait = func() error { return nil }
			return err
		}
		uploaded := make(chan error, 1)
		if stem == "" {
			uploaded <- nil
		} else {
			n++
			go func() {
				var err error
				if chunk.Ref, err = c.shelf.put(ctx, stem, b); err == nil {
					c.o.Progress.Copied.Add(chunk.Size)
				}
				uploaded <- err
			}()
		}
		wait = func() error {
			err := <-uploaded
			if err == nil && chunk.Name != "" {
				g.Chunks = append(g.Chunks, chunk)
			}
			c.advance(chunk.To - chunk.From)
			return err
		}
		at = chunk.To
	}
	return nil
}

// findChunk returns the first of some stored chunks that is a part of the master's log, and that the backup may use.
func (c *copier) findChunk(ctx context.Context, candidates []stored) (chunk Chunk, found bool, err error) {
	for _, s := range candidates {
		found, err = c.inLog(ctx, s)
		if found && isCompressed(s.Ref) {
			found, err = c.shelf.mayUse(ctx, s.Ref, archive.Log)
		}
		if found || err != nil {
			return s.Chunk, found, err
		}
	}
	return Chunk{}, false, nil
}

// inLog reports whether a chunk is a part of the master's log.
func (c *copier) inLog(ctx context.Context, s stored) (bool, error) {
	if s.To > c.group.fileEnd(s.From) {
		return false, nil
	}
	record, _, err := c.read(ctx, protocol.BackupLog, "", s.last, s.last+1)
	return err == nil && printOf(record) == s.print, err
}

// readChunk builds the chunk that begins at a physical offset, and ends at end or before. stem begins its name, and is "" if there are no records, only a blank.
func (c *copier) readChunk(ctx context.Context, from, end int64, b *archive.Builder) (chunk Chunk, stem string, err error) {
	g := &c.group
	lost := len(g.Lost)
	b.Reset(archive.Log)
	b.Grow(int(min(end-from, int64(c.o.ChunkBytes))) + 1<<20)
	var last []byte
	chunk, lastAt, expected := Chunk{From: from, To: from}, from, from
	for chunk.To < end && b.Len() < c.o.ChunkBytes {
		records, next, err := c.read(ctx, protocol.BackupLog, "", chunk.To, min(end, chunk.To+int64(c.o.ChunkBytes)))
		if err != nil {
			return chunk, "", err
		}
		if next <= chunk.To || next > end {
			return chunk, "", fmt.Errorf("the broker continues its log at %d after %d", next, chunk.To)
		}
		if err := eachRecord(records, chunk.To, next, func(record []byte, r *message.Record) error {
			if r.PhysicalOffset > expected {
				g.Lost = append(g.Lost, fmt.Sprintf("the log is damaged from offset %d to %d", expected, r.PhysicalOffset))
			}
			last, lastAt, expected = record, r.PhysicalOffset, r.PhysicalOffset+int64(len(record))
			return nil
		}); err != nil {
			return chunk, "", fmt.Errorf("the log from the broker: %w", err)
		}
		if chunk.To = next; len(records) > 0 {
			b.Add(records)
		}
	}
	if expected < chunk.To && chunk.To == g.LogEnd && chunk.To%g.FileBytes != 0 {
		g.Lost = append(g.Lost, fmt.Sprintf("the log is damaged from offset %d to its end", expected))
	}
	switch {
	case last == nil:
		return chunk, "", nil
	case len(g.Lost) > lost: // the next backup reads it again: it may have been repaired
		return chunk, logDir(g.Name) + "incomplete-", nil
	}
	return chunk, logDir(g.Name) + fmt.Sprintf(chunkStem, chunk.From, chunk.To, lastAt, printOf(last)), nil
}

// eachRecord calls use for the records in a block. It checks that they lie between two physical offsets, in order.
func eachRecord(block []byte, from, to int64, use func(record []byte, r *message.Record) error) error {
	var r message.Record
	for len(block) > 0 {
		n, err := message.DecodeRecord(block, &r, false)
		if err != nil {
			return fmt.Errorf("the record after physical offset %d: %w", from, err)
		}
		if r.PhysicalOffset < from || r.PhysicalOffset > to-int64(n) {
			return fmt.Errorf("a record with physical offset %d is between %d and %d", r.PhysicalOffset, from, to)
		}
		if err := use(block[:n], &r); err != nil {
			return err
		}
		from, block = r.PhysicalOffset+int64(n), block[n:]
	}
	return nil
}
