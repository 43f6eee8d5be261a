// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package keyindex

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Config configures an index.
type Config struct {
	FS      vfs.FS
	Dir     string
	Slots   int32 // hash slots per file
	Entries int32 // entries per file, including number 0, which is not used
	Tags    bool  // also index the tags of messages, as RocketMQ 5.5 does

	// Checksums holds the checksums of the files. If it is nil, damage is not noticed. The caller closes it.
	Checksums *blocksum.Dir
	// Log is needed to repair damaged entries. It may be nil.
	Log Log
	// Repaired is called after a damaged part of a file was repaired. It must not call the index, and may be nil.
	Repaired func(path, part string)
}

// Index contains all index files of a store. One goroutine adds records; queries may run concurrently.
type Index struct {
	cfg Config

	mu              vsync.RWMutex
	files           []*file // ascending by name; the last one is the current one
	newNames        bool    // files were created or removed since the last sync
	needsCheckpoint bool    // see NeedsCheckpoint
	damaged         []int64 // names, as numbers, of files that Open could not use; see Complete
	scratch         []byte  // buffer for slots; used by the goroutine that adds records
	repairs         int     // is the number of damaged parts that were repaired
}

// Position describes the index at a checkpoint.
type Position struct {
	File   int64 // name of the current file as a number; 0: none
	Header Header
}

// Open opens the index files. It removes incomplete ones, which are left by a crash during their creation, or were
// truncated.
func Open(cfg Config) (*Index, error) {
	x := &Index{cfg: cfg}
	entries, err := cfg.FS.ReadDir(cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open the key index: %w", err)
	}
	for _, e := range entries {
		if e.IsDir() || !isName(e.Name()) {
			continue
		}
		path := filepath.Join(cfg.Dir, e.Name())
		f, err := openFile(&cfg, e.Name())
		if errors.Is(err, errIncomplete) {
			x.damaged = append(x.damaged, number(e.Name()))
			err = cfg.FS.Remove(path)
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("open the key index: %w", err), x.Close())
		}
		if f != nil {
			x.files = append(x.files, f)
		}
	}
	x.removeUnusedChecksums()
	return x, nil
}

// Complete reports whether the files of a checkpoint exist: the current file, and full files before it. It does not detect a
// missing first file.
func (x *Index) Complete(p Position) bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, lost := range x.damaged {
		if lost <= p.File {
			return false
		}
	}
	for _, f := range x.files {
		if number(f.name) < p.File && f.head.Count < x.cfg.Entries {
			return false
		}
	}
	return p.File == 0 || slices.ContainsFunc(x.files, func(f *file) bool { return number(f.name) == p.File })
}

// FilesDamaged reports whether Open removed damaged files.
func (x *Index) FilesDamaged() bool { return len(x.damaged) > 0 }

// LastEntryValid reports whether the last entry belongs to the last message and its slot refers to it. Otherwise the end of
// the file is damaged. It is called after Restore.
func (x *Index) LastEntryValid() (bool, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.files) == 0 {
		return true, nil
	}
	f := x.files[len(x.files)-1]
	n := f.head.Count - 1
	if n < 1 {
		return true, nil
	}
	e, err := x.entryLocked(f, n, new(entryBlock))
	if err != nil || e.Physical != f.head.EndPhysical || e.Hash < 0 || e.Before >= n {
		return false, err
	}
	newest, err := x.slotLocked(f, e.Hash%f.slots)
	return newest == n, err
}

// FileRanges returns the physical offsets of the first and the last message of each file.
func (x *Index) FileRanges() (spans [][2]int64) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, f := range x.files {
		spans = append(spans, [2]int64{f.head.BeginPhysical, f.head.EndPhysical})
	}
	return spans
}

const nameLayout = "20060102150405.000"

// nameDigits is the length of a file name. It is the creation time: yyyyMMddHHmmssSSS.
const nameDigits = 17

func isName(name string) bool {
	_, err := strconv.ParseUint(name, 10, 63)
	return err == nil && len(name) == nameDigits
}

// Restore resets the index to a checkpoint. Later messages must be added again from the log. clean says that there were
// none.
func (x *Index) Restore(p Position, clean bool) error {
	return x.truncate(func(f *file) bool { return number(f.name) <= p.File }, &p, !clean)
}

// RestoreBefore keeps the files whose last message was stored at ms or before, and begins before the end of the log. This
// is the rule for an index without a usable checkpoint.
func (x *Index) RestoreBefore(ms, logEnd int64) error {
	return x.truncate(func(f *file) bool { return f.head.EndTime <= ms && f.head.EndPhysical < logEnd }, nil, true)
}

// Continue keeps all files and continues with the last one.
func (x *Index) Continue() error { return x.truncate(func(*file) bool { return true }, nil, false) }

