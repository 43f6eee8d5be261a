// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package oldsite

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// logFile is a file of a commit log.
type logFile struct {
	path  string
	begin int64 // physical offset
}

// logFiles returns the files of a log in order.
func logFiles(fsys vfs.FS, dirs []string) (files []logFile, _ error) {
	for _, dir := range dirs {
		listed, err := segment.ListLog(fsys, dir)
		if err != nil {
			return nil, err
		}
		for _, f := range listed {
			files = append(files, logFile{f.Path, f.Start})
		}
	}
	slices.SortFunc(files, func(a, b logFile) int { return cmp.Compare(a.begin, b.begin) })
	return files, nil
}

// head returns up to size bytes from the start of the file.
func (f logFile) head(fsys vfs.FS, size int64) ([]byte, error) {
	file, err := segment.OpenLogFile(fsys, f.path)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.NewSectionReader(file, 0, size))
	return content, errors.Join(err, file.Close())
}

// saveTail copies a log from a physical offset on to a directory, as a broker saves what an election has truncated. It leaves out files
// without messages.
func saveTail(fsys vfs.FS, logDirs []string, from int64, dir string) (saved []string, messages int, err error) {
	files, err := logFiles(fsys, logDirs)
	for _, f := range files {
		begin := max(from, f.begin)
		path := filepath.Join(dir, fmt.Sprintf("%020d", begin))
		n, err := f.copyRecords(fsys, begin, path)
		if err != nil {
			return nil, 0, fmt.Errorf("copy %s: %w", f.path, err)
		}
		if messages += n; n > 0 {
			saved = append(saved, path)
		}
	}
	return saved, messages, err
}

func (f logFile) copyRecords(fsys vfs.FS, from int64, path string) (messages int, err error) {
	in, err := segment.OpenLogFile(fsys, f.path)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	size, messages, _, err := measure(bufio.NewReader(io.NewSectionReader(in, from-f.begin, math.MaxInt64)), from)
	if err != nil || messages == 0 {
		return 0, err
	}
	if err := vfs.CreateDir(fsys, filepath.Dir(path)); err != nil {
		return 0, err
	}
	out, err := fsys.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return 0, err
	}
	_, err = io.Copy(io.NewOffsetWriter(out, 0), io.NewSectionReader(in, from-f.begin, size))
	return messages, errors.Join(err, out.Sync(), out.Close(), fsys.SyncDir(filepath.Dir(path)))
}

// lastStored returns the store time of the last message of a log, or 0 if there is none from a physical offset on.
func lastStored(fsys vfs.FS, logDirs []string, from int64) (int64, error) {
	files, err := logFiles(fsys, logDirs)
	for _, f := range slices.Backward(files) {
		in, err := segment.OpenLogFile(fsys, f.path)
		if err != nil {
			return 0, err
		}
		begin := max(from, f.begin)
		_, _, newest, err := measure(bufio.NewReader(io.NewSectionReader(in, begin-f.begin, math.MaxInt64)), begin)
		if err = errors.Join(err, in.Close()); err != nil || newest > 0 || begin == from {
			return newest, err
		}
	}
	return 0, err
}

// measure reads a log file from a physical offset on. It returns the size up to the end of the last message, the number of messages,
// and their newest store time. It searches for records behind damage, and takes a MiB without any record for the end.
func measure(in *bufio.Reader, from int64) (size int64, messages int, newest int64, _ error) {
	const offsetField, headSize, maxGap = 28, 36, 1 << 20
	for at, gap := int64(0), 0; gap < maxGap; {
		head, err := in.Peek(headSize)
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return 0, 0, 0, err
		}
		length, magic := int64(binary.BigEndian.Uint32(head)), binary.BigEndian.Uint32(head[4:])
		if magic != message.MagicV1 && magic != message.MagicV2 || length < headSize || int64(binary.BigEndian.Uint64(head[offsetField:])) != from+at {
			_, _ = in.Discard(1) // it is buffered
			at, gap = at+1, gap+1
			continue
		}
		encoded, err := io.ReadAll(io.LimitReader(in, length))
		if err != nil {
			return 0, 0, 0, err
		}
		at, gap = at+length, 0
		var r message.Record
		if _, err := message.DecodeRecord(encoded, &r, true); err == nil && !store.IsState(&r) {
			size, messages, newest = at, messages+1, max(newest, r.StoreTimestamp)
		}
	}
	return size, messages, newest, nil
}
