// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package faultfs

import (
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"
)

const (
	pageSize   = 4096
	sectorSize = 512
)

// image is the content of a file: the pages that were written. All others read as zero.
type image struct {
	size  int64
	pages map[int64]*[pageSize]byte
}

func (m *image) bytes() int64 { return int64(len(m.pages)) * pageSize }

func (m *image) clone() image {
	c := image{size: m.size, pages: make(map[int64]*[pageSize]byte, len(m.pages))}
	for i, p := range m.pages {
		if p != unwritten {
			p = new(*p)
		}
		c.pages[i] = p
	}
	return c
}

// durableNode returns a node with this content, all of it durable.
func (m *image) durableNode() *node {
	return &node{now: m.clone(), durable: m.clone(), modified: time.Now()}
}

func (m *image) read(p []byte, off int64) {
	for len(p) > 0 {
		n := min(len(p), int(pageSize-off%pageSize))
		if page := m.pages[off/pageSize]; page != nil {
			copy(p[:n], page[off%pageSize:])
		} else {
			clear(p[:n])
		}
		p, off = p[n:], off+int64(n)
	}
}

func (m *image) write(p []byte, off int64) {
	m.size = max(m.size, off+int64(len(p)))
	for len(p) > 0 {
		n := min(len(p), int(pageSize-off%pageSize))
		copy(m.page(off / pageSize)[off%pageSize:], p[:n])
		p, off = p[n:], off+int64(n)
	}
}

// unwritten stands for all pages that are allocated but have no data yet, so that preallocated files cost no memory. It must not be changed.
var unwritten = new([pageSize]byte)

// page returns a page that the caller may change.
func (m *image) page(i int64) *[pageSize]byte {
	page := m.pages[i]
	if page == nil || page == unwritten {
		page = new([pageSize]byte)
		m.pages[i] = page
	}
	return page
}

func (m *image) truncate(size int64) {
	if size < m.size {
		m.zero(size, m.size-size)
	}
	m.size = size
}

func (m *image) zero(off, n int64) {
	for n > 0 {
		part := min(n, pageSize-off%pageSize)
		if part == pageSize {
			delete(m.pages, off/pageSize)
		} else if page := m.pages[off/pageSize]; page != nil && page != unwritten {
			clear(page[off%pageSize : off%pageSize+part])
		}
		off, n = off+part, n-part
	}
}

// newPages returns the number of pages that a write or allocation of [off, off+n) would add.
func (m *image) newPages(off, n int64) int64 {
	var add int64
	for i := off / pageSize; n > 0 && i <= (off+n-1)/pageSize; i++ {
		if m.pages[i] == nil {
			add++
		}
	}
	return add
}

// node is a file, whatever its names.
type node struct {
	links    int // names it has now
	now      image
	durable  image
	pending  []contentOp // since the last sync, in order
	changes  int         // number of the last pending change
	modified time.Time
}

// contentOp is a change of a file's content that was not synced yet.
type contentOp struct {
	kind   OpKind // OpWrite, OpTruncate or OpZero
	off, n int64
	data   []byte
}

func newNode() *node {
	return &node{now: image{pages: map[int64]*[pageSize]byte{}}, durable: image{pages: map[int64]*[pageSize]byte{}}, modified: time.Now()}
}

func (m *image) apply(op contentOp) {
	switch op.kind {
	case OpWrite:
		m.write(op.data, op.off)
	case OpTruncate:
		m.truncate(op.off)
	case OpZero:
		m.zero(op.off, op.n)
	}
}

// sync writes the changes up to a number to the simulated disk.
func (n *node) sync(upTo int) {
	covered := max(len(n.pending)-(n.changes-upTo), 0)
	for _, op := range n.pending[:covered] {
		n.durable.apply(op)
	}
	n.pending = slices.Delete(n.pending, 0, covered)
}

// afterKill returns the file as the next process finds it. What was not synced is still in memory only.
func (n *node) afterKill() *node {
	return &node{now: n.now.clone(), durable: n.durable.clone(), pending: slices.Clone(n.pending), modified: time.Now()}
}

// afterPowerCut returns what is left of the file after a power cut. Each sector gets the first few of its unsynced writes.
// Truncations and holes are applied in order, up to a random one. The probability that a write reached the disk differs from
// file to file.
func (n *node) afterPowerCut(rng *rand.Rand) *node {
	eager := []float64{0, 0.1, 0.5, 0.9, 1}[rng.IntN(5)]
	left := n.durable.clone()
	stuck := map[int64]bool{} // sectors that get no further writes
	shape := true             // truncations and holes are still applied
	for _, op := range n.pending {
		if op.kind != OpWrite {
			shape = shape && rng.Float64() < max(eager, 0.5)
			if shape {
				left.apply(op)
			}
			continue
		}
		for at := op.off; at < op.off+int64(len(op.data)); {
			end := min(at-at%sectorSize+sectorSize, op.off+int64(len(op.data)))
			sector := at / sectorSize
			if !stuck[sector] && rng.Float64() < eager {
				left.writeInside(op.data[at-op.off:end-op.off], at)
			} else {
				stuck[sector] = true
			}
			at = end
		}
	}
	return left.durableNode()
}

