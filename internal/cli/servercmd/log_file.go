// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"os"
	"sync"

	"github.com/goddard-mq/goddard/internal/observe/logfile"
)

// logFile is a log file that is replaced by a new one when it is full: PATH becomes PATH.1, PATH.1 becomes PATH.2, and so on. It is an
// io.Writer, safe for concurrent use. Each call of Write is one log record, which is never split.
type logFile struct {
	path  string
	limit int64 // bytes
	keep  int   // old files

	mu   sync.Mutex
	file *os.File
	size int64
}

// openLogFile opens the file at path, and continues it if it exists.
func openLogFile(path string, limit int64, keep int) (*logFile, error) {
	l := &logFile{path: path, limit: limit, keep: keep}
	return l, l.open()
}

func (l *logFile) open() error {
	file, err := os.OpenFile(l.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return fmt.Errorf("open log file: %w", err)
	}
	info, err := file.Stat()
	if err != nil {
		_ = file.Close()
		return fmt.Errorf("open log file: %w", err)
	}
	l.file, l.size = file, info.Size()
	return nil
}

func (l *logFile) Write(record []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size > 0 && l.size+int64(len(record)) > l.limit {
		if err := l.rotateLocked(); err != nil {
			l.size = 0 // try again when as much has been written
			fmt.Fprintf(l.file, "cannot replace the log file: %v\n", err)
		}
	}
	n, err := l.file.Write(record)
	l.size += int64(n)
	return n, err
}

// rotateLocked renames the files and opens a new one. If that fails, the log continues in the old file.
func (l *logFile) rotateLocked() error {
	if err := logfile.Rotate(l.path, l.keep); err != nil {
		return err
	}
	old := l.file
	if err := l.open(); err != nil {
		return err
	}
	return old.Close()
}
