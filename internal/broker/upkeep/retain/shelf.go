// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store/recordblocks"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// segment is the index of a file in memory. It is never modified.
type segment struct {
	number      int64
	path        string
	size        int64
	plainSize   int64 // is the size that the file would have without compression
	recordBytes int64 // is the part of size that the blocks of records take
	digest      string
	first, last int64 // are the lowest and the highest physical offset of its records
	blocks      []block
	buckets     []archive.Span
	topics      map[string]bool // has the topics of its records

	// compressed is true if a block is stored in parts, which needs data format 11.
	compressed bool
	// hasPlain is true if a block with records is not. newestPlain is then the highest store time of such blocks, in ms.
	hasPlain    bool
	newestPlain int64
}

// block is a block of records.
type block struct {
	recordblocks.Run
	segment   *segment
	owner     *owner
	at        archive.Span
	plainSize int64 // is at.Size without compression
	positions positions
}

// bytesIn returns about how many uncompressed bytes of a block belong to the queue offsets [from, to).
func (b *block) bytesIn(from, to int64) int64 { return b.share(b.plainSize, from, to) }

// storedIn is like bytesIn for the bytes in the file.
func (b *block) storedIn(from, to int64) int64 { return b.share(b.at.Size, from, to) }

func (b *block) share(bytes, from, to int64) int64 {
	count := min(b.Next, to) - max(b.First, from)
	if count <= 0 {
		return 0
	}
	return max(int64(float64(bytes)*float64(count)/float64(b.Next-b.First)), 1)
}

func newSegment(number int64, path string, size int64, x *index) *segment {
	g := &segment{number: number, path: path, size: size, first: math.MaxInt64, last: -1, buckets: x.Buckets, topics: map[string]bool{}}
	g.digest = x.Digest()
	g.plainSize = size
	g.blocks = make([]block, len(x.Blocks))
	for i, b := range x.Blocks {
		at := x.Positions[i]
		g.blocks[i] = block{Run: b.Run, segment: g, owner: &x.Owners[b.Run.Queue], at: b.At, plainSize: b.At.Size, positions: at}
		if len(x.Unpacked) > 0 && x.Unpacked[i] > 0 {
			g.blocks[i].plainSize = x.Unpacked[i]
			g.plainSize += x.Unpacked[i] - b.At.Size
			g.compressed = true
		} else if at.First >= 0 {
			g.hasPlain = true
			g.newestPlain = max(g.newestPlain, b.Run.LastTime)
		}
		g.recordBytes += b.At.Size
		if at.First >= 0 {
			g.first = min(g.first, at.First)
			g.last = max(g.last, at.Last)
		}
	}
	for _, o := range x.Owners {
		g.topics[parentOf(o.Topic)] = true
	}
	return g
}

// parentOf returns the parent topic of a lite topic's queue, and any other name unchanged.
func parentOf(topic string) string {
	if parent, _, ok := protocol.SplitLiteQueue(topic); ok {
		return parent
	}
	return topic
}

// shelf holds the segments of a broker. It is safe for concurrent use.
type shelf struct {
	fs      vfs.FS
	dirs    []string // are the directories that can have segments
	bytes   atomic.Int64
	plain   atomic.Int64 // is bytes without compression
	number  atomic.Int64 // is the highest number that a file has had
	version atomic.Int64 // counts the changes

	mu       sync.RWMutex
	segments map[int64]*segment
	// byRange has the blocks in use by the id of their range. Each list is ordered by First and by Next, and is replaced
	// as a whole. Blocks can overlap, for example if a crash has interrupted a rewrite.
	byRange map[int64][]*block
}

const (
	tempSuffix    = ".tmp"
	damagedSuffix = segmentfile.DamagedSuffix
)

// openShelf reads the indexes of all segments in some directories, which need not exist.
func openShelf(fsys vfs.FS, dirs []string, logger *slog.Logger) (*shelf, error) {
	h := &shelf{fs: fsys, dirs: dirs, segments: map[int64]*segment{}, byRange: map[int64][]*block{}}
	found := map[int64]*segment{}
	for _, dir := range dirs {
		if err := h.loadAll(dir, logger, found); err != nil {
			return nil, err
		}
	}
	h.replace(nil, slices.Collect(maps.Values(found)))
	return h, nil
}

