// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

// An object that is only read as a whole can be compressed after it was built. It keeps the hash of its plain form, so
// its name does not depend on the encoder, and a later version can store it again for those who refer to it. Its size
// may differ then.

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"
)

// compressedMark replaces the dash before the hash of such an object. Version 1.5 then does not recognize the stem, so
// it never makes the object a part of its own backups.
const compressedMark = "_z-"

// CompressedStem returns how a name from PutCompressed begins. stem ends with a dash.
func CompressedStem(stem string) string { return strings.TrimSuffix(stem, "-") + compressedMark }

// PlainName returns the name that Put would have given to an object. compressed reports whether name is from PutCompressed.
func PlainName(name string) (plain string, compressed bool) {
	hashAt := max(len(name)-hashDigits, 0)
	stem, compressed := strings.CutSuffix(name[:hashAt], compressedMark)
	if !compressed {
		return name, false
	}
	return stem + "-" + name[hashAt:], true
}

// PutCompressed is like Put, but compresses the blocks first. stem ends with a dash, and b.Compress is not set. The
// spans of the blocks become invalid, so only Read can read the object.
func (a *Archive) PutCompressed(ctx context.Context, stem string, b *Builder) (Ref, error) {
	if len(b.data) > MaxObject {
		return Ref{}, fmt.Errorf("cannot store %.200q with %d bytes: the size is above %d", stem, len(b.data), MaxObject)
	}
	name := b.Name(CompressedStem(stem))
	b.compressInPlace()
	return Ref{name, int64(len(b.data))}, a.put(ctx, name, b.data)
}

// compressInPlace needs further memory for only one block. No block grows, so none overwrites the next.
func (b *Builder) compressInPlace() {
	rest := b.data[headerBytes:]
	b.data = b.data[:headerBytes]
	var block []byte
	for len(rest) > 0 {
		content := rest[blockHead:][:binary.BigEndian.Uint32(rest)]
		rest = rest[blockHead+len(content):]
		block = appendBlock(block[:0], content, true)
		b.data = append(b.data, block...)
		b.noteVersion(block)
	}
}

// readCompressed is Read for an object of PutCompressed.
func (a *Archive) readCompressed(ctx context.Context, ref Ref, kind Kind) ([][]byte, error) {
	data, err := a.getAll(ctx, ref)
	if err != nil {
		return nil, err
	}
	blocks, err := decodeObject(data, kind)
	if err == nil && !strings.HasSuffix(ref.Name, plainHash(data[:headerBytes], blocks)) {
		err = errHash
	}
	if err != nil {
		return nil, a.Damaged(ref.Name, err)
	}
	return blocks, nil
}

// getAll returns an object to its end. The size in ref is only a guess.
func (a *Archive) getAll(ctx context.Context, ref Ref) ([]byte, error) {
	for size := ref.Size; ; size = min(2*size+1, MaxObject) {
		data, err := a.get(ctx, ref.Name, 0, size+1)
		if err != nil || int64(len(data)) <= size || size == MaxObject {
			return data, err
		}
	}
}

// plainHash returns the hash that an object has without compression.
func plainHash(header []byte, blocks [][]byte) string {
	sum, head := sha256.New(), [headerBytes]byte(header)
	head[versionAt] = plainVersion
	sum.Write(head[:])
	for _, content := range blocks {
		var head [blockHead]byte
		sealHead(head[:], content, 0)
		sum.Write(head[:])
		sum.Write(content)
	}
	return hashText(sum.Sum(nil))
}
