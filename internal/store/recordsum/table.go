// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package recordsum

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// frames is the number of pages that stay in memory. They take up to 4 MiB, and cover 88 MiB of the log. Each page has
// checksums for all queues, so consumers that are less than this distance apart read it from its file only once.
const frames = 1024

// Table holds the checksums of one log. Its methods may be called concurrently.
type Table struct {
	fs    vfs.FS
	dir   string
	files *segment.Files

	// frames holds the pages that were used last. Page n can only be in frame n%frames.
	frames [frames]frame
	// emptyFrom is the number of a page. This page and all later pages are empty, so they need not be read.
	emptyFrom atomic.Int64

	// saving is held during Save. Otherwise Save could return while another call still writes the pages.
	saving vsync.Mutex
	batch  []*frame // holds the frames that Save is writing
	buffer []byte   // holds the adjacent pages of one write

	mu       vsync.Mutex
	unsaved  []*frame       // lists the frames that were changed since the last Save began
	unsynced map[int64]bool // holds the starts of the files that were written since the last Sync
	created  bool           // is true if a file was created since the last Sync
	failure  error          // is the last error that has made checksums unknown since the last Save
}

// frame holds one page in memory. Its mutex is held while the page is used, read or written.
//
// While a page is read from disk, only its frame is locked, not the whole table. So a reader that waits for the disk
// rarely delays the goroutine that adds the checksums of new records.
type frame struct {
	mu      vsync.Mutex
	loaded  bool
	changed bool // is true if the page has changes that its file lacks
	listed  bool // is true if the frame is in Table.unsaved or Table.batch
	number  int64
	page    *page // is nil until the frame is first used
}

// Open opens the table in dir, which need not exist. Each of its files covers about logFileBytes of the log.
func Open(handles *segment.Handles, dir string, logFileBytes int64) (*Table, error) {
	files, err := segment.OpenDerived(handles, Size(logFileBytes), dir)
	if err != nil {
		return nil, fmt.Errorf("open the checksums of the commit log: %w", err)
	}
	t := &Table{fs: handles.FS(), dir: dir, files: files, unsynced: make(map[int64]bool)}
	t.emptyFrom.Store(math.MaxInt64)
	return t, nil
}

// Size returns the number of bytes that the table needs for so many bytes of the log.
func Size(logBytes int64) int64 { return (logBytes + pageSpan - 1) / pageSpan * pageSize }

// Remove removes the table in dir durably. The table must not be open.
func Remove(fsys vfs.FS, dir string) error {
	if _, err := fsys.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	err := fsys.RemoveAll(dir)
	if err == nil {
		err = fsys.SyncDir(filepath.Dir(dir))
	}
	if err != nil {
		return fmt.Errorf("remove the checksums of the commit log: %w", err)
	}
	return nil
}

// Set sets the checksum of the record at a physical offset. A checksum of 0 cannot be stored. Set may read one page
// and write another. If that fails, checksums stay unknown, and the next Save returns the error.
func (t *Table) Set(offset int64, sum uint32) { t.SetAll([]Sum{{offset, sum}}) }

// Sum is the checksum of the record at a physical offset.
type Sum struct {
	Offset int64
	Value  uint32
}

// SetAll is like Set for several records. Consecutive ones share the work for their page.
func (t *Table) SetAll(sums []Sum) {
	for len(sums) > 0 {
		number, _ := locate(sums[0].Offset)
		n := 1
		for n < len(sums) && sums[n].Offset/pageSpan == number {
			n++
		}
		t.setInPage(number, sums[:n])
		sums = sums[n:]
	}
}

func (t *Table) setInPage(number int64, sums []Sum) {
	f := &t.frames[number%frames]
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := t.loadLocked(f, number); err != nil {
		t.failed(err)
		return
	}
	for _, sum := range sums {
		_, slot := locate(sum.Offset)
		f.page.set(slot, sum.Value)
	}
	f.changed = true
	if !f.listed {
		f.listed = true
		t.mu.Lock()
		t.unsaved = append(t.unsaved, f)
		t.mu.Unlock()
	}
	for from := t.emptyFrom.Load(); from <= number; from = t.emptyFrom.Load() {
		t.emptyFrom.CompareAndSwap(from, number+1)
	}
}

