// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segmentfile

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	// Four records with a body of partBody bytes fill a part.
	partBody       = 3900
	recordsPerPart = 4
)

// positionOf spreads the records unevenly over the log.
func positionOf(offset int64) int64 { return 10 * offset * offset * offset }

// compressedBlock returns a block with some records. If noise is not 0, the record with that offset is a part of its own,
// which does not shrink.
func compressedBlock(count, noise int64) (block, records []byte) {
	host := netip.MustParseAddrPort("127.0.0.1:1")
	for offset := range count {
		r := message.Record{Topic: []byte("orders"), QueueOffset: offset, PhysicalOffset: positionOf(offset), BornHost: host, StoreHost: host}
		r.Body = bytes.Repeat([]byte{'a' + byte(offset)}, partBody)
		if offset == noise && noise != 0 {
			r.Body = make([]byte, 8*PartBytes)
			_, _ = rand.NewChaCha8([32]byte{}).Read(r.Body)
		}
		r.BodyCRC = message.BodyCRC(r.Body)
		records = message.AppendRecord(records, &r)
	}
	var out archive.Builder
	out.Reset(archive.Segment)
	at := AddCompressed(&out, records)
	return out.Bytes()[at.Offset:], records
}

func offsetsOf(t *testing.T, records []byte) (offsets []int64) {
	t.Helper()
	if err := EachRecord(records, func(_ []byte, r *message.Record) error {
		offsets = append(offsets, r.QueueOffset)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return offsets
}

func wholeOf(block []byte) archive.Span { return archive.Span{Size: int64(len(block))} }

func TestCompressedBlockIsReadAndSalvaged(t *testing.T) {
	t.Parallel()
	block, want := compressedBlock(11, 6)
	if got, err := readerOf(block).Block(wholeOf(block)); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d bytes of %d (%v)", len(got), len(want), err)
	}
	parts, err := readerOf(block).parts(wholeOf(block))
	if err != nil || len(parts) != 4 || len(parts[0]) > PartBytes/10 {
		t.Fatalf("the block has %d parts in %d bytes (%v)", len(parts), len(block), err)
	}
	var salvaged []byte
	err = readerOf(slices.Concat(make([]byte, headerBytes), block)).Salvage(func(records []byte) error {
		salvaged = append(salvaged, records...)
		return nil
	})
	if err != nil || !bytes.Equal(salvaged, want) {
		t.Errorf("the offsets %v are salvaged (%v)", offsetsOf(t, salvaged), err)
	}
	if _, err := readerOf(block).Block(wholeOf(block[1:])); !errors.Is(err, ErrDamaged) {
		t.Errorf("a cut block has the error %v", err)
	}
}

func TestNearReadsOnePart(t *testing.T) {
	t.Parallel()
	const count = 22
	block, _ := compressedBlock(count, 0)
	in := Positions{0, positionOf(count - 1)}
	for offset := range int64(count) {
		records, err := readerOf(block).Near(wholeOf(block), in, positionOf(offset))
		if got := offsetsOf(t, records); err != nil || !slices.Contains(got, offset) || len(got) > recordsPerPart {
			t.Errorf("the part with offset %d has %v (%v)", offset, got, err)
		}
		if _, err := readerOf(block).Near(wholeOf(block), in, positionOf(offset)+1); err != nil {
			t.Errorf("the position behind offset %d has the error %v", offset, err)
		}
	}
}

func TestEachSingleBitOfACompressedBlockIsMended(t *testing.T) {
	t.Parallel()
	whole, want := compressedBlock(recordsPerPart+1, 0)
	for bit := range 8 * len(whole) {
		block := slices.Clone(whole)
		block[bit/8] ^= 1 << (bit % 8)
		if _, err := readerOf(block).Block(wholeOf(block)); !errors.Is(err, ErrDamaged) {
			t.Fatalf("bit %d causes the error %v", bit, err)
		}
		if got, ok := Mend(block); !ok || !bytes.Equal(got, want) {
			t.Fatalf("bit %d is not mended", bit)
		}
	}
}

func TestDamageCostsOnlyThePartsThatItHits(t *testing.T) {
	t.Parallel()
	whole, _ := compressedBlock(13, 8)
	second := int(archive.BlockSize(whole))
	third := second + int(archive.BlockSize(whole[second:]))
	withoutSecond := []int64{0, 1, 2, 3, 8, 9, 10, 11, 12}
	for situation, row := range map[string]struct {
		from, to int
		want     []int64
	}{
		"the size of a part":       {second + 1, second + 4, withoutSecond},
		"its head":                 {second, second + 12, withoutSecond},
		"its frame":                {second + 30, second + 40, withoutSecond},
		"two parts":                {second - 5, second + 5, withoutSecond[4:]},
		"a part that is not small": {third + 5000, third + 5010, []int64{0, 1, 2, 3, 4, 5, 6, 7, 9, 10, 11, 12}},
	} {
		block := slices.Clone(whole)
		for i := row.from; i < row.to; i++ {
			block[i] ^= 0xFF
		}
		_, mended := Mend(block)
		got := offsetsOf(t, IntactRecords(block, func(*message.Record, bool) bool { return true }))
		if mended || !slices.Equal(got, row.want) {
			t.Errorf("%s: mended is %t, and the offsets are %v, want %v", situation, mended, got, row.want)
		}
	}
}
