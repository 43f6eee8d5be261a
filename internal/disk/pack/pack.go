// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pack

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	fileBytes   = 32 << 20  // from which a file is full
	bufferBytes = 256 << 10 // of records that are written together
	spareBytes  = 4 << 20   // of outdated records that are never worth a compaction
	cachedPages = 256
)

// location is where a record is. The zero value is no record.
type location struct {
	file, at uint32
	size     uint16
}

// cachedPage is the content of a record, which never changes.
type cachedPage struct {
	location
	content []byte
}

// Pack is a directory with streams. All methods of a Pack and of its streams may be called concurrently.
type Pack struct {
	fs                    vfs.FS
	dir                   string
	fileBytes, spareBytes int64
	cache                 [cachedPages]vsync.Pointer[cachedPage] // searches read a page several times

	writing        vsync.Mutex // held during each change
	synced         int64       // end of the synced records in the last file
	named          bool        // the name of the last file is synced
	total, current int64       // bytes of all records, and of those that are not outdated
	ends           []int64     // holds the end of the records of each file except the last

	removing vsync.RWMutex // read-locked from the look-up of a record until it is read

	mu      vsync.Mutex        // changes hold writing, too, so that either lock suffices for reading. It also guards the pages of the streams
	streams map[Name]*Stream   // those with pages
	further map[string][]int32 // the ids above 0 that the streams of a topic have had. Most topics have none
	files   []vfs.File
	first   uint32 // number of files[0]
	written int64  // end of the records in the last file
	buffer  []byte // records that follow
}

// Open reads the pack in a directory, which must exist. flag is os.O_RDWR or os.O_RDONLY. Open changes no file.
func Open(fsys vfs.FS, dir string, flag int) (*Pack, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var numbers []uint32
	for _, e := range entries {
		if n, ok := segment.ParseName(e.Name()); ok {
			numbers = append(numbers, uint32(n))
		}
	}
	slices.Sort(numbers)
	p := &Pack{fs: fsys, dir: dir, fileBytes: fileBytes, spareBytes: spareBytes, streams: map[Name]*Stream{}, further: map[string][]int32{}}
	for i, n := range numbers {
		if p.first = numbers[0]; i > 0 && (n != numbers[i-1]+1 || p.written == headerSize) {
			err = fmt.Errorf("%s is missing or empty: %w", p.path(n-1), ErrDamaged)
		} else {
			p.closeLastFile()
			err = p.load(n, flag)
		}
		if err != nil {
			return nil, errors.Join(err, p.Close())
		}
	}
	return p, nil
}

func (p *Pack) path(file uint32) string { return filepath.Join(p.dir, segment.Name(int64(file))) }

func (p *Pack) last() uint32 { return p.first + uint32(len(p.files)) - 1 }

// closeLastFile notes where the records of the last file end, before another file is added.
func (p *Pack) closeLastFile() {
	if len(p.files) > 0 {
		p.ends = append(p.ends, p.written)
	}
}

func (p *Pack) load(file uint32, flag int) error {
	f, err := p.fs.Open(p.path(file), flag)
	if err != nil {
		return err
	}
	p.files = append(p.files, f)
	// After a kill, the header may be only in the page cache. So the file does not count as synced.
	p.written, err = p.scan(file, func(r *record, at location) error {
		p.Stream(Name{string(r.topic), r.id}).setLocked(r.page, at, len(r.content) > 0)
		return nil
	})
	return err
}

// scan calls use for the synced records of a file, and returns their end.
func (p *Pack) scan(file uint32, use func(*record, location) error) (end int64, err error) {
	b, err := vfs.ReadFile(p.fs, p.path(file))
	if err != nil && !vfs.DataLost(err) {
		return 0, err
	}
	b, ok := syncedPart(b)
	if !ok || err != nil {
		return 0, p.damagedAt(location{file: file})
	}
	var r record
	for end = headerSize; end < int64(len(b)); {
		var size int
		r, size = decodeRecord(b[end:])
		at := location{file, uint32(end), uint16(size)}
		if size == 0 {
			return 0, p.damagedAt(at)
		}
		if err := use(&r, at); err != nil {
			return 0, err
		}
		end += int64(size)
	}
	return end, nil
}

func (p *Pack) damagedAt(l location) error {
	return fmt.Errorf("%s, byte %d: %w", p.path(l.file), l.at, ErrDamaged)
}

// Names returns the names of the streams that have pages, in the order in which their last pages are stored.
func (p *Pack) Names() []Name {
	p.mu.Lock()
	defer p.mu.Unlock()
	type placed struct {
		position uint64
		stream   *Stream
	}
	list := make([]placed, 0, len(p.streams))
	for _, s := range p.streams {
		list = append(list, placed{stream: s})
	}
	for i := range list { // in a loop of its own, the cache misses overlap
		pages := list[i].stream.pages
		list[i].position = uint64(pages[len(pages)-1].file)<<32 | uint64(pages[len(pages)-1].at)
	}
	slices.SortFunc(list, func(a, b placed) int { return cmp.Compare(a.position, b.position) })
	names := make([]Name, len(list))
	for i := range list {
		names[i] = list[i].stream.name
	}
	return names
}

func (p *Pack) cacheSlot(l location) *vsync.Pointer[cachedPage] {
	return &p.cache[l.at/recordFixed%cachedPages]
}

// Stream returns a stream, which may be empty. Of the results for one name, only the last may be changed.
func (p *Pack) Stream(name Name) *Stream {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.streams[name]; s != nil {
		return s
	}
	return &Stream{pack: p, name: name}
}

// RemoveTopic removes the pages of all streams of a topic.
func (p *Pack) RemoveTopic(topic string) error {
	p.writing.Lock()
	defer p.writing.Unlock()
	for _, id := range append([]int32{0}, p.further[topic]...) {
		if _, err := p.Stream(Name{topic, id}).removeFromLocked(0); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.further, topic)
	return nil
}

// Close closes the files without a Sync.
func (p *Pack) Close() error {
	p.writing.Lock()
	defer p.writing.Unlock()
	var errs []error
	for _, f := range p.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
