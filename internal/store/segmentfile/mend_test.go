// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segmentfile

import (
	"bytes"
	"net/netip"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// exampleBlock returns a block with the offsets 0 to 3 in records of equal size.
func exampleBlock() (block, records []byte) {
	host := netip.MustParseAddrPort("127.0.0.1:1")
	for offset := range int64(4) {
		r := message.Record{Topic: []byte("orders"), Body: []byte("a body"), QueueOffset: offset, BornHost: host, StoreHost: host}
		r.BodyCRC = message.BodyCRC(r.Body)
		records = message.AppendRecord(records, &r)
	}
	var out archive.Builder
	out.Add(records)
	return out.Bytes(), records
}

func TestEachSingleBitIsMended(t *testing.T) {
	t.Parallel()
	whole, want := exampleBlock()
	for bit := range 8 * len(whole) {
		block := slices.Clone(whole)
		block[bit/8] ^= 1 << (bit % 8)
		if got, ok := Mend(block); !ok || !bytes.Equal(got, want) {
			t.Fatalf("bit %d is not mended", bit)
		}
		block[(bit/8+17)%len(block)] ^= 1
		if _, ok := Mend(block); ok {
			t.Fatalf("bit %d and another one pass for one bit", bit)
		}
	}
}

func TestDamageCostsOnlyTheRecordsThatItHits(t *testing.T) {
	t.Parallel()
	whole, records := exampleBlock()
	size := len(records) / 4
	second := headBytes + size
	for situation, row := range map[string]struct {
		from, to int
		want     []int64
	}{
		"the head of the block": {0, headBytes, []int64{0, 1, 2, 3}},
		"the size of a record":  {second, second + 4, []int64{0, 2, 3}},
		"a body":                {second + message.BodyPos(0), second + message.BodyPos(0) + 2, []int64{0, 2, 3}},
		"two records":           {second + 50, second + size + 10, []int64{0, 3}},
	} {
		block := slices.Clone(whole)
		for i := row.from; i < row.to; i++ {
			block[i] ^= 0xFF
		}
		var got []int64
		kept := IntactRecords(block, func(r *message.Record, _ bool) bool {
			got = append(got, r.QueueOffset)
			return true
		})
		if !slices.Equal(got, row.want) || len(kept) != size*len(row.want) {
			t.Errorf("%s: the offsets are %v in %d bytes, want %v", situation, got, len(kept), row.want)
		}
	}
}

func TestRemainsOfAShortFile(t *testing.T) {
	t.Parallel()
	block, _ := exampleBlock()
	got, err := readerOf(block[:100]).Remains(archive.Span{Size: int64(len(block))})
	if want := append(block[:100:100], make([]byte, len(block)-100)...); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the remains are %q (%v)", got, err)
	}
}

func FuzzDamagedBlock(f *testing.F) {
	block, _ := exampleBlock()
	f.Add(block)
	f.Add(block[:200])
	compressed, _ := compressedBlock(3, 0)
	f.Add(compressed)
	f.Fuzz(func(t *testing.T, block []byte) {
		_, _ = readerOf(block).Near(archive.Span{Size: int64(len(block))}, Positions{0, 1000}, 500)
		mended, _ := Mend(block)
		intact := IntactRecords(block, func(*message.Record, bool) bool { return true })
		if err := EachRecord(slices.Concat(mended, intact), func([]byte, *message.Record) error { return nil }); err != nil {
			t.Fatal(err)
		}
	})
}
