// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const lineBytes = 128

// Values of entry.sum that are no checksums.
const (
	none     = "none"     // there is no such file
	changing = "changing" // the file is being replaced, or its checksum is not known yet
)

// Values of entry.stamp that are no times.
const (
	noStamp      = "-"
	stampFault   = "fault"   // the broker has started without the right file, and may have written another one since
	stampDamaged = "damaged" // the running broker has found damage that it could not repair
)

// entry is what the inventory knows about one file.
type entry struct {
	name  string // is the path relative to the store, with slashes
	sum   string // is SIZE-CRC, or OFFSET+SIZE-CRC for a journal
	stamp string // is the modification time in ns; it is "" in a line that release 1.0 has written

	// fault is set from the start until Inventory.Accept. The line and the second copy do not change meanwhile.
	fault *Fault
	// written is the sum of the synced part of a journal, or "". It becomes the field sum as soon as the journal has no
	// fault and is not being replaced.
	written string

	// path and encoded save the results of Inventory.pathOf and entry.line, which each write of a state file needs.
	path    string
	encoded struct{ sum, stamp, line string }
}

// line returns the line of the inventory, padded with spaces. CRC is the CRC-32 of the other fields.
//
//	NAME SUM STAMP CRC
//
// Release 1.0 writes no STAMP, and ignores lines that have this field.
func (e *entry) line() string {
	if c := &e.encoded; c.line == "" || c.sum != e.sum || c.stamp != e.stamp {
		text := strings.TrimSpace(e.name + " " + e.sum + " " + e.stamp)
		c.line = fmt.Sprintf("%-*s\n", lineBytes-1, fmt.Sprintf("%s %08x", text, crc32.ChecksumIEEE([]byte(text))))
		c.sum = e.sum
		c.stamp = e.stamp
	}
	return e.encoded.line
}

// decode returns the entries of the intact lines of an inventory.
func decode(content []byte) (entries []*entry) {
	for line := range slices.Chunk(content, lineBytes) {
		fields := strings.Fields(string(line))
		if len(fields) != 3 && len(fields) != 4 {
			continue
		}
		e := &entry{name: fields[0], sum: fields[1]}
		if len(fields) == 4 {
			e.stamp = fields[2]
		}
		if e.line() == string(line) && filepath.IsLocal(e.name) && find(entries, e.name) == nil {
			entries = append(entries, e)
		}
	}
	return entries
}

// find returns the entry with the given name, or nil.
func find(entries []*entry, name string) *entry {
	for _, e := range entries {
		if e.name == name {
			return e
		}
	}
	return nil
}

// hasSum reports whether the entry describes a content.
func (e *entry) hasSum() bool { return e.sum != none && e.sum != changing }

// span is a part of a file with its CRC-32.
type span struct {
	offset, size int64
	crc          uint32
}

// parseSum returns the part of a file that a value of entry.sum describes.
func parseSum(sum string) (s span, ok bool) {
	if !strings.Contains(sum, "+") {
		sum = "0+" + sum
	}
	_, err := fmt.Sscanf(sum, "%d+%d-%x", &s.offset, &s.size, &s.crc)
	return s, err == nil && s.offset >= 0 && s.size >= 0
}

// wholeFile is the size that makes readSpan read up to the end of the file.
const wholeFile = -1

// readSpan returns a part of a file with its checksum. The result is shorter than size if the file ends earlier.
func readSpan(fsys vfs.FS, path string, offset, size int64) (span, error) {
	f, err := fsys.Open(path, os.O_RDONLY)
	if err != nil {
		return span{}, err
	}
	if size == wholeFile {
		size, err = f.Size()
	}
	sum := crc32.NewIEEE()
	if err == nil {
		size, err = copySection(sum, f, offset, size)
	}
	return span{offset, size, sum.Sum32()}, errors.Join(err, f.Close())
}

// copySection writes a part of a file to w. It allocates a small buffer for a small file.
func copySection(w io.Writer, f vfs.File, offset, size int64) (int64, error) {
	return io.CopyBuffer(w, io.NewSectionReader(f, offset, size), make([]byte, min(max(size, 1), 64<<10)))
}

// matches reports whether the file at path has the content that the entry describes. A file that the disk cannot read
// does not match.
func (e *entry) matches(fsys vfs.FS, path string) (bool, error) {
	want, ok := parseSum(e.sum)
	if !ok {
		return false, nil
	}
	got, err := readSpan(fsys, path, want.offset, e.usedBytes())
	if vfs.DataLost(err) {
		return false, nil
	}
	return err == nil && got == want, err
}

// usedBytes returns how many bytes the entry's sum covers in a journal, and wholeFile for other files.
func (e *entry) usedBytes() int64 {
	if !isJournal(e.name) {
		return wholeFile
	}
	s, _ := parseSum(e.sum)
	return s.size
}

// sumOf returns the present value of entry.sum for a file.
func (inv *Inventory) sumOf(e *entry) string {
	if isJournal(e.name) { // The end of the file may not be synced.
		return cmp.Or(e.written, none)
	}
	s, err := readSpan(inv.FS, inv.pathOf(e), 0, wholeFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return none
	case err != nil:
		return changing
	}
	return fmt.Sprintf("%d-%08x", s.size, s.crc)
}

// stampOf returns the present value of entry.stamp for a file.
func (inv *Inventory) stampOf(e *entry) string {
	info, err := inv.FS.Stat(inv.pathOf(e))
	if err != nil || isJournal(e.name) {
		return noStamp
	}
	return strconv.FormatInt(info.ModTime().UnixNano(), 10)
}

// writeLocked writes the lines that have changed. It writes in place, which needs no further space on a full disk.
func (inv *Inventory) writeLocked(durable bool) error {
	content := make([]byte, 0, len(inv.saved))
	for _, e := range slices.Concat(inv.markers, inv.entries) {
		content = append(content, e.line()...)
	}
	saved := inv.saved
	inv.saved = nil
	f, err := inv.FS.Open(inv.Path(), os.O_RDWR|os.O_CREATE)
	if err == nil {
		err = writeChanges(f, saved, content)
		if err == nil && durable {
			err = f.Sync()
		}
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Errorf("write the inventory of state files: %w", err)
	}
	inv.saved = content
	return nil
}

// writeChanges turns a file with the content old into a file with the content next. old is nil if it is unknown.
func writeChanges(f vfs.File, old, next []byte) error {
	size, err := f.Size()
	if err != nil {
		return err
	}
	if size != int64(len(old)) || len(old) != len(next) {
		if _, err := f.WriteAt(next, 0); err != nil {
			return err
		}
		return f.Truncate(int64(len(next)))
	}
	for at := 0; at < len(next); at += lineBytes {
		line := next[at : at+lineBytes]
		if slices.Equal(line, old[at:at+lineBytes]) {
			continue
		}
		if _, err := f.WriteAt(line, int64(at)); err != nil {
			return err
		}
	}
	return nil
}
