// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package reclaim

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	// longestPoll is the last of the doubling pauses for which Remove waits for the space. Measurements that follow each other
	// closely leave other writers little time to hide a removal.
	longestPoll = 32 * time.Millisecond
	// commitAfter is the age of a pending removal at which Commit syncs the file system.
	commitAfter = 2 * time.Second
	// patience is how long a removal stays pending after that. ZFS commits every five seconds, whatever is synced.
	patience = 12 * time.Second
	// leastShare is the inverse of the part of its space that a removal must be seen to free.
	leastShare = 4
	// vainFiles is the number of full files whose size must be removed in vain.
	vainFiles = 2
)

// State is what a Watch has found out. Its sizes are those of files on disk, in bytes.
type State struct {
	// Pending is the size of the removals whose space may still come.
	Pending int64
	// Vain is the size of the removals that have freed nothing, since the last sign that removals work.
	Vain int64
	// KeepsDeleted is true if Vain is so large that further removals would be in vain too.
	KeepsDeleted bool
}

// Watch compares removals with the space that they free. Its methods may be called concurrently.
type Watch struct {
	fs        vfs.FS
	fileBytes int64

	// measuring is held during a measurement, so that the results are applied in their order.
	measuring chan struct{}

	mu      sync.Mutex
	enabled bool
	disks   map[uint64]*disk // by device
	pending []*removal       // has the oldest first
	vain    int64
	// vainWeight is the sum of the weights of the removals in vain.
	vainWeight int64
}

// disk is a file system from which files were removed.
type disk struct {
	dir  string
	used int64 // is the last measurement
	peak int64 // is the highest measurement since the first removal in vain
}

type removal struct {
	bytes, allocated, freed int64
	weight                  int64 // is the size with which it counts as evidence
	at                      time.Time
	deadline                time.Time // is zero until the file system was synced
}

// New returns a Watch that is not enabled. fileBytes is the size of a full file.
func New(fsys vfs.FS, fileBytes int64) *Watch {
	return &Watch{fs: fsys, fileBytes: fileBytes, measuring: make(chan struct{}, 1), disks: map[uint64]*disk{}}
}

// Restore continues with State.Vain of an earlier Watch whose disk kept deleted files, or with 0. dirs has the directories of the removed files.
func (w *Watch) Restore(vain int64, dirs []string) {
	w.measure(nil, dirs...)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.vain = vain
	if vain > 0 {
		w.vainWeight = max(vain, vainFiles*w.fileBytes)
	}
}

// Enable says whether removals matter, which they do not on a disk with plenty of room. With false, the Watch forgets what
// it has found out.
func (w *Watch) Enable(enabled bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.enabled = enabled
	if !enabled {
		w.pending = nil
		w.forgetVainLocked()
	}
}

func (w *Watch) forgetVainLocked() {
	w.vain = 0
	w.vainWeight = 0
}

// State returns what is known as of the last measurement. It does not block.
func (w *Watch) State() State {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := State{Vain: w.vain, KeepsDeleted: w.vainWeight >= vainFiles*w.fileBytes}
	for _, r := range w.pending {
		s.Pending += r.bytes
	}
	return s
}

// Remove calls remove, which must remove some files, and returns its error. It waits a moment for the space.
func (w *Watch) Remove(ctx context.Context, paths []string, remove func() error) error {
	return w.remove(ctx, paths, 0, remove)
}

// RemoveFull is like Remove for a full file. That shows whether removals work, however small compression has made it.
func (w *Watch) RemoveFull(ctx context.Context, path string, remove func() error) error {
	return w.remove(ctx, []string{path}, w.fileBytes, remove)
}