// loadAll adds the segments in a directory to found.
func (h *shelf) loadAll(dir string, logger *slog.Logger, found map[int64]*segment) error {
	entries, err := h.fs.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("list the segments: %w", err)
	}
	for _, e := range entries {
		digits, suffix, _ := strings.Cut(e.Name(), ".")
		number, ok := segmentfile.ParseName(digits)
		if !ok {
			continue
		}
		h.number.Store(max(h.number.Load(), number))
		path := filepath.Join(dir, e.Name())
		if "."+suffix == tempSuffix {
			_ = h.fs.Remove(path) // It only takes space.
		}
		if suffix != "" {
			continue
		}
		if found[number] != nil { // A restore, or a change of the log's directories, has brought two files together.
			number = h.number.Add(1)
		}
		g, err := h.load(number, path)
		switch {
		case isDamage(err):
			logger.Error("the index of a segment is damaged; its messages are fetched if another broker has them",
				"file", path+damagedSuffix, "err", err, events.Health.Attr())
			_ = h.fs.Rename(path, path+damagedSuffix) // Otherwise the next start reports it again.
		case err != nil:
			return fmt.Errorf("read the segment %s: %w", path, err)
		default:
			found[number] = g
		}
	}
	return nil
}

// isDamage reports whether the error of a read is permanent.
func isDamage(err error) bool { return segmentfile.IsDamage(err) }

func (h *shelf) load(number int64, path string) (g *segment, err error) {
	err = segmentfile.Use(h.fs, path, func(r segmentfile.Reader) error {
		x, err := r.Index()
		if err == nil {
			g = newSegment(number, path, r.Size, x)
		}
		return err
	})
	return g, err
}

// read returns the content of a block of a segment.
func (h *shelf) read(g *segment, at archive.Span) (content []byte, err error) {
	err = segmentfile.Use(h.fs, g.path, func(r segmentfile.Reader) error {
		content, err = r.Block(at)
		return err
	})
	return content, err
}

// write stores a segment durably. The caller then passes it to replace.
func (h *shelf) write(dir string, content []byte, x *index) (*segment, error) {
	number := h.number.Add(1)
	path := filepath.Join(dir, segmentfile.Name(number))
	err := vfs.CreateDir(h.fs, dir)
	if err == nil {
		err = vfs.ReplaceFile(h.fs, path, content)
	}
	if err != nil {
		_ = h.fs.Remove(path + tempSuffix)
		_ = h.fs.Remove(path)
		return nil, fmt.Errorf("write the segment %s: %w", path, err)
	}
	return newSegment(number, path, int64(len(content)), x), nil
}

// replace changes which segments are in use, in one step. It does not touch the files.
func (h *shelf) replace(old, added []*segment) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.version.Add(1)
	changed := map[int64][]*block{} // has the new blocks of each range that changes
	for _, g := range old {
		if h.segments[g.number] != g {
			continue
		}
		delete(h.segments, g.number)
		h.bytes.Add(-g.size)
		h.plain.Add(-g.plainSize)
		for i := range g.blocks {
			changed[g.blocks[i].owner.ID] = nil
		}
	}
	for _, g := range added {
		h.segments[g.number] = g
		h.bytes.Add(g.size)
		h.plain.Add(g.plainSize)
		for i := range g.blocks {
			b := &g.blocks[i]
			changed[b.owner.ID] = append(changed[b.owner.ID], b)
		}
	}
	for id, blocks := range changed {
		for _, b := range h.byRange[id] {
			if h.segments[b.segment.number] == b.segment {
				blocks = append(blocks, b)
			}
		}
		h.setLocked(id, withoutCovered(withoutRefuted(blocks)))
	}
}

// withoutRefuted leaves out each block of lost messages of which another block has some, as when an operator has put a
// file back. What is still missing becomes a hole again.
func withoutRefuted(blocks []*block) []*block {
	isLost := func(b *block) bool { return b.at.Size <= emptyBlockBytes }
	if !slices.ContainsFunc(blocks, isLost) {
		return blocks
	}
	found := slices.DeleteFunc(slices.Clone(blocks), isLost)
	return slices.DeleteFunc(blocks, func(b *block) bool {
		return isLost(b) && slices.ContainsFunc(found, func(other *block) bool { return other.First < b.Next && b.First < other.Next })
	})
}

// emptyBlockBytes is the size of the head of a block.
const emptyBlockBytes = 8

