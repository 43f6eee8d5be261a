// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"errors"
	"io/fs"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// idleFiles is the number of unused open files in all caches. A server has one cache for each broker group, and they share the file descriptors
// of the process.
var idleFiles atomic.Int64

// minIdle is how many unused files a cache may keep open regardless of the other caches.
const minIdle = 8

// Handles is a cache of open files. It closes the least recently used ones.
type Handles struct {
	fs          vfs.FS
	limit       int
	sharedLimit int64 // of idleFiles
	failedReads atomic.Int64
	doubt       func(dir string) error   // see DoubtLosses; may be nil
	replace     func(*Files, int64) bool // see ReplaceMissing; may be nil

	mu     vsync.Mutex
	closed bool
	open   map[handleKey]*handle
	idle   handle // ring of unused handles; idle.next was used most recently
	n      int    // length of that ring
}

type handleKey struct {
	files *Files
	start int64
}

// handle is an open file. refs, pinned, closing, prev and next are guarded by Handles.mu.
type handle struct {
	key        handleKey
	file       vfs.File
	refs       int  // current users; 0: in the idle ring
	pinned     bool // Files.Pin is one of the users
	closing    bool // the file was removed, or Handles is closed: the last user closes it
	prev, next *handle
}

// NewHandles returns a cache that keeps up to limit unused files open. It keeps fewer if those of all caches would take more than a quarter of
// the file descriptors.
func NewHandles(fs vfs.FS, limit int) *Handles {
	h := &Handles{fs: fs, limit: limit, sharedLimit: int64(vfs.OpenFileLimit() / 4), open: make(map[handleKey]*handle)}
	h.idle.prev, h.idle.next = &h.idle, &h.idle
	return h
}

// FS returns the file system of the files.
func (h *Handles) FS() vfs.FS { return h.fs }

// acquire returns the open file, and opens it if necessary. The caller must release it once.
func (h *Handles) acquire(files *Files, start int64) (*handle, error) {
	key := handleKey{files, start}
	h.mu.Lock()
	if got := h.takeLocked(key); got != nil {
		h.mu.Unlock()
		return got, nil
	}
	h.mu.Unlock()

	file, err := files.openFile(start)
	if err == nil {
		file, err = files.openForm(file, start)
	}
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if got := h.takeLocked(key); got != nil { // opened by another goroutine meanwhile
		file.Close()
		return got, nil
	}
	if h.closed {
		file.Close()
		return nil, fs.ErrClosed
	}
	if !files.Has(start) { // removed meanwhile: nobody would close it
		file.Close()
		return nil, ErrGone
	}
	got := &handle{key: key, file: file, refs: 1}
	h.open[key] = got
	return got, nil
}

func (h *Handles) takeLocked(key handleKey) *handle {
	got := h.open[key]
	if got == nil {
		return nil
	}
	if got.refs == 0 {
		h.unlinkLocked(got)
	}
	got.refs++
	return got
}

func (h *Handles) unlinkLocked(x *handle) {
	x.prev.next, x.next.prev = x.next, x.prev
	x.prev, x.next = nil, nil
	h.n--
	idleFiles.Add(-1)
}

func (h *Handles) release(x *handle) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.releaseLocked(x)
}

func (h *Handles) releaseLocked(x *handle) {
	x.refs--
	if x.refs > 0 {
		return
	}
	if x.closing {
		x.file.Close()
		return
	}
	x.prev, x.next = &h.idle, h.idle.next
	x.prev.next, x.next.prev = x, x
	h.n++
	idleFiles.Add(1)
	for h.n > h.limit || h.n > minIdle && idleFiles.Load() > h.sharedLimit {
		oldest := h.idle.prev
		h.unlinkLocked(oldest)
		delete(h.open, oldest.key)
		oldest.file.Close()
	}
}

// pin keeps the caller's reference until unpin, or until the file is dropped. If the file is already pinned, it releases the
// reference.
func (h *Handles) pin(x *handle) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if x.pinned || x.closing {
		h.releaseLocked(x)
		return
	}
	x.pinned = true
}

// unpin releases the reference that pin kept.
func (h *Handles) unpin(files *Files, start int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if x := h.open[handleKey{files, start}]; x != nil && x.pinned {
		x.pinned = false
		h.releaseLocked(x)
	}
}

// drop removes a file from the cache, because it was removed from disk. Its current users can still use it.
// pinned reports whether it was pinned.
func (h *Handles) drop(files *Files, start int64) (pinned bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if x := h.open[handleKey{files, start}]; x != nil {
		pinned = x.pinned
		_ = h.dropLocked(x) // the error does not matter: the file was removed
	}
	return pinned
}

func (h *Handles) dropLocked(x *handle) error {
	delete(h.open, x.key)
	x.closing = true
	if x.refs == 0 {
		h.unlinkLocked(x)
		return x.file.Close()
	}
	if x.pinned {
		x.pinned = false
		if x.refs--; x.refs == 0 {
			return x.file.Close()
		}
	}
	return nil
}

// Close closes all files. Files in use are closed by their last user. No file can be opened afterwards.
func (h *Handles) Close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	var errs []error
	for _, x := range h.open {
		errs = append(errs, h.dropLocked(x))
	}
	return errors.Join(errs...)
}
