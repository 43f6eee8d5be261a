// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Epoch is the part of a log that one master has written.
type Epoch struct {
	Number int32
	Start  int64 // physical offset of its first record. It ends where the next epoch starts
}

// Epochs are the epochs of a log, the oldest first. Numbers and starts ascend.
type Epochs []Epoch

// end returns where an epoch ends. logEnd is the end of the log.
func (e Epochs) end(i int, logEnd int64) int64 {
	if i+1 < len(e) {
		return min(e[i+1].Start, logEnd)
	}
	return logEnd
}

// Before returns the epochs that start below end.
func (e Epochs) Before(end int64) Epochs {
	n, _ := slices.BinarySearchFunc(e, end, func(x Epoch, end int64) int { return cmp.Compare(x.Start, end) })
	return e[:n:n]
}

// Last returns the number of the epoch that has the last record of a log, or 0 if there is none.
func (e Epochs) Last(logEnd int64) int32 {
	if before := e.Before(logEnd); len(before) > 0 {
		return before[len(before)-1].Number
	}
	return 0
}

// At returns the epoch that contains an offset, and where it ends. logEnd is the end of the log.
func (e Epochs) At(offset, logEnd int64) (epoch Epoch, end int64) {
	n := len(e.Before(offset + 1))
	if n > 0 {
		return e[n-1], e.end(n-1, logEnd)
	}
	if len(e) > 0 {
		logEnd = min(logEnd, e[0].Start)
	}
	return Epoch{}, logEnd
}

// TruncateAt returns the offset up to which two logs are equal. It starts with the newest epoch of the first log and goes back to the
// first one that has the same start in the other log. The logs are equal up to the end of this epoch, the lower one if the ends
// differ. ok is false if there is no such epoch: then nothing is known about the logs.
func TruncateAt(epochs Epochs, end int64, other Epochs, otherEnd int64) (offset int64, ok bool) {
	for i, e := range slices.Backward(epochs) {
		if j := slices.Index(other, e); j >= 0 && e.Start <= min(end, otherEnd) {
			return min(epochs.end(i, end), other.end(j, otherEnd)), true
		}
	}
	return 0, false
}

// Encode returns the content of epochFileCheckpoint. All lines end with a line feed:
//
//	number of epochs
//	CRC-32 of the following lines without its highest bit
//	number-start
//	...
func (e Epochs) Encode() []byte {
	var lines []byte
	for _, x := range e {
		lines = fmt.Appendf(lines, "%d-%d\n", x.Number, x.Start)
	}
	return append(fmt.Appendf(nil, "%d\n%d\n", len(e), crc32.ChecksumIEEE(lines)&0x7FFFFFFF), lines...)
}

// maxEpochs limits the number of epochs in a file or in a handshake.
const maxEpochs = 1 << 20

// DecodeEpochs decodes the content of epochFileCheckpoint.
func DecodeEpochs(b []byte) (Epochs, error) {
	count, b, _ := bytes.Cut(b, []byte("\n"))
	sum, lines, _ := bytes.Cut(b, []byte("\n"))
	n, err := strconv.Atoi(string(count))
	if err != nil || n < 0 || n > maxEpochs || n > len(lines) {
		return nil, fmt.Errorf("the number of epochs is %.20q", count)
	}
	want, err := strconv.ParseUint(string(sum), 10, 32)
	if got := crc32.ChecksumIEEE(lines) & 0x7FFFFFFF; err != nil || want != 0 && uint32(want) != got {
		return nil, fmt.Errorf("the checksum is %d, but %.20q is expected", got, sum)
	}
	e := make(Epochs, 0, n)
	for line := range bytes.Lines(lines) {
		number, start, _ := bytes.Cut(bytes.TrimRight(line, "\r\n"), []byte("-"))
		x, err := strconv.ParseInt(string(number), 10, 32)
		at, startErr := strconv.ParseInt(string(start), 10, 64)
		if err != nil || startErr != nil {
			return nil, fmt.Errorf("%.50q is no epoch", line)
		}
		e = append(e, Epoch{int32(x), at})
	}
	if len(e) != n {
		return nil, fmt.Errorf("there are %d epochs instead of %d", len(e), n)
	}
	return e, e.check()
}