// withoutCovered sorts blocks, and leaves out those that have no offset of their own.
func withoutCovered(blocks []*block) []*block {
	slices.SortFunc(blocks, func(a, b *block) int {
		return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(b.Next, a.Next), cmp.Compare(b.segment.number, a.segment.number))
	})
	kept := blocks[:0]
	for _, b := range blocks {
		if len(kept) == 0 || b.Next > kept[len(kept)-1].Next {
			kept = append(kept, b)
		}
	}
	return kept
}

func (h *shelf) setLocked(id int64, blocks []*block) {
	h.byRange[id] = blocks
	if len(blocks) == 0 {
		delete(h.byRange, id)
	}
}

// remove takes segments out of use, and removes their files.
func (h *shelf) remove(old []*segment) error {
	if len(old) == 0 {
		return nil
	}
	h.replace(old, nil)
	var errs []error
	dirs := map[string]bool{}
	for _, g := range old {
		dirs[filepath.Dir(g.path)] = true
		if err := h.fs.Remove(g.path); !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	for dir := range dirs {
		errs = append(errs, h.fs.SyncDir(dir))
	}
	return errors.Join(errs...)
}

// discard takes a damaged block out of use. It reports false if the block was not in use.
func (h *shelf) discard(b *block) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	blocks := h.byRange[b.owner.ID]
	i := slices.Index(blocks, b)
	if i >= 0 {
		h.setLocked(b.owner.ID, slices.Concat(blocks[:i], blocks[i+1:]))
		h.version.Add(1)
	}
	return i >= 0
}

// blocksFrom returns the blocks of a range that end behind a queue offset. The caller must not modify the list.
func (h *shelf) blocksFrom(id, offset int64) []*block {
	h.mu.RLock()
	defer h.mu.RUnlock()
	blocks := h.byRange[id]
	return blocks[sort.Search(len(blocks), func(i int) bool { return blocks[i].Next > offset }):]
}

// uses reports whether a block is in use.
func (h *shelf) uses(b *block) bool {
	blocks := h.blocksFrom(b.owner.ID, b.Next-1)
	return len(blocks) > 0 && blocks[0] == b
}

// has reports whether a segment is in use.
func (h *shelf) has(g *segment) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.segments[g.number] == g
}

// all returns the segments in use, the oldest first.
func (h *shelf) all() []*segment {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return slices.SortedFunc(maps.Values(h.segments), func(a, b *segment) int { return cmp.Compare(a.number, b.number) })
}

func (h *shelf) count() int64 {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return int64(len(h.segments))
}

// span is the queue offsets [from, to).
type span struct{ from, to int64 }

// missing returns the parts of a span that no block of a range has.
func (h *shelf) missing(id int64, s span) []span { return uncovered(h.blocksFrom(id, s.from), s) }

// uncovered returns the parts of a span that none of some blocks has. They are in order, and end behind its start.
func uncovered(blocks []*block, rest span) (parts []span) {
	for _, b := range blocks {
		if b.First >= rest.to {
			break
		}
		if b.First > rest.from {
			parts = append(parts, span{rest.from, b.First})
		}
		rest.from = b.Next
	}
	if rest.from < rest.to {
		parts = append(parts, rest)
	}
	return parts
}

// bytesIn returns about how many uncompressed bytes the blocks of a range have for a span.
func (h *shelf) bytesIn(id int64, s span) (bytes int64) {
	for _, b := range h.blocksFrom(id, s.from) {
		if b.First >= s.to {
			break
		}
		bytes += b.bytesIn(s.from, s.to)
	}
	return bytes
}

// ranges returns each range that has blocks, from its first block to its last.
func (h *shelf) ranges() (list []Range) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for id, blocks := range h.byRange {
		r := Range{Topic: blocks[0].owner.Topic, Queue: blocks[0].owner.Queue, ID: id, First: blocks[0].First, Begin: math.MaxInt64}
		for _, b := range blocks {
			r.Next = b.Next
			if b.positions.First >= 0 {
				r.Begin = min(r.Begin, b.positions.First)
				r.End = max(r.End, b.positions.Last+1)
			}
		}
		list = append(list, r)
	}
	return list
}

// around returns the segments in use that may have the record at a physical offset.
func (h *shelf) around(position int64) (list []*segment) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for _, g := range h.segments {
		if g.first <= position && position <= g.last {
			list = append(list, g)
		}
	}
	return list
}
