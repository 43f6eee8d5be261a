// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/compression"
)

// mixedBlocks returns contents of which only the second and the last shrink.
func mixedBlocks() [][]byte {
	return [][]byte{[]byte(rand.Text()), bytes.Repeat([]byte("order "), 200), {}, []byte(rand.Text()), make([]byte, 300)}
}

func build(kind Kind, compress bool, blocks [][]byte) (b *Builder, spans []Span) {
	b = &Builder{Compress: compress}
	b.Reset(kind)
	for _, content := range blocks {
		spans = append(spans, b.Add(content))
	}
	return b, spans
}

func TestCompressedBlocksAreReadOneByOne(t *testing.T) {
	t.Parallel()
	a, _ := inDirectory(t)
	blocks := mixedBlocks()
	b, spans := build(Topic, true, blocks)
	ref, err := a.PutVerified(t.Context(), "tier/1-", b)
	if err != nil || b.data[versionAt] != compressedVersion {
		t.Fatalf("version %d: %v", b.data[versionAt], err)
	}
	for i, at := range spans {
		if got, err := a.ReadBlock(t.Context(), ref.Name, at); err != nil || !bytes.Equal(got, blocks[i]) {
			t.Errorf("block %d is %q: %v", i, got, err)
		}
		shrunk := at.Size < int64(blockHead+len(blocks[i]))
		incompleteBefore := binary.BigEndian.Uint32(b.data[at.Offset:]) > MaxObject
		if want := i == 1 || i == 4; shrunk != want || incompleteBefore != want {
			t.Errorf("block %d has shrunk: %t, and a reader of version 1 refuses it: %t", i, shrunk, incompleteBefore)
		}
	}
	if got, err := a.Read(t.Context(), ref, Topic); err != nil || !slices.EqualFunc(got, blocks, bytes.Equal) {
		t.Errorf("the whole object is %q: %v", got, err)
	}
	if err := a.PutCopy(t.Context(), "copy/"+ref.Name, b.data); err != nil {
		t.Error(err)
	}
}

func TestObjectThatDoesNotShrinkIsPlain(t *testing.T) {
	t.Parallel()
	blocks := mixedBlocks()[:1]
	tried, _ := build(Topic, true, blocks)
	if plain, _ := build(Topic, false, blocks); !bytes.Equal(tried.data, plain.data) {
		t.Errorf("got %x, want %x", tried.data, plain.data)
	}
}

func TestNameOfACompressedObjectDoesNotDependOnTheEncoder(t *testing.T) {
	t.Parallel()
	a, _ := inDirectory(t)
	blocks := mixedBlocks()
	plain, _ := build(Log, false, blocks)
	b, _ := build(Log, false, blocks)
	ref, err := a.PutCompressed(t.Context(), "log/1-", b)
	name, compressed := PlainName(ref.Name)
	if err != nil || !compressed || name != plain.Name("log/1-") || !HasHash(ref.Name) || ref.Size > int64(plain.Len())/4 {
		t.Fatalf("%d bytes became %+v: %v", plain.Len(), ref, err)
	}
	for _, stored := range []*Builder{b, plain} { // An encoder that saves nothing is the worst one.
		if err := a.put(t.Context(), ref.Name, stored.data); err != nil {
			t.Fatal(err)
		}
		for _, size := range []int{0, b.Len(), plain.Len()} {
			if got, err := a.Read(t.Context(), Ref{ref.Name, int64(size)}, Log); err != nil || !slices.EqualFunc(got, blocks, bytes.Equal) {
				t.Errorf("%d bytes are stored, and %d expected: %v", stored.Len(), size, err)
			}
		}
	}
}

func TestEveryDamageOfACompressedObjectIsFound(t *testing.T) {
	t.Parallel()
	a, _ := inDirectory(t)
	blocks := mixedBlocks()[1:3]
	b, _ := build(Log, false, blocks)
	ref, err := a.PutCompressed(t.Context(), "log/1-", b)
	if err != nil {
		t.Fatal(err)
	}
	longer, _ := build(Log, true, append(blocks, nil))
	variants := [][]byte{longer.data, append(slices.Clone(b.data), 0)}
	for i := range b.data {
		flipped := slices.Clone(b.data)
		flipped[i] ^= 0x80
		variants = append(variants, flipped, b.data[:i])
	}
	for _, data := range variants {
		if err := a.put(t.Context(), ref.Name, data); err != nil {
			t.Fatal(err)
		}
		_, err := a.Read(t.Context(), ref, Log)
		if damage, ok := errors.AsType[*DamageError](err); !ok || damage.Name != ref.Name {
			t.Errorf("content %x: %v", data, err)
		}
	}
}

// compressedBlock returns a block with a right checksum around any frame.
func compressedBlock(frame string) []byte {
	block := append(make([]byte, blockHead), frame...)
	sealHead(block, block[blockHead:], compressedBit)
	return block
}

func TestObjectThatDecompressesBeyondTheLimitIsRefused(t *testing.T) {
	t.Parallel()
	b, _ := build(Log, true, [][]byte{make([]byte, 100)})
	frame := binary.LittleEndian.AppendUint32([]byte("\x28\xb5\x2f\xfd\xa0"), MaxObject-99)
	if _, err := decodeObject(append(b.data, compressedBlock(string(frame))...), Log); !errors.Is(err, compression.ErrTooLarge) {
		t.Errorf("the error is %v", err)
	}
}

func TestUnreadableBlockIsNotUploaded(t *testing.T) {
	t.Parallel()
	a, _ := inDirectory(t)
	b, _ := build(Topic, true, nil)
	b.data = append(b.data, compressedBlock("no frame")...)
	if ref, err := a.PutVerified(t.Context(), "tier/1-", b); err == nil {
		t.Errorf("%s was stored", ref.Name)
	}
}

func TestSharedKindsStayAtTheFirstVersion(t *testing.T) {
	t.Parallel()
	for _, kind := range []Kind{Marker, Manifest, Lock, Ownership} {
		b, _ := build(kind, true, mixedBlocks())
		if _, err := decodeObject(b.data, kind); !errors.Is(err, errNewer) {
			t.Errorf("kind %c: %v", kind, err)
		}
	}
}
