// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Log reads the files of a commit log. It is not safe for concurrent use.
type Log struct {
	Run
	open []*source // open files for Record, the last used one at the end
}

// OpenLog lists the files of a commit log. Each path is a store directory, a directory of the log, or a file of the log. The
// caller must close the log.
func OpenLog(paths ...string) (*Log, error) {
	var all []RunFile
	for _, path := range paths {
		files, err := logFiles(path)
		if err != nil {
			return nil, err
		}
		all = append(all, files...)
	}
	return &Log{Run: newRun(all)}, nil
}

func logFiles(path string) ([]RunFile, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		files, err := listLog(part(path, logName))
		if err == nil && len(files) == 0 {
			err = fmt.Errorf("no commit log files in %s", part(path, logName))
		}
		return files, err
	}
	start, ok := segment.ParseLogName(filepath.Base(path))
	if !ok {
		return nil, fmt.Errorf("%s is not a commit log file: the name must be the offset of its first byte, with 20 digits", path)
	}
	file, err := logFile(segment.LogFile{Path: path, Start: start})
	return []RunFile{file}, err
}

// listLog is like listRun for a directory of the log. The size of a compressed file is that of its content.
func listLog(dir string) ([]RunFile, error) {
	listed, err := segment.ListLog(vfs.OS, dir)
	var files []RunFile
	for _, f := range listed {
		switch file, err := logFile(f); {
		case err == nil:
			files = append(files, file)
		case !errors.Is(err, fs.ErrNotExist): // Otherwise it was removed meanwhile.
			return nil, err
		}
	}
	return files, err
}

func logFile(f segment.LogFile) (RunFile, error) {
	src, err := openLogSource(f.Path)
	if err != nil {
		return RunFile{}, err
	}
	defer src.close()
	return RunFile{Path: f.Path, Start: f.Start, Size: src.size}, nil
}

// Close closes open files.
func (l *Log) Close() {
	for _, s := range l.open {
		s.close()
	}
	l.open = nil
}

// Min returns the physical offset at which the log starts.
func (l *Log) Min() int64 {
	if len(l.Files) == 0 {
		return 0
	}
	return l.Files[0].Start
}

// End returns the physical offset at which the last file ends, or would end if it had its full size.
func (l *Log) End() int64 {
	if n := len(l.Files); n > 0 {
		return l.Files[n-1].Start + max(l.Files[n-1].Size, l.FileSize)
	}
	return 0
}

// maxOpen is the maximum number of files that Record keeps open.
const maxOpen = 8

func (l *Log) sourceOf(f *RunFile) (*source, error) {
	if i := slices.IndexFunc(l.open, func(s *source) bool { return s.path == f.Path }); i >= 0 {
		s := l.open[i]
		l.open = append(slices.Delete(l.open, i, i+1), s)
		return s, nil
	}
	s, err := openLogSource(f.Path)
	if err != nil {
		return nil, err
	}
	if len(l.open) >= maxOpen {
		l.open[0].close()
		l.open = slices.Delete(l.open, 0, 1)
	}
	l.open = append(l.open, s)
	return s, nil
}

// errNoRecord is the error of Log.Record if there is no valid record at the offset. It is wrapped with the reason.
var errNoRecord = errors.New("no record there")

// Record reads the record at a physical offset to r and verifies its checksum. The slices of r alias the result, which is
// buf if it is large enough.
func (l *Log) Record(off int64, r *message.Record, buf []byte) ([]byte, error) {
	f := l.fileOf(off)
	if f == nil {
		return buf, fmt.Errorf("%w: the log has no file for this offset", errNoRecord)
	}
	s, err := l.sourceOf(f)
	if err != nil {
		return buf, err
	}
	var head [message.PosPhysicalOffset + 8]byte
	n, err := s.read(head[:], off-f.Start)
	if err != nil {
		return buf, err
	}
	size, reason := recordSize(head[:n], s.size-(off-f.Start))
	if at := int64(binary.BigEndian.Uint64(head[message.PosPhysicalOffset:])); reason == "" && at != off {
		reason = fmt.Sprintf("the record there has physical offset %d", at)
	}
	if reason != "" {
		return buf, fmt.Errorf("%w: %s", errNoRecord, reason)
	}
	buf = slices.Grow(buf[:0], size)[:size]
	if n, err = s.read(buf, off-f.Start); err != nil {
		return buf, err
	}
	if _, err := message.DecodeRecord(buf[:n], r, true); err != nil {
		return buf, fmt.Errorf("%w: %v", errNoRecord, err)
	}
	return buf, nil
}

func isNoRecord(err error) bool { return errors.Is(err, errNoRecord) }

// maxRecordBytes limits the memory for a record whose size is damaged. RocketMQ accepts requests of at most 16 MiB.
const maxRecordBytes = 64 << 20

// recordSize returns the size of a record from its first bytes. left is the number of bytes from there to the end of the
// file. If there cannot be a record, it returns the reason.
func recordSize(head []byte, left int64) (size int, reason string) {
	if len(head) < message.BlankSize {
		return 0, "the file ends"
	}
	size, magic := int(int32(binary.BigEndian.Uint32(head))), binary.BigEndian.Uint32(head[4:])
	switch {
	case size == 0 && magic == 0:
		return 0, "nothing was written there"
	case magic == message.MagicBlank:
		return 0, "it is a blank record at the end of a file"
	case magic != message.MagicV1 && magic != message.MagicV2:
		return 0, fmt.Sprintf("wrong magic %#08x", magic)
	case size < message.BlankSize || size > maxRecordBytes:
		return 0, fmt.Sprintf("invalid size of %d bytes", size)
	case int64(size) > left:
		return 0, fmt.Sprintf("size of %d bytes, but only %d are left in the file", size, left)
	}
	return size, ""
}
