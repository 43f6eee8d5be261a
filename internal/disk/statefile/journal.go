// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Suffixes of the journals of a state file.
const (
	journalSuffix    = ".journal"     // changes since the file was written
	oldJournalSuffix = ".journal.old" // changes between the backup and the file
)

// ErrJournalClosed is returned by WaitDurable after Close.
var ErrJournalClosed = errors.New("statefile: journal is closed")

// Journal records single changes of a state file, so that a change costs one short write instead of a new file. With 20,000
// topics that is a millisecond instead of a quarter of a second.
//
//	topics.json               generation n
//	topics.json.journal       changes since generation n
//	topics.json.bak           generation n-1
//	topics.json.journal.old   changes between n-1 and n
//
// To read a table, load the file, then replay both journals, the old one first. Skip the changes that the file already
// contains: each change carries the version of the table. So the backup and the two journals can replace a damaged file.
//
// A record is its length and CRC-32 (4 bytes each, big endian) and its content. An incomplete record at the end was being
// written when the process died, and its writer was not notified that it is durable. An invalid record that is followed by
// valid ones is damaged: it is skipped and reported by Damaged.
type Journal struct {
	fs      vfs.FS
	path    string // of the state file
	damaged error

	// mu is never held during I/O, because owners call Append with their table locked.
	mu     vsync.Mutex
	cond   sync.Cond
	f      vfs.File
	size   int64  // of the complete, synced records in f
	buf    []byte // records that are not in f yet
	spare  []byte
	queued uint64 // number of the last record passed to Append
	busy   bool   // a goroutine uses the files, without holding mu
	// err is the error of a failed write or sync. From then on records are not written to the journal. Rewrite ends this
	// state with a file that contains all changes up to lostUpTo.
	err      error
	lostUpTo uint64
	closed   bool

	// synced is the number of the last durable record, in the journal or in the file. It is written with mu held.
	synced atomic.Uint64

	fileBytes atomic.Int64 // size of the state file
}

// OpenJournal opens or creates the journal of the state file at path. It passes the records of the old and the current
// journal to replay, in order.
func OpenJournal(fsys vfs.FS, path string, replay func(record []byte) error) (*Journal, error) {
	j := &Journal{fs: fsys, path: path}
	j.cond.L = &j.mu
	if info, err := fsys.Stat(path); err == nil {
		j.fileBytes.Store(info.Size())
	}
	for _, name := range JournalPaths(path) {
		end, damaged, err := replayFile(fsys, name, replay)
		if err != nil {
			return nil, err
		}
		j.size = end
		j.damaged = errors.Join(j.damaged, damaged)
	}
	f, err := fsys.Open(path+journalSuffix, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, fmt.Errorf("open journal of %s: %w", path, err)
	}
	j.f = f
	if err := j.syncReplayed(); err != nil {
		return nil, errors.Join(fmt.Errorf("open journal of %s: %w", path, err), f.Close())
	}
	return j, nil
}

// syncReplayed removes an incomplete record from the end of the journal and syncs the rest. A process that was killed may
// have left records and file names that are not durable. They count from now on, because they were replayed.
func (j *Journal) syncReplayed() error {
	if err := j.f.Truncate(j.size); err != nil {
		return err
	}
	if err := j.f.Sync(); err != nil {
		return err
	}
	return j.fs.SyncDir(filepath.Dir(j.path))
}

// Damaged returns an error that describes the damaged parts of the journals, or nil. The changes in them are lost.
func (j *Journal) Damaged() error { return j.damaged }

// replayFile returns the end of the last complete record, and an error that describes damage before it.
func replayFile(fsys vfs.FS, path string, replay func([]byte) error) (end int64, damaged, err error) {
	b, err := vfs.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil, nil
	}
	if err != nil {
		return 0, nil, err
	}
	for at := int64(0); ; {
		record, n := nextRecord(b[at:])
		if n == 0 {
			next := findRecord(b, at+1)
			if next < 0 {
				return end, damaged, nil
			}
			damaged = errors.Join(damaged, fmt.Errorf("%s: %d bytes at offset %d are damaged", path, next-at, at))
			at = next
			continue
		}
		if err := replay(record); err != nil {
			return 0, nil, fmt.Errorf("%s: record at offset %d: %w", path, at, err)
		}
		at += int64(n)
		end = at
	}
}

