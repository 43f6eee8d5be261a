// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/disk/zfile"
)

// LogFile is a file of a log, for programs that read it without Files.
type LogFile struct {
	Path  string
	Start int64 // is the offset of its first byte
}

// ListLog returns the files of a log in one directory, in ascending order. Of two forms it returns the plain one, as a
// start would. It changes nothing. A directory that does not exist has no files.
func ListLog(fsys vfs.FS, dir string) (files []LogFile, _ error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		start, ok := ParseLogName(e.Name())
		if ok && !e.IsDir() && (len(files) == 0 || files[len(files)-1].Start != start) {
			files = append(files, LogFile{filepath.Join(dir, e.Name()), start})
		}
	}
	return files, nil
}

// OpenLogFile opens the plain content of a log file for reading. path may name either form, because a server may change
// the form at any time.
func OpenLogFile(fsys vfs.FS, path string) (vfs.File, error) {
	path = strings.TrimSuffix(path, compressedSuffix)
	if file, err := fsys.Open(path, os.O_RDONLY); !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}
	raw, err := fsys.Open(path+compressedSuffix, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) { // It may have been unpacked just now.
		return fsys.Open(path, os.O_RDONLY)
	} else if err != nil {
		return nil, err
	}
	h, err := zfile.ReadHeader(raw)
	if errors.Is(err, zfile.ErrHeader) {
		if h.Size = sizeOfOthers(fsys, filepath.Dir(path)); h.Size > 0 {
			err = nil
		}
	}
	var file *zfile.File
	if err == nil {
		file, err = zfile.Open(raw, h.Size, zfile.NewCache(1<<20), new(atomic.Int64))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", path+compressedSuffix, err), raw.Close())
	}
	return file, nil
}

// sizeOfOthers returns the plain size of the first log file in a directory that tells it, or 0.
func sizeOfOthers(fsys vfs.FS, dir string) (size int64) {
	files, _ := ListLog(fsys, dir) // The caller reports the damage that has led here.
	for i := 0; i < len(files) && size == 0; i++ {
		raw, err := fsys.Open(files[i].Path, os.O_RDONLY)
		if err != nil {
			continue
		}
		if IsCompressed(files[i].Path) {
			h, _ := zfile.ReadHeader(raw)
			size = h.Size
		} else {
			size, _ = raw.Size()
		}
		raw.Close()
	}
	return size
}
