// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/text/dirname"
)

// An object, with big-endian numbers:
//
//	 0        4   5   6     8
//	+--------+---+---+-----+-------+-------+- - -
//	| "GDAR" | V | K | 0 0 | block | block |
//	+--------+---+---+-----+-------+-------+- - -
//
// V is the version and K the Kind. A block:
//
//	 0        4         8
//	+--------+---------+---------------------+
//	| size   | CRC-32C | content, size bytes |
//	+--------+---------+---------------------+
//
// The checksum covers size and content. If the highest bit of the size is set, the content is a frame of package
// compression, and the other bits are the size of that frame.
const (
	magic       = "GDAR"
	versionAt   = 4
	headerBytes = 8
	blockHead   = 8

	plainVersion = 1
	// compressedVersion is the version of an object that has a compressed block. It belongs to data format 11.
	compressedVersion = 2
	// compressedBit makes a block look incomplete to a reader of plainVersion, which may read a block without the header.
	compressedBit = 1 << 31

	// MaxObject is the size of the largest object in bytes, before and after decompression.
	MaxObject = 512 << 20
)

// Kind is what the blocks of an object contain.
type Kind byte

// Kinds of objects.
const (
	Marker   Kind = 'A' // no blocks: marks the place as an archive
	Manifest Kind = 'M' // what belongs to a backup
	Log      Kind = 'L' // records of a part of a commit log
	State    Kind = 'S' // state files of a broker, or metadata of a cluster
	Lock     Kind = 'K' // names of the objects that a running pruning may delete
	Topic    Kind = 'T' // records of one topic by queue, and their index
	Segment  Kind = 'G' // like Topic for several topics, in a local file

	Ownership Kind = 'O' // who may change a directory, see OwnerName
)

// newestVersion returns the highest version of a kind. The other objects stay plain, because clusters of all versions
// that share an archive must read them.
func (k Kind) newestVersion() byte {
	if k == Log || k == State || k == Topic || k == Segment {
		return compressedVersion
	}
	return plainVersion
}

// Span is the place of a block in its object, with its head, in bytes.
type Span struct {
	Offset int64 `json:"offset"`
	Size   int64 `json:"size"`
}

// Ref refers to an object.
type Ref struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
}

// Folded returns the form in which a stored Ref must be compared with the result of a listing. A directory that ignores
// letter case lists the objects of the topic Orders below orders. They never replace each other, because of their hashes.
func (r Ref) Folded() Ref { return Ref{dirname.Fold(r.Name), r.Size} }

// Builder builds an object in memory.
type Builder struct {
	// Compress makes Add compress the blocks that shrink. They can still be read one by one. Reset does not change it.
	Compress bool

	data []byte
}

// Reset begins an object. It keeps the memory of the last one.
func (b *Builder) Reset(kind Kind) {
	b.data = append(append(b.data[:0], magic...), plainVersion, byte(kind), 0, 0)
}

// Grow reserves memory for more bytes.
func (b *Builder) Grow(bytes int) {
	if cap(b.data)-len(b.data) < bytes {
		b.data = append(make([]byte, 0, len(b.data)+bytes), b.data...)
	}
}

// Add appends a block.
func (b *Builder) Add(content []byte) Span {
	at := len(b.data)
	b.data = appendBlock(b.data, content, b.Compress)
	b.noteVersion(b.data[at:])
	return Span{int64(at), int64(len(b.data) - at)}
}

// noteVersion raises the version of the object if one of its blocks needs that.
func (b *Builder) noteVersion(block []byte) {
	if isCompressed(block) {
		b.data[versionAt] = compressedVersion
	}
}

func isCompressed(block []byte) bool { return binary.BigEndian.Uint32(block)&compressedBit != 0 }

// appendBlock appends a block. With compress, the content is compressed if it shrinks.
func appendBlock(dst, content []byte, compress bool) []byte {
	at, flags := len(dst), uint32(0)
	dst = append(dst, make([]byte, blockHead)...)
	if !compress {
		dst = append(dst, content...)
	} else if dst, compress = compression.Append(dst, content); compress {
		flags = compressedBit
	}
	sealHead(dst[at:], dst[at+blockHead:], flags)
	return dst
}

