// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file decides which blocks are compressed. Each broker does that for itself, and always sends plain records to others.

import (
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
)

// compressPercent is the usage of the disk from which messages of any age are compressed. It lies well below the levels at
// which wanted messages are given up, so that the rewrites can come first.
const compressPercent = 50

// compresses reports whether a block is compressed whose newest message has a store time in ms.
func (s *Segments) compresses(newest int64) bool {
	after := s.d.Config().CompressAfter
	if after < 0 || !s.d.Format.MayCompress() {
		return false
	}
	return after == 0 || time.Since(time.UnixMilli(newest)) >= after || s.store.Load().UsedPercent() >= compressPercent
}

// awaitsCompression reports whether a segment has plain blocks, all of which a rewrite would now compress.
func (s *Segments) awaitsCompression(g *segment) bool {
	return g.hasPlain && s.compresses(g.newestPlain)
}

// store appends the open block to the segment, and returns its entry for Index.Unpacked.
func (w *writer) store(b *openBlock) (at archive.Span, unpacked int64) {
	if len(b.records) == 0 || !(w.alwaysCompress || w.s.compresses(b.run.LastTime)) {
		return w.blocks.Out.Add(b.records), 0
	}
	return segmentfile.AddCompressed(&w.blocks.Out, b.records), emptyBlockBytes + int64(len(b.records))
}