// Get returns the checksum of the record at a physical offset, or 0 if it is unknown. It may read from the disk.
func (t *Table) Get(offset int64) uint32 {
	if offset < 0 {
		return 0
	}
	number, slot := locate(offset)
	f := &t.frames[number%frames]
	f.mu.Lock()
	defer f.mu.Unlock()
	if t.loadLocked(f, number) != nil {
		return 0
	}
	return f.page.get(slot)
}

// loadLocked puts a page into its frame. It first saves the page that the frame had before.
func (t *Table) loadLocked(f *frame, number int64) error {
	if f.loaded && f.number == number {
		return nil
	}
	t.saveLocked(f)
	f.number = number
	if f.page == nil {
		f.page = new(page)
	}
	var err error
	if number >= t.emptyFrom.Load() {
		clear(f.page[:])
	} else {
		_, err = t.read(number, f.page)
	}
	f.loaded = err == nil
	return err
}

// read reads a page from its file. If the page is missing or damaged, or there is an error, all slots of p are empty.
// An error is temporary.
func (t *Table) read(number int64, p *page) (damaged bool, err error) {
	_, err = t.files.ReadAt(p[:], number*pageSize)
	if err == nil && p.valid(number) {
		return false, nil
	}
	damaged = vfs.DataLost(err) || (err == nil && *p != page{})
	clear(p[:])
	if errors.Is(err, segment.ErrGone) {
		return false, nil
	}
	if damaged {
		return true, nil
	}
	return false, err
}

