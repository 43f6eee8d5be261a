// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// keepTruncated saves the end of the log, which is about to be removed because the master does not have it. With
// allAckInSyncStateSet=false, its messages may have been acknowledged. The files are parts of a commit log, which 'goddard dump commitlog' and
// 'goddard message restore' read:
//
//	truncated/EPOCH/OFFSET   EPOCH is that of the first record, OFFSET has 20 digits
//
// After a crash the same files are written again.
func (f *failover) keepTruncated(from int64) error {
	st, messages := f.store, 0
	if err := st.EachRecord(from, func(r *message.Record) bool {
		if !store.IsState(r) {
			messages++
		}
		return true
	}); err != nil || messages == 0 {
		return err
	}
	epoch, _ := f.epochs.All().At(from, st.LogEnd())
	dir := filepath.Join(f.d.Files.Root, "truncated", fmt.Sprint(epoch.Number))
	if err := vfs.CreateDir(f.d.FS, dir); err != nil {
		return err
	}
	var files []string
	for end := st.LogEnd(); from < end; {
		path := filepath.Join(dir, fmt.Sprintf("%020d", from))
		size, err := f.copyLogFile(path, from)
		if err != nil {
			return fmt.Errorf("write %s: %w", path, err)
		}
		files, from = append(files, path), from+size
	}
	if err := f.d.FS.SyncDir(dir); err != nil {
		return err
	}
	f.log.Warn("messages are removed from the log, because the master does not have them. They are kept in files: "+
		"'goddard message restore FILE' sends them again. Remove the files if you do not need them", "messages", messages, "files", files, events.Deletion.Attr())
	return nil
}

// copyLogFile writes the log from an offset on to a file, up to the end of the log or of its present file. It returns the size.
func (f *failover) copyLogFile(path string, from int64) (size int64, err error) {
	file, err := f.d.FS.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	fileSize := f.d.Files.LogFileBytes
	most := fileSize - from%fileSize
	var data []byte
	for size < most {
		if data, err = f.store.ReadLog(data[:0], from+size, 1<<20); err != nil {
			return size, err
		}
		if len(data) == 0 {
			break
		}
		if _, err := file.WriteAt(data, size); err != nil {
			return size, err
		}
		size += int64(len(data))
	}
	return size, errors.Join(file.Truncate(size), file.Sync())
}