// Clear removes all files.
func (x *Index) Clear() error { return x.truncate(func(*file) bool { return false }, nil, false) }

// RemoveFrom removes all files that have messages at a physical offset or after it, and returns a checkpoint of the others. It must run on the
// goroutine that adds records.
func (x *Index) RemoveFrom(physical int64) (Position, error) {
	if _, err := x.Checkpoint(); err != nil { // truncate reads the last remaining file again
		return Position{}, err
	}
	if err := x.truncate(func(f *file) bool { return f.head.EndPhysical < physical }, nil, false); err != nil {
		return Position{}, err
	}
	return x.Checkpoint()
}

// truncate removes all files from the first one for which good returns false, and prepares the last remaining one for new
// entries.
func (x *Index) truncate(good func(*file) bool, p *Position, crashed bool) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	n := 0
	for n < len(x.files) && good(x.files[n]) {
		n++
	}
	for _, f := range slices.Backward(x.files[n:]) {
		if err := x.removeLocked(f); err != nil {
			return err
		}
	}
	x.files = x.files[:n]
	x.removeUnusedChecksums()
	if n == 0 {
		return nil
	}
	last := x.files[n-1]
	if p != nil && number(last.name) == p.File {
		last.head = p.Header
	}
	last.startWriting(false)
	last.header.RemoveFrom(0)
	x.needsCheckpoint = crashed
	var err error
	if crashed {
		err = last.resetSlots()
	}
	last.entrySums.Cut(entryPosition(last.head.Count))
	if blocksum.Damaged(err) { // The crash may have come between the writes of the slots and of their checksums.
		return x.rebuildSlotsLocked(last)
	}
	return err
}

// NeedsCheckpoint reports whether the files may still contain entries that Restore removed. The next Checkpoint removes them
// from disk.
func (x *Index) NeedsCheckpoint() bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.needsCheckpoint
}

func (x *Index) removeLocked(f *file) error {
	x.newNames = true
	f.f.Close()
	x.cfg.Checksums.Remove(f.name)
	if err := x.cfg.FS.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove index %s: %w", f.path, err)
	}
	return nil
}

// LogTruncated sets the end of the log to end after it was truncated, so that new messages at higher offsets are indexed.
func (x *Index) LogTruncated(end int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if n := len(x.files); n > 0 {
		h := &x.files[n-1].head
		h.EndPhysical = min(h.EndPhysical, max(end-1, 0))
	}
}

// Empty reports whether there are no files.
func (x *Index) Empty() bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return len(x.files) == 0
}

func number(name string) int64 {
	n, _ := strconv.ParseInt(name, 10, 64)
	return n
}

// Last returns the store time and the physical offset of the last message, or zeros if there is none.
func (x *Index) Last() (storeTime, physical int64) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if len(x.files) == 0 {
		return 0, 0
	}
	h := &x.files[len(x.files)-1].head
	return h.EndTime, h.EndPhysical
}

// currentLocked returns the current file. If it is full, it creates a new one.
func (x *Index) currentLocked() (*file, error) {
	var last *file
	if n := len(x.files); n > 0 {
		last = x.files[n-1]
		if last.head.Count < x.cfg.Entries {
			return last, nil
		}
		if err := x.finishLocked(last); err != nil {
			return nil, err
		}
	}
	if err := x.cfg.FS.MkdirAll(x.cfg.Dir); err != nil {
		return nil, fmt.Errorf("create an index file: %w", err)
	}
	name := x.nextName(last)
	f, err := createFile(&x.cfg, name)
	if err != nil {
		return nil, fmt.Errorf("create an index file: %w", err)
	}
	if last != nil {
		if last.head.EndPhysical > 0 {
			f.head.BeginPhysical, f.head.EndPhysical = last.head.EndPhysical, last.head.EndPhysical
		}
		if last.head.EndTime > 0 {
			f.head.BeginTime, f.head.EndTime = last.head.EndTime, last.head.EndTime
		}
	}
	x.files = append(x.files, f)
	x.newNames = true
	return f, nil
}

// finishLocked syncs a full file, so that a checkpoint needs to sync only the current one.
func (x *Index) finishLocked(f *file) error {
	if err := f.writeEntries(); err != nil {
		return err
	}
	if err := f.sync(); err != nil {
		return err
	}
	for run := []byte(nil); ; {
		var at int64
		run, at = f.takeDirtySlots(run)
		if len(run) == 0 {
			break
		}
		if err := f.writeSlots(run, at); err != nil {
			f.markDirty(run, at)
			return err
		}
	}
	if err := f.writeHeader(f.head); err != nil {
		return err
	}
	if err := f.sync(); err != nil {
		return err
	}
	f.header.PutCopy(f.head.Append(nil))
	f.stopWriting()
	return nil
}

