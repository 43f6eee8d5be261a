// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"

	"github.com/goddard-mq/goddard/internal/store/keyindex"
)

// DefaultSlots is the default number of slots in an index file (maxHashSlotNum). The default number of entries is four times
// as large.
const DefaultSlots = 5_000_000

// IndexFile is a file of the key index.
type IndexFile struct {
	Path, Name string
	Size       int64
	Header     keyindex.Header
	Slots      int32 // number of slots; 0: unknown, which is possible only for an empty file
	Fault      string
}

// FindIndex lists the index files at path: a store directory, the directory of the index, or a file. slots is the number of
// slots in a file (maxHashSlotNum). If it is 0, it is determined from the files.
func FindIndex(path string, slots int32) ([]*IndexFile, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	paths := []string{path}
	if info.IsDir() {
		if paths, err = indexFiles(part(path, indexName)); err != nil {
			return nil, err
		}
		if len(paths) == 0 {
			return nil, fmt.Errorf("no index files in %s", path)
		}
	} else if !isIndexName(filepath.Base(path)) {
		return nil, fmt.Errorf("%s is not an index file: the name must be the time of its creation, with 17 digits", path)
	}
	var files []*IndexFile
	for _, p := range paths {
		x, err := openIndexFile(p)
		if err != nil {
			return nil, err
		}
		files = append(files, x)
	}
	return files, setSlots(files, slots)
}

func indexFiles(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var paths []string
	for _, e := range entries {
		if !e.IsDir() && isIndexName(e.Name()) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, nil
}

func isIndexName(name string) bool {
	_, err := strconv.ParseUint(name, 10, 63)
	return err == nil && len(name) == 17
}

func openIndexFile(path string) (*IndexFile, error) {
	src, err := openSource(path)
	if err != nil {
		return nil, err
	}
	defer src.close()
	x := &IndexFile{Path: path, Name: filepath.Base(path), Size: src.size}
	var b [keyindex.HeaderSize]byte
	n, err := src.read(b[:], 0)
	if err != nil {
		return nil, err
	}
	if n < len(b) {
		x.Fault = fmt.Sprintf("%d bytes are too few for an index file", n)
	}
	x.Header = keyindex.DecodeHeader(b[:])
	return x, nil
}

// setSlots sets Slots of all files, and Fault if the header does not match the size of the file.
func setSlots(files []*IndexFile, slots int32) error {
	for i := 0; i < len(files) && slots == 0; i++ {
		var err error
		if slots, err = files[i].guessSlots(); err != nil {
			return err
		}
	}
	for _, x := range files {
		switch most := (x.Size - keyindex.HeaderSize - int64(slots)*keyindex.SlotSize) / keyindex.EntrySize; {
		case x.Fault != "":
		case slots == 0 && x.Header.Count > 1:
			x.Fault = "the number of slots is unknown: specify maxHashSlotNum with --slots"
		case slots == 0:
		case most < 1:
			x.Fault = fmt.Sprintf("the file has %d bytes, which is too small for %d slots", x.Size, slots)
		default:
			x.Slots = slots
			if int64(x.Header.Count) > most {
				x.Fault = fmt.Sprintf("the header counts %d entries, the file has room for %d", x.Header.Count-1, most-1)
				x.Header.Count = int32(min(most, math.MaxInt32))
			}
		}
	}
	return nil
}

// guessSlots determines the number of slots in a file by searching for the first entry, which follows them. It returns 0 if
// it fails.
func (x *IndexFile) guessSlots() (int32, error) {
	const whole = keyindex.HeaderSize + DefaultSlots*(keyindex.SlotSize+4*keyindex.EntrySize)
	if x.Size == whole {
		return DefaultSlots, nil
	}
	if x.Header.Count <= 1 || x.Fault != "" {
		return 0, nil
	}
	src, err := openSource(x.Path)
	if err != nil {
		return 0, err
	}
	defer src.close()
	// The entries extend to the end of the file, so their start is a multiple of their size before it.
	first := keyindex.HeaderSize + (x.Size-keyindex.HeaderSize)%keyindex.EntrySize
	if first%keyindex.SlotSize != 0 {
		return 0, nil
	}
	block := make([]byte, walkBlock/keyindex.EntrySize*keyindex.EntrySize)
	for at := first + keyindex.EntrySize; at < x.Size; at += int64(len(block)) {
		n, err := src.read(block, at)
		if err != nil {
			return 0, err
		}
		for b := block[:n]; len(b) >= keyindex.EntrySize; b = b[keyindex.EntrySize:] {
			e := keyindex.DecodeEntry(b)
			if e.Physical != x.Header.BeginPhysical || e.Before != 0 || e.Hash <= 0 { // not the first entry, or zeros
				continue
			}
			entries := at + int64(n-len(b)) - keyindex.EntrySize // start of the entries; entry 0 is not used
			slots := (entries - keyindex.HeaderSize) / keyindex.SlotSize
			if slots < 1 || slots > math.MaxInt32 {
				continue
			}
			if ok, err := x.fits(src, int32(slots)); ok || err != nil {
				return int32(slots), err
			}
		}
	}
	return 0, nil
}

// fits reports whether the first entries are valid if the file has the given number of slots. Slots may look like entries, so
// most of the slots must also contain the number of an entry that belongs there.
func (x *IndexFile) fits(src *source, slots int32) (bool, error) {
	checked, linked := min(x.Header.Count, 32)-1, int32(0)
	for n := int32(1); n <= checked; n++ {
		var b [keyindex.EntrySize]byte
		if got, err := src.read(b[:], keyindex.EntryOffset(slots, n)); err != nil || got < len(b) {
			return false, err
		}
		e := keyindex.DecodeEntry(b[:])
		if e.Hash < 0 || e.Before < 0 || e.Before >= n || e.Physical < x.Header.BeginPhysical || e.Physical > x.Header.EndPhysical {
			return false, nil
		}
		var s [keyindex.SlotSize]byte
		if got, err := src.read(s[:], keyindex.SlotOffset(e.Hash%slots)); err != nil || got < len(s) {
			return false, err
		}
		newest := int32(binary.BigEndian.Uint32(s[:]))
		if newest < n {
			return false, nil
		}
		if got, err := src.read(b[:], keyindex.EntryOffset(slots, newest)); err != nil {
			return false, err
		} else if got == len(b) && newest < x.Header.Count && keyindex.DecodeEntry(b[:]).Hash%slots == e.Hash%slots {
			linked++
		}
	}
	return 2*linked > checked, nil
}

// EntryAt returns the position of entry n in the file, bytes.
func (x *IndexFile) EntryAt(n int32) int64 { return keyindex.EntryOffset(x.Slots, n) }

// Walk calls f with the number of each entry that the header counts, until f returns an error. Entries after the end of a
// truncated file are omitted.
func (x *IndexFile) Walk(ctx context.Context, f func(n int32, e Entry) error) error {
	r, err := x.read()
	if err != nil {
		return err
	}
	defer r.close()
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		n, e, ok, err := r.next()
		if err != nil || !ok {
			return err
		}
		if err := f(n, e); err != nil {
			return err
		}
	}
}

