// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/disk/zfile"
)

// FailedReads returns how many reads of the files of this cache the disk has failed.
func (h *Handles) FailedReads() int64 { return h.failedReads.Load() }

func (h *Handles) read(file vfs.File, p []byte, at int64) (int, error) {
	n, err := file.ReadAt(p, at)
	if err != nil && !errors.Is(err, io.EOF) {
		h.failedReads.Add(1)
	}
	return n, err
}

// DoubtLosses sets a function that is called when the disk cannot read a part of a file in a directory. If it returns a reason, the read
// fails with an error that is temporary, and not vfs.DataLost. Call it before the first read.
func (h *Handles) DoubtLosses(doubt func(dir string) (reason error)) { h.doubt = doubt }

func (f *Files) read(file vfs.File, p []byte, at int64) (int, error) {
	if _, ok := file.(*zfile.File); ok { // It calls this method for its own reads, see doubted.
		return file.ReadAt(p, at)
	}
	h := f.handles
	n, err := h.read(file, p, at)
	if err == nil || h.doubt == nil || errors.Is(err, io.EOF) || !vfs.DataLost(err) {
		return n, err
	}
	if reason := h.doubt(f.dirs[0]); reason != nil {
		return n, fmt.Errorf("%v; %w", err, reason)
	}
	return file.ReadAt(p, at) // the disk may have recovered just before doubt has tested it
}

// Probe opens the file that contains off with a new descriptor, and reads that byte, or the first one of a compressed
// file. A missing file is no error.
func (f *Files) Probe(off int64) error {
	file, err := f.handles.fs.Open(f.Path(off), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		f.handles.failedReads.Add(1)
		return err
	}
	at := off - f.Start(off)
	if f.Compressed(off) {
		at = 0
	}
	_, err = f.handles.read(file, make([]byte, 1), at)
	return errors.Join(err, file.Close())
}
