// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
)

func TestPiecesHaveTheRealSizes(t *testing.T) {
	t.Parallel()
	brokerparts.Run(t, "mixed sizes in several log files", func(p *brokerparts.Parts) {
		const count = 3*chunkOffsets + 100
		const fileBytes = 1 << 20
		rng := rand.New(rand.NewPCG(1, 2))
		for range count / 4 {
			padding := []int{1, 1, 1, 1, 1, 1, 50, 3000}[rng.IntN(8)]
			p.Send("orders", 0, 4, "padding="+strings.Repeat("x", padding))
		}
		entries := p.Store.Entries("orders", 0, 0, count)
		q := logQueue{local: p.Store.Local(), name: store.QueueName{Topic: "orders"}, fileBytes: fileBytes}
		var sizes logSizes
		check := func(part span) {
			next := part.from
			for _, piece := range sizes.pieces(q, part, math.MaxInt) {
				want := diskshare.Piece{From: next, To: piece.To, File: entries[piece.To-1].PhysicalOffset / fileBytes * fileBytes}
				for _, e := range entries[next:piece.To] {
					if e.PhysicalOffset >= want.File {
						want.Bytes += int64(e.Size)
					}
				}
				if piece != want {
					p.Fatalf("%+v has the piece %+v, want %+v", part, piece, want)
				}
				next = piece.To
			}
			if next != part.to {
				p.Fatalf("the pieces of %+v end at %d", part, next)
			}
		}

		estimated := sizes.pieces(q, span{0, count}, 1)
		if last := estimated[len(estimated)-1]; last.From != chunkOffsets || last.To != count || last.Bytes == 0 {
			p.Errorf("the estimated rest is %+v", last)
		}
		check(span{0, count})
		for range 50 {
			from := rng.Int64N(count)
			part := span{from, from + rng.Int64N(count-from+1)}
			check(part)
			sizes.forgetBelow(0)
			check(part)
		}
		p.Want("remembered chunks", len(sizes.chunks[q]), "3")
		sizes.forgetBelow(fileBytes)
		if left := len(sizes.chunks[q]); left == 0 || left == 3 {
			p.Errorf("%d chunks are remembered without the first log file", left)
		}
		sizes.forgetBelow(p.Store.LogEnd())
		p.Want("remembered queues", len(sizes.chunks), "0")

		sizes.limit = 2
		check(span{0, count})
		p.Want("chunks and their size above the limit", []int64{int64(len(sizes.chunks[q])), sizes.chunkSizeLocked()}, "[1 2048]")
		check(span{0, count})
		check(span{chunkOffsets - 10, count - 10})
		sizes.forgetBelow(p.Store.LogEnd() + 1)
		p.Want("the size without any chunk", sizes.chunkSizeLocked(), "1024")
	})
}
