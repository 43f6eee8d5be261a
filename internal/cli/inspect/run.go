// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/pack"
	"github.com/goddard-mq/goddard/internal/disk/segment"
)

// Run is a sequence of files that together hold a commit log or a queue: see package segment. Files may be missing or have
// a wrong size.
type Run struct {
	Files    []RunFile // sorted by Start
	FileSize int64     // size that the files should have, bytes; 0: unknown
}

// RunFile is a file of a Run.
type RunFile struct {
	Path  string
	Start int64 // offset of its first byte in the run
	Size  int64 // bytes

	packed *pack.Stream // if set, this is a page of the stream, and Path only names it
}

func (f *RunFile) end() int64 { return f.Start + f.Size }

// newRun returns a run whose FileSize is the size that most files have.
func newRun(files []RunFile) Run {
	slices.SortFunc(files, func(a, b RunFile) int { return cmp.Compare(a.Start, b.Start) })
	sizes := sizeCounts{}
	sizes.add(files)
	return Run{files, sizes.mostCommon()}
}

// fileOf returns the file that contains an offset, nil if there is none.
func (r *Run) fileOf(off int64) *RunFile {
	i, found := slices.BinarySearchFunc(r.Files, off, func(f RunFile, off int64) int { return cmp.Compare(f.Start, off) })
	if !found {
		i--
	}
	if i < 0 || off >= r.Files[i].end() {
		return nil
	}
	return &r.Files[i]
}

// listRun lists the files of a run in a directory. It returns none if the directory does not exist.
func listRun(dir string) ([]RunFile, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var files []RunFile
	for _, e := range entries {
		start, ok := segment.ParseName(e.Name())
		if !ok || e.IsDir() {
			continue
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		files = append(files, RunFile{filepath.Join(dir, e.Name()), start, info.Size(), nil})
	}
	return files, nil
}

// sizeCounts counts files by size.
type sizeCounts map[int64]int

func (c sizeCounts) add(files []RunFile) {
	for i := range files {
		c[files[i].Size]++
	}
}

// mostCommon returns the size that most files have, 0 if there are only empty files.
func (c sizeCounts) mostCommon() int64 {
	common := int64(0)
	for size, n := range c {
		if size > 0 && (n > c[common] || common == 0 || n == c[common] && size > common) {
			common = size
		}
	}
	return common
}

// runReader reads small parts of a run through a block in memory.
type runReader struct {
	block []byte // bytes of the run from base on
	base  int64
}

// read returns the bytes of a run from off on, valid until the next call. If the block in memory has fewer than n of them,
// it reads up to blockSize bytes. The result is shorter than n at the end of a file, and empty if there is no file.
func (b *runReader) read(run *Run, off int64, n, blockSize int) ([]byte, error) {
	if at := off - b.base; at >= 0 && at+int64(n) <= int64(len(b.block)) {
		return b.block[at:], nil
	}
	b.block, b.base = b.block[:0], off
	f := run.fileOf(off)
	if f == nil {
		return nil, nil
	}
	src, err := f.open()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer src.close()
	if cap(b.block) < blockSize {
		b.block = make([]byte, blockSize)
	}
	got, err := src.read(b.block[:blockSize], off-f.Start)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", f.Path, err)
	}
	b.block = b.block[:got]
	return b.block, nil
}
