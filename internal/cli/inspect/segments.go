// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"context"
	"fmt"
	"os"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// FindSegments returns the paths of the segments at path: a store directory, a data directory, the directory of the
// segments, or one of its files.
func FindSegments(path string) ([]string, error) {
	if info, err := os.Stat(path); err != nil {
		return nil, err
	} else if !info.IsDir() {
		return []string{path}, nil
	}
	if s, err := FindStore(path); err == nil {
		return segmentfile.List(vfs.OS, store.SegmentDirs(s.Root, s.LogDirs)...)
	}
	return segmentfile.List(vfs.OS, part(path, store.SegmentsDir))
}

// WalkSegment calls use for the records of a segment and for its damaged parts, in the order of the file. The offset of
// a record is the one that it had in the log, and that of a damaged part is its position in the file. Without an index,
// WalkSegment searches for the intact blocks.
func WalkSegment(ctx context.Context, path string, use func(*Piece) error) error {
	return segmentfile.Use(vfs.OS, path, func(r segmentfile.Reader) error {
		file := &RunFile{Path: path, Size: r.Size}
		records := func(block []byte) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return segmentfile.EachRecord(block, func(encoded []byte, r *message.Record) error {
				return use(&Piece{Kind: RecordPiece, File: file, Offset: r.PhysicalOffset, Size: int64(len(encoded)), Record: r, Bytes: encoded})
			})
		}
		damaged := func(at archive.Span, err error) error {
			if !segmentfile.IsDamage(err) {
				return err
			}
			return use(&Piece{Kind: DamagedPiece, File: file, Offset: at.Offset, Size: at.Size, Reason: err.Error()})
		}
		x, err := r.Index()
		if err != nil {
			if err := damaged(archive.Span{}, fmt.Errorf("the index: %w", err)); err != nil {
				return err
			}
			return r.Salvage(records)
		}
		for _, b := range x.Blocks {
			block, err := r.Block(b.At)
			if err == nil {
				err = records(block)
			}
			if err := damaged(b.At, err); err != nil {
				return err
			}
		}
		return nil
	})
}