// Save writes the new checksums to the files, without a sync. Checksums that it cannot write become unknown when their
// page leaves the memory.
func (t *Table) Save() error {
	t.saving.Lock()
	defer t.saving.Unlock()
	t.mu.Lock()
	t.batch, t.unsaved = t.unsaved, t.batch[:0]
	t.mu.Unlock()
	for rest := t.batch; len(rest) > 0; {
		rest = rest[t.saveRun(rest):]
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	err := t.failure
	t.failure = nil
	return err
}

// maxRunPages is the largest number of pages in one write.
const maxRunPages = 16

// saveRun saves the first frame of a list. The same write covers the next frames, as long as their pages follow each
// other in one file. saveRun returns the number of frames that it has handled.
func (t *Table) saveRun(list []*frame) (n int) {
	list[0].mu.Lock()
	first := list[0].number
	for n = 1; list[0].changed && n < min(len(list), maxRunPages); n++ {
		next, number := list[n], first+int64(n)
		if number*pageSize%t.files.FileSize() == 0 || !next.mu.TryLock() {
			break
		}
		if !next.changed || next.number != number {
			next.mu.Unlock()
			break
		}
	}
	if n == 1 {
		t.saveLocked(list[0])
	} else {
		t.buffer = t.buffer[:0]
		for _, f := range list[:n] {
			f.page.seal(f.number)
			t.buffer = append(t.buffer, f.page[:]...)
		}
		if err := t.writeSealed(first, t.buffer); err != nil {
			t.failed(err)
		}
	}
	for _, f := range list[:n] {
		f.listed = false
		f.changed = false
		f.mu.Unlock()
	}
	return n
}

// saveLocked writes the page of a frame, if the page has changed.
func (t *Table) saveLocked(f *frame) {
	if !f.changed {
		return
	}
	if err := t.write(f.number, f.page); err != nil {
		t.failed(err)
	}
	f.changed = false
}

// failed keeps an error for the next Save.
func (t *Table) failed(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failure = fmt.Errorf("save the checksums of the commit log: %w", err)
}

// write writes a page to its file. The caller holds the lock of the page's frame.
func (t *Table) write(number int64, p *page) error {
	p.seal(number)
	return t.writeSealed(number, p[:])
}

// writeSealed writes adjacent pages to one file. The caller holds the locks of their frames.
func (t *Table) writeSealed(first int64, pages []byte) error {
	at := first * pageSize
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.files.Has(at) {
		t.created = true
		if err := t.files.Create(at); err != nil {
			return err
		}
	}
	t.unsynced[t.files.Start(at)] = true
	return t.files.WriteAt(pages, at)
}

// Sync saves the new checksums and makes them durable. Other calls do not wait for the sync.
func (t *Table) Sync() error {
	errs := []error{t.Save()}
	t.mu.Lock()
	starts := slices.Sorted(maps.Keys(t.unsynced))
	clear(t.unsynced)
	created := t.created
	t.created = false
	t.mu.Unlock()

	for _, start := range starts {
		if err := t.files.DatasyncInParts(start); err != nil && !errors.Is(err, segment.ErrGone) {
			errs = append(errs, fmt.Errorf("sync %s: %w", t.files.Path(start), err))
		}
	}
	if created {
		errs = append(errs, vfs.SyncDirs(t.fs, t.dir, filepath.Dir(t.dir)))
	}
	return errors.Join(errs...)
}

// Check reads the pages for the records between two physical offsets from the disk, and returns the number of damaged
// pages. It writes these pages again. Unless such a page was still in memory, its checksums are unknown afterwards.
func (t *Table) Check(from, to int64) (damaged int64, err error) {
	first, _ := locate(from)
	last, _ := locate(to)
	t.files.Evict(first*pageSize, last*pageSize)
	for number := first; number <= last; number++ {
		bad, err := t.checkPage(number)
		if err != nil {
			return damaged, fmt.Errorf("check the checksums of the commit log: %w", err)
		}
		if bad {
			damaged++
		}
	}
	return damaged, nil
}

func (t *Table) checkPage(number int64) (damaged bool, err error) {
	f := &t.frames[number%frames]
	f.mu.Lock()
	defer f.mu.Unlock()
	p := new(page)
	damaged, err = t.read(number, p)
	if err != nil {
		return false, err
	}
	inMemory := f.loaded && f.number == number
	if inMemory && (damaged || !bytes.Equal(p.slots(), f.page.slots())) {
		return damaged, t.write(number, f.page)
	}
	if damaged {
		return true, t.write(number, p)
	}
	return false, nil
}

// Cut durably removes the checksums of the records that begin at or above a physical offset.
func (t *Table) Cut(offset int64) error {
	number, slot := locate(offset)
	for i := range t.frames {
		f := &t.frames[i]
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.number <= number {
			t.saveLocked(f)
		}
		f.loaded = false
		f.changed = false
	}
	if err := t.cutFilesLocked(number, slot); err != nil {
		return fmt.Errorf("cut the checksums of the commit log at %d: %w", offset, err)
	}
	t.emptyFrom.Store(number + 1)
	return nil
}

func (t *Table) cutFilesLocked(number int64, slot int) error {
	at := number * pageSize
	fileEnd := t.files.Start(at) + t.files.FileSize()
	if _, err := t.files.RemoveFrom(fileEnd); err != nil {
		return err
	}
	if t.files.Has(at) && t.cutFileLocked(number, slot, fileEnd) != nil {
		// The disk may be full. Removing the whole file needs no space, and only makes more checksums unknown.
		if err := t.files.Remove(at); err != nil {
			return err
		}
	}
	return t.files.SyncDirs()
}

// cutFileLocked empties the slots of one file, from the given slot on.
func (t *Table) cutFileLocked(number int64, slot int, fileEnd int64) error {
	var p page
	if _, err := t.read(number, &p); err != nil {
		return err
	}
	clear(p[4*slot:])
	if err := t.write(number, &p); err != nil {
		return err
	}
	if next := (number + 1) * pageSize; next < fileEnd {
		if err := t.files.Zero(next, fileEnd-next); err != nil {
			return err
		}
	}
	return t.files.Datasync(number * pageSize)
}

// forgetBelow removes the pages with lower numbers from memory, without saving them.
func (t *Table) forgetBelow(number int64) {
	for i := range t.frames {
		f := &t.frames[i]
		f.mu.Lock()
		if f.loaded && f.number < number {
			f.loaded = false
			f.changed = false
		}
		f.mu.Unlock()
	}
}

// RemoveBelow removes the files that have only checksums of records below a physical offset.
func (t *Table) RemoveBelow(offset int64) error {
	number, _ := locate(offset)
	for {
		first, _, ok := t.files.Range()
		if !ok || first+t.files.FileSize() > number*pageSize {
			return nil
		}
		t.forgetBelow((first + t.files.FileSize()) / pageSize)
		t.mu.Lock()
		err := t.files.Remove(first)
		t.mu.Unlock()
		if err != nil {
			return fmt.Errorf("remove expired checksums of the commit log: %w", err)
		}
	}
}