func (w *Watch) remove(ctx context.Context, paths []string, leastWeight int64, remove func() error) error {
	w.mu.Lock()
	enabled := w.enabled
	w.mu.Unlock()
	if !enabled {
		return remove()
	}
	r := &removal{at: time.Now()}
	var dirs []string
	for _, path := range paths {
		if info, err := w.fs.Stat(path); err == nil {
			r.bytes += info.Size()
			r.allocated += vfs.AllocatedBytes(info)
			dirs = append(dirs, filepath.Dir(path))
		}
	}
	r.weight = max(r.bytes, leastWeight)
	slices.Sort(dirs)
	measured := w.measure(nil, slices.Compact(dirs)...)
	if err := remove(); err != nil || !measured || r.allocated == 0 {
		return err
	}
	w.mu.Lock()
	w.pending = append(w.pending, r)
	w.mu.Unlock()
	w.measure(r)
	for pause := time.Millisecond; pause <= longestPoll && w.isPending(r) && sleep.For(ctx, pause); pause *= 2 {
		w.measure(r)
	}
	return nil
}

func (w *Watch) isPending(r *removal) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.pending, r)
}

// Observe looks for freed space. It must be called about once a second, and costs nothing while all removals have worked.
func (w *Watch) Observe() {
	if s := w.State(); s.Pending > 0 || s.Vain > 0 {
		w.measure(nil)
	}
}

// Commit syncs the file systems if a removal has been pending for a while. It must be called about once a second, and may
// block for long.
func (w *Watch) Commit() {
	w.mu.Lock()
	waiting := slices.DeleteFunc(slices.Clone(w.pending), func(r *removal) bool { return !r.deadline.IsZero() })
	dirs := w.dirsLocked()
	w.mu.Unlock()
	if len(waiting) == 0 || time.Since(waiting[0].at) < commitAfter {
		return
	}
	for _, dir := range dirs {
		_ = w.fs.SyncAll(dir) // Without it, the space only comes later.
	}
	w.mu.Lock()
	for _, r := range waiting {
		r.deadline = time.Now().Add(patience)
	}
	w.mu.Unlock()
	w.measure(nil)
}

func (w *Watch) dirsLocked() (dirs []string) {
	for _, d := range w.disks {
		dirs = append(dirs, d.dir)
	}
	return dirs
}

// measure measures the known disks, and those of some directories. The freed space counts for the removal newest first,
// which may be nil. measure reports whether the given directories could be measured.
func (w *Watch) measure(newest *removal, dirs ...string) (ok bool) {
	w.measuring <- struct{}{}
	defer func() { <-w.measuring }()
	w.mu.Lock()
	all := append(w.dirsLocked(), dirs...)
	w.mu.Unlock()
	ok = true
	now := map[uint64]disk{}
	slices.Sort(all)
	for _, dir := range slices.Compact(all) {
		if u, err := w.fs.Usage(dir); err == nil {
			now[u.Device] = disk{dir: dir, used: u.Total - u.Free}
		} else if slices.Contains(dirs, dir) {
			ok = false
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	var freed, returned int64
	for device, d := range now {
		d.peak = d.used
		if last := w.disks[device]; last != nil {
			freed += max(last.used-d.used, 0)
			if w.vain > 0 {
				d.peak = max(last.peak, d.used)
			}
		}
		returned += d.peak - d.used
		w.disks[device] = &d
	}
	if returned > w.vain/2 {
		w.forgetVainLocked()
	}
	w.settleLocked(freed, newest)
	return ok
}

// settleLocked gives freed space to the pending removals, and ends those that have got enough, or have waited too long.
func (w *Watch) settleLocked(freed int64, newest *removal) {
	credit := func(r *removal) {
		part := min(freed, r.allocated-r.freed)
		r.freed += part
		freed -= part
	}
	if newest != nil {
		credit(newest)
	}
	for _, r := range w.pending {
		credit(r)
	}
	w.pending = slices.DeleteFunc(w.pending, func(r *removal) bool {
		switch {
		case r.freed*leastShare >= r.allocated:
			if r.weight >= w.fileBytes/2 { // A small file may be younger than the snapshot that keeps the large ones.
				w.forgetVainLocked()
			}
		case r.deadline.IsZero() || time.Now().Before(r.deadline):
			return false
		default:
			w.vain += r.bytes
			w.vainWeight += r.weight
		}
		return true
	})
}