// nextName returns the name of a new file: the current time, or the last name plus one if that is not later.
func (x *Index) nextName(last *file) string {
	name := time.Now().Format(nameLayout)
	name = name[:14] + name[15:]
	if last != nil && name <= last.name {
		name = fmt.Sprintf("%0*d", nameDigits, number(last.name)+1)
	}
	return name
}

// Checkpoint syncs all entries. No records may be added meanwhile.
func (x *Index) Checkpoint() (Position, error) {
	p, err := x.Write()
	if err != nil {
		return Position{}, err
	}
	return p, x.Sync(nil)
}

// Write is the first step of Checkpoint: it writes and syncs the entries, and then writes the slots that refer to them. The position is durable
// after the next Sync. No records may be added meanwhile.
func (x *Index) Write() (Position, error) {
	x.mu.Lock()
	if len(x.files) == 0 {
		x.needsCheckpoint = false
		x.mu.Unlock()
		return Position{}, nil
	}
	f := x.files[len(x.files)-1]
	err := f.writeEntries()
	x.mu.Unlock()
	if err == nil {
		err = f.sync()
	}
	if err == nil {
		err = x.writeTables(f)
	}
	if err != nil {
		return Position{}, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.needsCheckpoint = false
	return Position{File: number(f.name), Header: f.head}, nil
}

// writeTables writes slots and header. The entries must already be durable.
func (x *Index) writeTables(f *file) error {
	for {
		x.mu.Lock() // queries read pages of the slot table into memory
		run, at := f.takeDirtySlots(x.scratch)
		x.scratch = run
		x.mu.Unlock()
		if len(run) == 0 {
			break
		}
		if err := f.writeSlots(run, at); err != nil {
			x.mu.Lock()
			f.markDirty(run, at)
			x.mu.Unlock()
			return err
		}
	}
	return f.writeHeader(f.head)
}

// Sync syncs what was written to the files. Records may be added meanwhile. For pause, see vfs.File.DatasyncInParts.
func (x *Index) Sync(pause func(took time.Duration)) error { return x.sync(true, pause) }

// SyncEntries is like Sync, but needs far fewer system calls. Use it if only entries were written since the last sync.
// Other changes become durable too, but are not written in parts.
func (x *Index) SyncEntries(pause func(took time.Duration)) error { return x.sync(false, pause) }

// sync syncs the current file. The other files were synced when they became full.
func (x *Index) sync(withSlots bool, pause func(took time.Duration)) error {
	f, from, to, err := x.beginSync()
	if withSlots {
		from = 0
	}
	if f != nil {
		err = errors.Join(f.DatasyncInParts(from, to-from, pause), f.Close())
	}
	if err == nil {
		err = x.syncNames()
	}
	if err != nil {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.needsCheckpoint = true
		return fmt.Errorf("sync the key index: %w", err)
	}
	x.cfg.Checksums.Sync()
	return nil
}

// beginSync opens the current file once more, so that it stays open if it becomes full and expires. The file is nil if
// the index has none. The bytes [from, to) of the file hold the entries that were written since the last call.
func (x *Index) beginSync() (opened vfs.File, from, to int64, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.files) == 0 {
		return nil, 0, 0, nil
	}
	f := x.files[len(x.files)-1]
	from, to = f.entryAt(f.syncFrom), f.entryAt(f.from)
	f.syncFrom = f.from
	opened, err = x.cfg.FS.Open(f.path, os.O_RDWR)
	return opened, from, to, err
}

// syncNames syncs the names of created and removed files.
func (x *Index) syncNames() error {
	x.mu.Lock()
	names := x.newNames
	x.newNames = false
	x.mu.Unlock()
	if !names {
		return nil
	}
	if err := vfs.SyncDirs(x.cfg.FS, x.cfg.Dir, filepath.Dir(x.cfg.Dir)); err != nil {
		x.mu.Lock()
		x.newNames = true
		x.mu.Unlock()
		return err
	}
	return nil
}

// RemoveExpired removes the files whose messages are all before logMin, the start of the log. It keeps the last file.
func (x *Index) RemoveExpired(logMin int64) (removed int, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.files) > 1 && x.files[0].head.EndPhysical < logMin {
		if err := x.removeLocked(x.files[0]); err != nil {
			return removed, err
		}
		x.files = slices.Delete(x.files, 0, 1)
		removed++
	}
	return removed, nil
}

// Bytes returns the approximate size of the files on disk.
func (x *Index) Bytes() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	bytes := int64(0)
	for _, f := range x.files {
		bytes += HeaderSize + int64(f.slots)*SlotSize + int64(f.head.Count)*EntrySize
	}
	return bytes
}

// Close closes the files. Entries added since the last checkpoint are added again at the next start.
func (x *Index) Close() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	var errs []error
	for _, f := range x.files {
		errs = append(errs, f.f.Close())
	}
	x.files = nil
	return errors.Join(errs...)
}