// check returns an error if the epochs do not ascend.
func (e Epochs) check() error {
	for i, x := range e {
		if x.Number < 0 || x.Start < 0 || i > 0 && (x.Number <= e[i-1].Number || x.Start <= e[i-1].Start) {
			return fmt.Errorf("epoch %d, which starts at offset %d, is out of order", x.Number, x.Start)
		}
	}
	return nil
}

// EpochFile is the file epochFileCheckpoint: the epochs of the log of this broker. RocketMQ: EpochFileCache.
//
// Unlike the backup of other state files, its backup has the same content as the file. With older epochs, a follower
// would take acknowledged messages for messages that its master lacks.
type EpochFile struct {
	fs     vfs.FS
	path   string
	damage error

	mu     vsync.Mutex           // held while the file is written
	epochs vsync.Pointer[Epochs] // the list is replaced, never modified
}

// OpenEpochs reads the file, and changes nothing on the disk. If the file is missing or damaged, OpenEpochs reads the
// backup. If that is missing or damaged too, there are no epochs. See Damage.
func OpenEpochs(fsys vfs.FS, path string) (*EpochFile, error) {
	f := &EpochFile{fs: fsys, path: path}
	f.epochs.Store(new(Epochs))
	for _, name := range []string{path, f.backupPath()} {
		b, err := vfs.ReadFile(fsys, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil && !vfs.DataLost(err) {
			return nil, fmt.Errorf("read the epochs of the log: %w", err)
		}
		var epochs Epochs
		if err == nil {
			epochs, err = DecodeEpochs(b)
		}
		if err == nil {
			f.epochs.Store(&epochs)
			break
		}
		f.damage = errors.Join(f.damage, fmt.Errorf("%s: %w", name, err))
	}
	return f, nil
}

func (f *EpochFile) backupPath() string { return f.path + ".bak" }

// Damage returns what OpenEpochs has found damaged, or nil. After damage, the epochs may be outdated or missing.
func (f *EpochFile) Damage() error { return f.damage }

// Repair writes the file and its backup again if one of them differs from the epochs in memory. It reports whether it
// has done so.
func (f *EpochFile) Repair() (repaired bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	want := f.All().Encode()
	for _, name := range []string{f.path, f.backupPath()} {
		b, err := vfs.ReadFile(f.fs, name)
		if vfs.Exhausted(err) {
			return false, fmt.Errorf("check the epochs of the log: %w", err)
		}
		neverWritten := len(f.All()) == 0 && errors.Is(err, fs.ErrNotExist)
		if !neverWritten && !bytes.Equal(b, want) {
			err := f.writeLocked(f.All())
			return err == nil, err
		}
	}
	return false, nil
}

// All returns all epochs. The list must not be modified. All never waits for the disk.
func (f *EpochFile) All() Epochs { return *f.epochs.Load() }

// Begin adds an epoch that starts at an offset. Epochs that would begin there or later have no records and are removed. Begin returns
// when the change is on disk. It does nothing if the epoch exists.
func (f *EpochFile) Begin(e Epoch) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if slices.Contains(f.All(), e) {
		return nil
	}
	// Two epochs can begin at the same offset, because starting an epoch writes nothing to the log. For example, A
	// becomes the master at offset 100, and gets no messages. When B replaces A, B's epoch begins at 100 too. Keep only
	// the newer epoch. A's epoch has no records, so dropping it loses nothing.
	next := append(f.All().Before(e.Start), e)
	if err := next.check(); err != nil {
		return fmt.Errorf("begin epoch %d at offset %d: %w", e.Number, e.Start, err)
	}
	return f.writeLocked(next)
}

// Truncate removes the epochs that start at the end of the log or later.
func (f *EpochFile) Truncate(end int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := f.All().Before(end)
	if len(next) == len(f.All()) {
		return nil
	}
	return f.writeLocked(next)
}

func (f *EpochFile) writeLocked(next Epochs) error {
	if err := statefile.Write(f.fs, f.path, next.Encode()); err != nil {
		return fmt.Errorf("save the epochs of the log: %w", err)
	}
	f.epochs.Store(&next)
	// A failure leaves no valid backup, which does no harm while the file is intact. Repair tries again.
	_ = vfs.WriteFile(f.fs, f.backupPath(), next.Encode())
	return nil
}
