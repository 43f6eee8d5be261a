// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import "github.com/goddard-mq/goddard/internal/disk/vfs"

// defaultSmallBytes is about the size at which writing a file begins to cost more than syncing it.
const defaultSmallBytes = 64 << 10

// SmallBytes returns the size below which the state files of a file system are written whole after each change.
func SmallBytes(fsys vfs.FS) int64 {
	if limited, ok := fsys.(interface{ SmallStateBytes() int64 }); ok {
		return limited.SmallStateBytes()
	}
	return defaultSmallBytes
}

// WithSmallBytes returns a file system with another result of SmallBytes, so that tests reach the journals with few entries.
func WithSmallBytes(fsys vfs.FS, bytes int64) vfs.FS { return smallBytesFS{fsys, bytes} }

type smallBytesFS struct {
	vfs.FS
	bytes int64
}

func (f smallBytesFS) SmallStateBytes() int64 { return f.bytes }

// minJournalBytes is the size that a journal may always reach. It matters only if SmallBytes is lower.
const minJournalBytes = 4 << 10

// journalLimit returns the size of a journal at which its state file is written again. Each byte of a snapshot is thus paid for by a byte
// of changes, and a start reads about twice the table at most.
func journalLimit(fileBytes int64) int64 { return max(fileBytes, minJournalBytes) }
