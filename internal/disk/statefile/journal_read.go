// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import "github.com/goddard-mq/goddard/internal/disk/vfs"

// JournalPaths returns the paths of the journals of a state file, in the order in which they are read.
func JournalPaths(path string) []string {
	return []string{path + oldJournalSuffix, path + journalSuffix}
}

// ReadJournal calls f for each complete record of a journal, with its position in the file. It returns the end of the last
// complete record and the size of the file. It changes nothing on disk.
func ReadJournal(fsys vfs.FS, path string, f func(at int64, record []byte)) (end, size int64, err error) {
	b, err := vfs.ReadFile(fsys, path)
	if err != nil {
		return 0, 0, err
	}
	for {
		record, n := nextRecord(b[end:])
		if n == 0 {
			return end, int64(len(b)), nil
		}
		f(end, record)
		end += int64(n)
	}
}