// entryReader reads the entries of a file in order.
type entryReader struct {
	x     *IndexFile
	src   *source
	n     int32 // number of the next entry
	block []byte
	rest  []byte
}

func (x *IndexFile) read() (*entryReader, error) {
	src, err := openSource(x.Path)
	if err != nil {
		return nil, err
	}
	return &entryReader{x: x, src: src, n: 1}, nil
}

func (r *entryReader) close() { r.src.close() }

func (r *entryReader) next() (n int32, e keyindex.Entry, ok bool, err error) {
	if r.x.Slots == 0 || r.n >= r.x.Header.Count {
		return 0, e, false, nil
	}
	if len(r.rest) < keyindex.EntrySize {
		if r.block == nil {
			r.block = make([]byte, min(int64(r.x.Header.Count-1)*keyindex.EntrySize, walkBlock/keyindex.EntrySize*keyindex.EntrySize))
		}
		got, err := r.src.read(r.block, r.x.EntryAt(r.n))
		if err != nil {
			return 0, e, false, fmt.Errorf("read %s: %w", r.x.Path, err)
		}
		if r.rest = r.block[:got]; got < keyindex.EntrySize {
			return 0, e, false, nil
		}
	}
	n, e = r.n, keyindex.DecodeEntry(r.rest)
	r.n, r.rest = r.n+1, r.rest[keyindex.EntrySize:]
	return n, e, true, nil
}

// KeyHash returns the hash of a key or unique id as stored in entries.
func KeyHash(topic, key []byte) int32 { return keyindex.KeyHash(topic, key, false) }

// Entry is an entry of the index.
type Entry = keyindex.Entry
