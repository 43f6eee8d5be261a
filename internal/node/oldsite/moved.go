// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package oldsite

// Wanted messages, and those of tiered and compacted topics, outlive the log. So a part of the tail can be in objects and segments.

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// movedTail saves the messages of a store between two physical offsets: the beginning of the tail, and that of the log.
type movedTail struct {
	fs       vfs.FS
	dir      string
	from, to int64

	saved    map[int64]bool // has the physical offsets in the files, because a message can be in several segments
	files    []string
	messages int
}

// saveMoved is like saveTail for the messages that have left the log. It then gives up the directory in the tiered store, which the
// server may go on using as a mirror.
func (s *Server) saveMoved(ctx context.Context, st Store, from int64, dir string) (files []string, messages int, err error) {
	log, err := logFiles(s.FS, st.LogDirs)
	if err != nil || len(log) == 0 {
		return nil, 0, err
	}
	tail := &movedTail{fs: s.FS, dir: dir, from: from, to: log[0].begin, saved: map[int64]bool{}}
	if err := s.saveTiered(ctx, st, tail); err != nil {
		return nil, 0, fmt.Errorf("some are in the tiered store: %w. Start with the tieredStoreURL that this site had. To go on without these messages, move %s* away",
			err, filepath.Join(st.Root, filepath.FromSlash(protocol.BackupCatalogFile)))
	}
	segments := compactfile.Files{FS: s.FS, Root: st.Root}
	if err := tail.saveCompacted(segments); err != nil {
		return nil, 0, fmt.Errorf("some are compacted: %w. To go on without these messages, move %s away", err, segments.CatalogPath())
	}
	if err := tail.saveWanted(store.SegmentDirs(st.Root, st.LogDirs)); err != nil {
		return nil, 0, err
	}
	return tail.files, tail.messages, nil
}

func (s *Server) saveTiered(ctx context.Context, st Store, tail *movedTail) error {
	closed, err := tier.ReadClosed(s.Logger, s.FS, st.Root)
	if err != nil {
		return err
	}
	var archives []*archive.Archive
	for _, url := range slices.Compact([]string{s.TierURL, closed.URL()}) {
		if url == "" {
			continue
		}
		if a, err := s.Archive(url); err == nil {
			archives = append(archives, a)
		} else if url == s.TierURL {
			return err
		}
	}
	if err := closed.Each(ctx, archives, tail.from, tail.to, tail.save); err != nil || s.TierURL == "" {
		return err
	}
	if err := closed.Release(ctx, archives[0]); err != nil {
		s.Logger.Warn("the tiered store may still name the old site as its owner: see 'goddard mirror status'", "err", err)
	}
	return nil
}

// compactedBytes is the size of a file with compacted messages, about.
const compactedBytes = 32 << 20

func (t *movedTail) saveCompacted(files compactfile.Files) error {
	if t.from >= t.to {
		return nil
	}
	queues, err := files.ReadCatalog()
	for _, q := range queues {
		for i := range q.Segments {
			if s := &q.Segments[i]; s.MaxPhysical >= t.from && err == nil {
				err = t.saveSegment(files, s)
			}
		}
	}
	return err
}

func (t *movedTail) saveSegment(files compactfile.Files, s *compactfile.Segment) error {
	index, err := files.Index(s)
	var blocks [][]byte
	for i, size := 0, 0; i < len(index) && err == nil; i++ {
		var block []byte
		block, err = files.ReadBlock(s, index[i])
		if blocks, size = append(blocks, block), size+len(block); err == nil && (size >= compactedBytes || i == len(index)-1) {
			err = t.save(blocks)
			blocks, size = nil, 0
		}
	}
	return err
}

// saveWanted saves the part of the tail that is in the segments of some directories.
func (t *movedTail) saveWanted(dirs []string) error {
	if t.from >= t.to {
		return nil
	}
	paths, err := segmentfile.List(t.fs, dirs...)
	for _, path := range paths {
		if err := segmentfile.Use(t.fs, path, t.saveBlocks); err != nil {
			return fmt.Errorf("some are in a segment: %w. To go on without these messages, move %s away", err, path)
		}
	}
	return err
}

func (t *movedTail) saveBlocks(r segmentfile.Reader) error {
	x, err := r.Index()
	if err != nil {
		return err
	}
	var blocks [][]byte
	for i, b := range x.Blocks {
		if x.Positions[i].Last < t.from {
			continue
		}
		block, err := r.Block(b.At)
		if err != nil {
			return err
		}
		blocks = append(blocks, block)
	}
	return t.save(blocks)
}

// save writes the records of the tail in some blocks to one file, which is named after the first. Other records lay between them in the log,
// so they get the physical offsets of their places in the file: tools read it as a part of a log.
func (t *movedTail) save(blocks [][]byte) error {
	records := map[int64][]byte{}
	var r message.Record
	for _, block := range blocks {
		for ; len(block) > 0; block = block[r.Size:] {
			if _, err := message.DecodeRecord(block, &r, false); err != nil {
				return err
			}
			if t.from <= r.PhysicalOffset && r.PhysicalOffset < t.to && !t.saved[r.PhysicalOffset] {
				records[r.PhysicalOffset] = block[:r.Size]
			}
		}
	}
	offsets := slices.Sorted(maps.Keys(records))
	if len(offsets) == 0 {
		return nil
	}
	var content []byte
	for _, offset := range offsets {
		t.saved[offset] = true
		at := len(content)
		content = append(content, records[offset]...)
		binary.BigEndian.PutUint64(content[at+message.PosPhysicalOffset:], uint64(offsets[0])+uint64(at))
	}
	path := filepath.Join(t.dir, fmt.Sprintf("%020d", offsets[0]))
	t.files, t.messages = append(t.files, path), t.messages+len(offsets)
	if err := vfs.CreateDir(t.fs, t.dir); err != nil {
		return err
	}
	return vfs.ReplaceFile(t.fs, path, content)
}
