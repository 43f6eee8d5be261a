// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compression

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"testing"
)

func pack(t testing.TB, p *Packer, parts ...[]byte) []byte {
	t.Helper()
	chunk, err := p.Append(nil, parts...)
	if err != nil {
		t.Fatal(err)
	}
	return chunk
}

func unpack(u *Unpacker, chunk []byte, limit int) ([]byte, error) {
	size, err := ChunkSize(chunk, limit)
	if err != nil {
		return nil, err
	}
	content := make([]byte, size)
	return content, u.Unpack(content, chunk)
}

// variedContents has sizes around those of a block and of the window.
func variedContents() (all [][]byte) {
	for _, size := range []int{1, 2, 400, 64<<10 - 1, 64 << 10, 64<<10 + 1, 1, streamWindowBytes + 7, 1 << 20, 3} {
		all = append(all, orders(size), noise(size), make([]byte, size))
	}
	return all
}

func TestEachChunkIsUnpackedAtOnce(t *testing.T) {
	t.Parallel()
	p, u := NewPacker(), NewUnpacker()
	for i, want := range variedContents() {
		chunk := pack(t, p, want[:len(want)/3], want[len(want)/3:])
		if got, err := unpack(u, chunk, len(want)); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("chunk %d with %d bytes differs: %v", i, len(want), err)
		}
		if len(chunk) > len(want)+len(want)/1000+32 {
			t.Errorf("%d bytes grew to %d", len(want), len(chunk))
		}
	}
}

func TestStreamRemembersEarlierChunks(t *testing.T) {
	t.Parallel()
	p := NewPacker()
	pack(t, p, noise(1000))
	if again := pack(t, p, noise(1000)); len(again) > 50 {
		t.Errorf("a repeated content takes %d bytes", len(again))
	}
}

func TestChunkBeyondItsLimitIsRefused(t *testing.T) {
	t.Parallel()
	chunk := pack(t, NewPacker(), make([]byte, 1<<20))
	if _, err := ChunkSize(chunk, 1<<20-1); !errors.Is(err, ErrTooLarge) {
		t.Errorf("one byte above the limit: %v", err)
	}
	for _, stated := range []uint32{1, 100, 64 << 10, 1<<20 - 1} {
		binary.BigEndian.PutUint32(chunk, stated)
		if _, err := unpack(NewUnpacker(), chunk, 1<<20); !errors.Is(err, ErrTooLarge) {
			t.Errorf("a chunk that states %d bytes: %v", stated, err)
		}
	}
	chunk = pack(t, NewPacker(), orders(100))
	const windowAt = chunkHeaderSize + 5
	chunk[windowAt] += 8 // This doubles the window.
	if _, err := unpack(NewUnpacker(), chunk, 100); err == nil {
		t.Error("a stream with a larger window is accepted")
	}
}

func TestDamagedChunkGivesNoOtherContent(t *testing.T) {
	t.Parallel()
	want := orders(300)
	chunk := pack(t, NewPacker(), want)
	for i := range chunk {
		flipped := slices.Clone(chunk)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, chunk[:i]} {
			if got, err := unpack(NewUnpacker(), damaged, 1000); err == nil && !bytes.Equal(got, want) {
				t.Errorf("damage at byte %d gives %q", i, got)
			}
		}
	}
}

// This test measures the heap, so it is not parallel.
func TestCodersStayWithinStreamBytes(t *testing.T) {
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	p, u := NewPacker(), NewUnpacker()
	shortMatches := noise(1 << 20)
	for i := range shortMatches {
		shortMatches[i] %= 3
	}
	for _, content := range append(variedContents(), shortMatches) {
		if _, err := unpack(u, pack(t, p, content), len(content)); err != nil {
			t.Fatal(err)
		}
	}
	both := heap()
	runtime.KeepAlive(p)
	one := heap()
	runtime.KeepAlive(u)
	packer, unpacker := both-one, one-heap()
	t.Logf("a packer keeps %d bytes, and an unpacker %d", packer, unpacker)
	if min(packer, unpacker) < streamWindowBytes || max(packer, unpacker) > StreamBytes {
		t.Errorf("want between %d and %d bytes for each", streamWindowBytes, StreamBytes)
	}
}

func FuzzUnpack(f *testing.F) {
	p := NewPacker()
	first := pack(f, p, orders(600))
	f.Add(pack(f, p, orders(900)))
	f.Add(first)
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = unpack(NewUnpacker(), data, 1<<16)
		u := NewUnpacker()
		if _, err := unpack(u, first, 600); err != nil {
			t.Fatal(err)
		}
		if content, err := unpack(u, data, 1<<16); err == nil && len(content) > 1<<16 {
			t.Errorf("got %d bytes", len(content))
		}
		if len(data) == 0 {
			return
		}
		if content, err := unpack(NewUnpacker(), pack(t, NewPacker(), data), len(data)); err != nil || !bytes.Equal(content, data) {
			t.Errorf("%x came back as %x: %v", data, content, err)
		}
	})
}