// writeInside writes the part of p below the size of the file. Data beyond a size that did not become durable is lost.
func (m *image) writeInside(p []byte, off int64) {
	if left := m.size - off; left < int64(len(p)) {
		p = p[:max(left, 0)]
	}
	if len(p) > 0 {
		m.write(p, off)
	}
}

// diskFile is an open file of a Disk.
type diskFile struct {
	d      *Disk
	node   *node
	name   string
	closed bool
}

func (f *diskFile) checkOpen() error {
	switch {
	case f.d.off:
		return ErrPowerCut
	case f.closed:
		return &fs.PathError{Op: "use", Path: f.name, Err: fs.ErrClosed}
	}
	return nil
}

func (f *diskFile) ReadAt(p []byte, off int64) (int, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	f.d.waitLocked(Op{OpRead, f.name, off, int64(len(p))})
	if err := f.checkOpen(); err != nil {
		return 0, err
	}
	n := int64(len(p))
	if err := f.d.checkRead(Op{Kind: OpRead, Path: f.name, Off: off, N: n}); err != nil {
		return 0, err
	}
	if off+n > f.node.now.size {
		n = max(f.node.now.size-off, 0)
	}
	f.node.now.read(p[:n], off)
	if n < int64(len(p)) {
		return int(n), io.EOF
	}
	return int(n), nil
}

func (f *diskFile) WriteAt(p []byte, off int64) (int, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	f.d.waitLocked(Op{OpWrite, f.name, off, int64(len(p))})
	if err := f.checkOpen(); err != nil {
		return 0, err
	}
	cut, err := f.d.begin(Op{OpWrite, f.name, off, int64(len(p))})
	if err != nil {
		return 0, err
	}
	if err := f.reserve(off, int64(len(p))); err != nil {
		return 0, err
	}
	f.change(contentOp{kind: OpWrite, off: off, data: append([]byte(nil), p...)})
	return len(p), resultOf(cut)
}

// reserve adds the missing pages of [off, off+n).
func (f *diskFile) reserve(off, n int64) error {
	add := f.node.now.newPages(off, n) * pageSize
	if f.d.capacity >= 0 && add > 0 && f.d.used+add > f.d.capacity {
		return &fs.PathError{Op: "write", Path: f.name, Err: syscall.ENOSPC}
	}
	f.d.used += add
	for i := off / pageSize; n > 0 && i <= (off+n-1)/pageSize; i++ {
		if f.node.now.pages[i] == nil {
			f.node.now.pages[i] = unwritten
		}
	}
	return nil
}

func (f *diskFile) change(op contentOp) {
	before := f.node.now.bytes()
	f.node.now.apply(op)
	f.d.used += f.node.now.bytes() - before
	f.node.pending = append(f.node.pending, op)
	f.node.changes++
	f.node.modified = time.Now()
}

func (f *diskFile) resize(op Op, change contentOp) error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	f.d.waitLocked(op)
	if err := f.checkOpen(); err != nil {
		return err
	}
	cut, err := f.d.begin(op)
	if err != nil {
		return err
	}
	f.change(change)
	return resultOf(cut)
}

func (f *diskFile) Truncate(size int64) error {
	return f.resize(Op{OpTruncate, f.name, size, 0}, contentOp{kind: OpTruncate, off: size})
}

func (f *diskFile) Zero(off, n int64) error {
	if n <= 0 {
		return nil
	}
	return f.resize(Op{OpZero, f.name, off, n}, contentOp{kind: OpZero, off: off, n: n})
}

func (f *diskFile) Allocate(off, n int64) error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	f.d.waitLocked(Op{OpAllocate, f.name, off, n})
	if err := f.checkOpen(); err != nil {
		return err
	}
	cut, err := f.d.begin(Op{OpAllocate, f.name, off, n})
	if err != nil {
		return err
	}
	if err := f.reserve(off, n); err != nil {
		return err
	}
	return resultOf(cut)
}

func (f *diskFile) Datasync() error { return f.Sync() }

func (f *diskFile) DatasyncInParts(_, _ int64, pause func(time.Duration)) error {
	if pause == nil {
		return f.Sync()
	}
	pause(0)
	defer pause(0) // what is written then is not durable
	return f.Sync()
}

func (f *diskFile) Evict(off, n int64) {}

func (f *diskFile) Sync() error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	covered := f.node.changes // what is written during the sync does not become durable
	f.d.waitLocked(Op{OpSync, f.name, 0, 0})
	if err := f.checkOpen(); err != nil {
		return err
	}
	cut, err := f.d.begin(Op{OpSync, f.name, 0, 0})
	if err != nil {
		// As on Linux, the pages count as clean from now on: a later sync does not write them.
		f.node.pending = nil
		return err
	}
	if cut {
		return ErrPowerCut
	}
	f.node.sync(covered)
	return nil
}

func (f *diskFile) Size() (int64, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if err := f.checkOpen(); err != nil {
		return 0, err
	}
	return f.node.now.size, nil
}

func (f *diskFile) DataEnd() (int64, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if err := f.checkOpen(); err != nil {
		return 0, err
	}
	end := int64(0)
	for f.node.now.pages[end/pageSize] != nil {
		end += pageSize
	}
	return min(end, f.node.now.size), nil
}

func (f *diskFile) Close() error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if !f.closed {
		f.closed = true
		f.d.openFiles--
	}
	return nil
}