// sealHead writes the size and the checksum of a block.
func sealHead(head, stored []byte, flags uint32) {
	binary.BigEndian.PutUint32(head, uint32(len(stored))|flags)
	binary.BigEndian.PutUint32(head[4:], checksum(head[:4], stored))
}

// Name returns the name that the object gets with a stem.
func (b *Builder) Name(stem string) string { return stem + hashOf(b.data) }

// Bytes returns the object so far. The next call of another method may overwrite it.
func (b *Builder) Bytes() []byte { return b.data }

// Len returns the size of the object so far.
func (b *Builder) Len() int { return len(b.data) }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(size, content []byte) uint32 {
	return crc32.Update(crc32.Checksum(size, castagnoli), castagnoli, content)
}

// hashDigits is the length of the hash at the end of a name: the first half of a SHA-256 sum.
const hashDigits = 32

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hashText(sum[:])
}

func hashText(sum []byte) string { return hex.EncodeToString(sum[:hashDigits/2]) }

// HasHash reports whether a name ends like that of an object.
func HasHash(name string) bool {
	_, err := hex.DecodeString(name[max(len(name)-hashDigits, 0):])
	return len(name) > hashDigits && err == nil
}

// errNewer is the error for an object with a higher version.
var errNewer = errors.New("a newer version of Goddard has written it: use that version or a later one")

// decodeObject returns the contents of the blocks of an object, which may alias data.
func decodeObject(data []byte, kind Kind) (blocks [][]byte, err error) {
	switch {
	case len(data) < headerBytes || !bytes.HasPrefix(data, []byte(magic)):
		return nil, errors.New("it does not begin like an object of an archive")
	case data[versionAt] > kind.newestVersion():
		return nil, errNewer
	case Kind(data[5]) != kind:
		return nil, fmt.Errorf("it is of kind %q instead of %q", data[5], byte(kind))
	}
	if err := eachBlock(data, func(content []byte) { blocks = append(blocks, content) }); err != nil {
		return nil, err
	}
	return blocks, nil
}

// eachBlock calls use with the content of each block of an object.
func eachBlock(data []byte, use func(content []byte)) error {
	for at, left := headerBytes, MaxObject; at < len(data); {
		content, size, err := decodeBlock(data[at:], left)
		if err != nil {
			return fmt.Errorf("block at byte %d: %w", at, err)
		}
		use(content)
		at += size
		left -= len(content)
	}
	return nil
}

// DecodeBlock returns the content of the block at the start of data. The content may alias data.
func DecodeBlock(data []byte) ([]byte, error) {
	content, _, err := decodeBlock(data, MaxObject)
	return content, err
}

var errIncomplete = errors.New("it is incomplete")

// decodeBlock also returns the size of the block in data. limit is the size of the largest decompressed content.
func decodeBlock(data []byte, limit int) (content []byte, size int, err error) {
	if len(data) < blockHead {
		return nil, 0, errIncomplete
	}
	stored := int(binary.BigEndian.Uint32(data) &^ compressedBit)
	if stored > len(data)-blockHead {
		return nil, 0, errIncomplete
	}
	content = data[blockHead:][:stored]
	if checksum(data[:4], content) != binary.BigEndian.Uint32(data[4:]) {
		return nil, 0, errors.New("its checksum is wrong")
	}
	if isCompressed(data) {
		content, err = compression.Decompress(content, limit)
	}
	return content, blockHead + stored, err
}

// Escape returns the name of a topic or broker group as one element of an object's name. All bytes but letters, digits, _ and - become ~XX.
func Escape(name string) string {
	var b strings.Builder
	for _, c := range []byte(name) {
		if plain(c) {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "~%02X", c)
		}
	}
	return b.String()
}

// TierDir returns the directory in which a broker group keeps the objects of tiered topics. random is a new random text of letters and
// digits: other clusters can have a group with the same name.
func TierDir(group, random string) string { return "tier/" + Escape(group) + "-" + random[:10] + "/" }

func plain(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '_' || c == '-'
}

// ValidName reports whether an object can have a name. Names come from manifests and catalogs, and must not lead out of the archive.
func ValidName(name string) bool {
	for part := range strings.SplitSeq(name, "/") {
		if part == "" || strings.ContainsFunc(part, func(r rune) bool { return r > '~' || r != '~' && !plain(byte(r)) }) {
			return false
		}
	}
	return len(name) <= 1000
}
