// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// maxChunk is the size of a chunk, unless files are smaller or a record is larger.
const maxChunk = 1 << 20

// chunk is a part of the tail: bytes of the log from base on. A record is in one chunk, and a chunk belongs to one file.
// Bytes below readable do not change until the chunk is reused for another part of the log.
type chunk struct {
	base     atomic.Int64 // physical offset of the first byte
	readable atomic.Int64 // bytes that readers may read
	refs     atomic.Int32 // current readers; retired: new readers are refused
	mem      []byte
	used     int // bytes that were appended; guarded by Log.mu
}

const retired = -1

// acquire prevents reuse of the chunk until release. It returns false if the chunk no longer begins at base.
func (c *chunk) acquire(base int64) bool {
	for {
		refs := c.refs.Load()
		if refs == retired {
			return false
		}
		if c.refs.CompareAndSwap(refs, refs+1) {
			break
		}
	}
	if c.base.Load() != base {
		c.release()
		return false
	}
	return true
}

func (c *chunk) release() { c.refs.Add(-1) }

// tailRef is an entry in the index of the tail.
type tailRef struct {
	base int64
	c    *chunk
}

// tail is the end of the log in memory. The list is guarded by Log.mu. Readers use the index, which is a copy of it.
type tail struct {
	size  int // of a normal chunk
	limit int // maximum size of the chunks, bytes
	list  []tailRef
	free  []*chunk
	index vsync.Pointer[[]tailRef]
}

func newTail(bytes, fileSize int64) *tail {
	t := &tail{size: int(min(maxChunk, fileSize))}
	t.setLimit(bytes)
	t.index.Store(new([]tailRef))
	return t
}

func (t *tail) setLimit(bytes int64) { t.limit = max(int(bytes/int64(t.size)), 2) * t.size }

// SetTailBytes changes Config.TailBytes, and frees the memory above it.
func (l *Log) SetTailBytes(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tail.setLimit(bytes)
	l.tail.trim(0, l.delivered.Load())
	l.tail.free = nil
	l.tail.publish()
}

// publish updates the index.
func (t *tail) publish() {
	list := append([]tailRef(nil), t.list...)
	t.index.Store(&list)
}

// trim removes the oldest chunks until the limit has room for more bytes. delivered is the offset below which only readers use the tail.
func (t *tail) trim(more int, delivered int64) {
	total := more
	for _, ref := range t.list {
		total += len(ref.c.mem)
	}
	for total > t.limit && len(t.list) > 1 {
		oldest := t.list[0].c
		if t.list[0].base+int64(oldest.used) > delivered {
			break // not delivered yet; the limit of pending bytes limits these chunks, too
		}
		t.list = append(t.list[:0], t.list[1:]...)
		total -= len(oldest.mem)
		t.recycle(oldest)
	}
}

// grow adds a chunk at base with space for need bytes. See trim for delivered.
func (t *tail) grow(base int64, need int, delivered int64) *chunk {
	t.trim(max(need, t.size), delivered)
	c := t.take(need)
	c.used = 0
	c.readable.Store(0)
	c.base.Store(base)
	c.refs.Store(0)
	t.list = append(t.list, tailRef{base, c})
	t.publish()
	return c
}

func (t *tail) take(need int) *chunk {
	if last := len(t.free) - 1; need <= t.size && last >= 0 {
		c := t.free[last]
		t.free = t.free[:last]
		return c
	}
	return &chunk{mem: make([]byte, max(need, t.size))}
}

// recycle keeps a chunk that was removed from the list for later use. It leaves the chunk to the garbage collector if
// somebody still reads it or if it has an unusual size.
func (t *tail) recycle(c *chunk) {
	if len(c.mem) == t.size && len(t.free) < 4 && c.refs.CompareAndSwap(0, retired) {
		t.free = append(t.free, c)
	}
}

// rewind removes everything appended at pos and above. It returns the chunk that the log continues in, or nil.
func (t *tail) rewind(pos int64) *chunk {
	n := len(t.list)
	for n > 0 && t.list[n-1].base >= pos {
		n--
		t.recycle(t.list[n].c)
	}
	t.list = t.list[:n]
	t.publish()
	if n == 0 {
		return nil
	}
	last := t.list[n-1]
	last.c.used = int(min(int64(last.c.used), pos-last.base))
	last.c.readable.Store(min(last.c.readable.Load(), int64(last.c.used))) // the next record may go to another chunk
	if last.base+int64(last.c.used) != pos {
		return nil // there is a blank record in between
	}
	return last.c
}

// view calls use with the bytes of one chunk from off on. It returns false without a call if the chunk has fewer than need
// bytes there. The bytes are valid only during the call.
func (t *tail) view(off int64, need int, use func([]byte)) bool {
	c, at := t.acquire(off)
	if c == nil {
		return false
	}
	defer c.release()
	b := c.mem[at:max(at, c.readable.Load())] // rewind may have lowered it
	if len(b) < need {
		return false
	}
	use(b)
	return true
}

// acquire returns the chunk that contains off, and the position of off in it. The caller must release the chunk. It returns
// nil if off is not in the tail.
func (t *tail) acquire(off int64) (c *chunk, at int64) {
	list := *t.index.Load()
	if len(list) == 0 || off < list[0].base {
		return nil, 0
	}
	low, high := 1, len(list) // find the last one that begins at or below off
	for low < high {
		mid := int(uint(low+high) / 2)
		if list[mid].base <= off {
			low = mid + 1
		} else {
			high = mid
		}
	}
	ref := list[low-1]
	at = off - ref.base
	if at >= int64(len(ref.c.mem)) || !ref.c.acquire(ref.base) {
		return nil, 0
	}
	if at >= ref.c.readable.Load() {
		ref.c.release()
		return nil, 0
	}
	return ref.c, at
}

// contains reports whether off is in the tail.
func (t *tail) contains(off int64) bool {
	c, _ := t.acquire(off)
	if c == nil {
		return false
	}
	c.release()
	return true
}