// maxSearchedRecord limits the size of records that findRecord considers. Topics and groups need less. Without a limit,
// random bytes that look like a length would each cost a checksum of that many bytes.
const maxSearchedRecord = 256 << 10

// findRecord returns the offset of the first complete record at or after an offset, or -1.
func findRecord(b []byte, at int64) int64 {
	for ; at+recordHeaderSize < int64(len(b)); at++ {
		if binary.BigEndian.Uint32(b[at:]) > maxSearchedRecord {
			continue
		}
		if _, n := nextRecord(b[at:]); n > 0 {
			return at
		}
	}
	return -1
}

const recordHeaderSize = 8

// nextRecord returns the content of the record at the start of b and the number of bytes that it takes with its header. It
// returns 0 if there is no complete record.
func nextRecord(b []byte) ([]byte, int) {
	if len(b) < recordHeaderSize {
		return nil, 0
	}
	size := int64(binary.BigEndian.Uint32(b))
	if size == 0 || size > int64(len(b)-recordHeaderSize) {
		return nil, 0
	}
	record := b[recordHeaderSize : recordHeaderSize+size]
	if crc32.ChecksumIEEE(record) != binary.BigEndian.Uint32(b[4:]) {
		return nil, 0
	}
	return record, recordHeaderSize + int(size)
}

func appendRecord(dst, record []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(record)))
	dst = binary.BigEndian.AppendUint32(dst, crc32.ChecksumIEEE(record))
	return append(dst, record...)
}

// Append queues a record and returns its number for WaitDurable. It does not block. The caller must already have changed its
// table in memory, or must hold a lock that the encode function of Rewrite takes, too.
func (j *Journal) Append(record []byte) uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.queued++
	if j.err != nil {
		j.lostUpTo = j.queued
		return j.queued
	}
	j.buf = appendRecord(j.buf, record)
	return j.queued
}

// WaitDurable blocks until record n is durable. Concurrent callers share one write and one sync. After an error the change
// may be lost in a crash.
func (j *Journal) WaitDurable(n uint64) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.synced.Load() < n {
		switch {
		case j.err != nil:
			return j.err
		case j.closed:
			return ErrJournalClosed
		case j.busy:
			j.cond.Wait()
		default:
			j.flushLocked()
		}
	}
	return nil
}

// Durable reports whether record n is durable. It takes no lock.
func (j *Journal) Durable(n uint64) bool { return n <= j.synced.Load() }

// Flush blocks until all records queued so far are durable.
func (j *Journal) Flush() error {
	j.mu.Lock()
	n := j.queued
	j.mu.Unlock()
	return j.WaitDurable(n)
}

// flushLocked writes and syncs the queued records. It releases mu during I/O.
func (j *Journal) flushLocked() {
	out, f, at, upTo := j.buf, j.f, j.size, j.queued
	j.buf, j.spare = j.spare[:0], nil
	j.busy = true
	j.mu.Unlock()
	_, err := f.WriteAt(out, at)
	if err == nil {
		err = f.Sync()
	}
	j.mu.Lock()
	j.busy = false
	j.spare = out[:0]
	if err == nil {
		j.size += int64(len(out))
		j.synced.Store(upTo)
	} else {
		j.failLocked(fmt.Errorf("write journal of %s: %w", j.path, err))
	}
	j.cond.Broadcast()
}

// failLocked drops the queued records. Only a new file can make their changes durable now.
func (j *Journal) failLocked(err error) {
	j.err = err
	j.buf, j.lostUpTo = j.buf[:0], j.queued
}

// Rewrite replaces the state file with the result of encode, and removes the changes that the file contains from the
// journal. Changes are made in memory before they are appended, and encode is called after the end of the journal was
// determined. So the file contains every change before that position. Later changes stay in the journal.
//
// Calls must not run concurrently.
func (j *Journal) Rewrite(encode func() []byte) error {
	return j.rewrite(whole(encode))
}

func whole(encode func() []byte) Encoder {
	return func(w *bufio.Writer) error {
		_, err := w.Write(encode())
		return err
	}
}

// SnapshotDue reports whether the journal has grown so large that the changes have paid for writing the state file again.
func (j *Journal) SnapshotDue() bool { return j.Size() >= journalLimit(j.fileBytes.Load()) }

func (j *Journal) rewrite(encode Encoder) error {
	upTo, end := j.flushForRewrite()
	written, err := writeStream(j.fs, j.path+tempSuffix, encode)
	if err != nil {
		return abandon(j.fs, j.path, err)
	}
	if err := install(j.fs, j.path, true); err != nil {
		return err
	}
	j.fileBytes.Store(written.size)
	j.mu.Lock()
	j.synced.Store(max(j.synced.Load(), upTo))
	if j.lostUpTo <= upTo {
		j.err = nil
	}
	j.cond.Broadcast()
	j.mu.Unlock()
	return j.rotate(end)
}

// flushForRewrite returns the number of a record whose change, like all changes before it, has been made in memory, and the
// end of that record in the journal.
func (j *Journal) flushForRewrite() (upTo uint64, end int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.busy {
		j.cond.Wait()
	}
	if len(j.buf) > 0 && j.err == nil && !j.closed {
		j.flushLocked()
	}
	if j.err != nil {
		return j.queued, j.size
	}
	return j.synced.Load(), j.size
}

// rotate turns the journal into the old one, and starts a new one with the records after an offset. There is a journal at
// any moment; one with too many records does no harm. WaitDurable blocks until rotate is done.
func (j *Journal) rotate(from int64) error {
	j.mu.Lock()
	for j.busy {
		j.cond.Wait()
	}
	if j.closed {
		j.mu.Unlock()
		return nil
	}
	old, size := j.f, j.size
	j.busy = true
	j.mu.Unlock()

	next, err := j.startNext(old, from, size)
	if err != nil {
		err = fmt.Errorf("start new journal of %s: %w", j.path, err)
	}
	j.mu.Lock()
	j.busy = false
	if next != nil {
		j.f, j.size = next, size-from
		if err != nil {
			j.failLocked(err)
		}
	}
	j.cond.Broadcast()
	j.mu.Unlock()
	if next != nil {
		_ = old.Close()
	}
	return err
}

// startNext creates a journal with the bytes [from, to) of the current one and puts it in its place. If it returns both a
// file and an error, the new journal is in place, but a power cut may bring the old one back.
func (j *Journal) startNext(current vfs.File, from, to int64) (vfs.File, error) {
	rest := make([]byte, to-from)
	if len(rest) > 0 {
		if _, err := current.ReadAt(rest, from); err != nil {
			return nil, err
		}
	}
	name, oldName := j.path+journalSuffix, j.path+oldJournalSuffix
	if err := vfs.WriteFile(j.fs, name+tempSuffix, rest); err != nil {
		return nil, err
	}
	next, err := j.fs.Open(name+tempSuffix, os.O_RDWR)
	if err != nil {
		return nil, err
	}
	// Without links there is no old journal. Then a damaged state file costs the changes since its backup.
	_ = j.fs.Remove(oldName + tempSuffix)
	if j.fs.Link(name, oldName+tempSuffix) == nil {
		err = j.fs.Rename(oldName+tempSuffix, oldName)
	} else {
		_ = j.fs.Remove(oldName)
	}
	if err == nil {
		err = j.fs.Rename(name+tempSuffix, name)
	}
	if err != nil {
		return nil, errors.Join(err, next.Close())
	}
	return next, j.fs.SyncDir(filepath.Dir(j.path))
}

// Size returns the size of the journal in bytes, queued records included.
func (j *Journal) Size() int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.size + int64(len(j.buf))
}

// Close flushes and closes the journal. Pending WaitDurable calls return.
func (j *Journal) Close() error {
	err := j.Flush()
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.busy {
		j.cond.Wait()
	}
	if j.closed {
		return nil
	}
	j.closed = true
	j.cond.Broadcast()
	return errors.Join(err, j.f.Close())
}
