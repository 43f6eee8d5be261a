// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package history

import (
	"bufio"
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	fileName = "groupHistory.bin"

	sampleSeconds = 15
	// fullHorizon is the age in seconds from which on steps are merged, if memory is not short.
	fullHorizon = 24 * 60 * 60
	// maxBytes limits the encoded steps of all tracks.
	maxBytes = 32 << 20
	// thinSeconds is the time between two rounds of thinning, if memory is not short.
	thinSeconds = 60 * 60
	// A state record and a page get no further entry once they have these sizes.
	partBytes = 256 << 10
	pageBytes = 2 << 20
)

// Deps holds the dependencies of a History.
type Deps struct {
	Logger  *slog.Logger
	FS      vfs.FS
	Dir     string // the config directory
	Now     func() time.Time
	Offsets *offset.Table
	Term    *statelog.Term
	// HasSlaves reports whether a slave is connected to this master.
	HasSlaves func() bool
	// QueueRange returns the offsets of the stored messages of a queue.
	QueueRange func(topic string, queueID int32) (first, end int64)
}

// key names a track.
type key struct {
	group, topic string
	queue        int32
}

func compareKeys(a, b key) int {
	return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.topic, b.topic), cmp.Compare(a.queue, b.queue))
}

// History holds the tracks of a broker. All methods may be called concurrently.
type History struct {
	d        Deps
	file     *statefile.Table
	maxBytes int
	wake     chan struct{} // has an element if there may be something to save

	thinning  vsync.Mutex // guards the next two fields, and is taken before mu
	horizon   int64
	thinnedAt int64

	mu     vsync.Mutex
	tracks map[key]*track
	bytes  int // of all encoded steps
	// open has the steps that have not ended. It is nil unless this broker makes steps.
	open        map[key]step
	sampledAt   int64    // the second in which the last sample began
	inheritedAt int64    // the first value of sampledAt, which is about the last master's final sample
	hadSlaves   bool     // whether a sample has seen a slave, from which consumers may read
	unrecorded  [][]byte // the state records that Run has yet to write
}

// Open reads the history from its file. If that is damaged, the history starts empty.
func Open(d Deps) *History {
	h := &History{d: d, maxBytes: maxBytes, wake: make(chan struct{}, 1), horizon: fullHorizon, tracks: map[key]*track{}}
	h.file = statefile.NewTable(statefile.TableOptions{
		FS:     d.FS,
		Path:   filepath.Join(d.Dir, fileName),
		Logger: d.Logger,
		Strict: true,
		Encode: h.writeFile,
	})
	if _, err := h.file.Load(h.applyLocked, h.applyLocked); err != nil {
		d.Logger.Warn("cannot read the history of consumer groups, so earlier times cannot be replayed", "err", err)
		h.clearLocked()
	}
	return h
}

// Component returns the history as a part of the broker's state.
func (h *History) Component() state.Component {
	return state.Component{
		Name:    "history of groups",
		Kind:    statelog.History.Name,
		Apply:   h.apply,
		Page:    h.page,
		Restore: h.restore,
		Files:   []string{fileName},
		Derived: true,
		Flush: func() error {
			_ = h.file.Flush() // A failure must not keep the offsets from being saved. Run reports it.
			return nil
		},
		Backup: func(b *state.Backup) {
			if content := statefile.Encoded(h.writeFile); len(content) > 0 {
				b.Files[fileName] = content
			}
		},
		Close: func() error {
			if err := h.file.Complete(); err != nil {
				h.d.Logger.Warn("cannot save the history of consumer groups", "err", err)
			}
			return nil
		},
		Lead: func() error {
			h.begin()
			return nil
		},
		Run: h.run,
		RemoveTopic: func(name string) {
			if !protocol.IsLMQ(name) {
				h.remove(key{topic: name})
			}
		},
		RemoveGroup: func(name string, progress bool) {
			if progress {
				h.remove(key{group: name})
			}
		},
	}
}

// applyLocked applies a list of entries to the tracks.
func (h *History) applyLocked(entries []byte) error {
	list := decoder{rest: entries}
	for e := range list.entries() {
		if len(e.steps) == 0 {
			h.removeLocked(e.key)
		}
		steps := decoder{rest: e.steps}
		for s := range steps.steps() {
			t := h.tracks[e.key]
			if t == nil {
				t = &track{since: e.since}
				h.tracks[e.key] = t
			}
			h.bytes -= len(t.encoded)
			t.add(s)
			h.bytes += len(t.encoded)
		}
		if steps.err != nil {
			return steps.err
		}
	}
	return list.err
}

// removeLocked removes the tracks of the group or of the topic in a key. It reports whether there were any.
func (h *History) removeLocked(of key) (removed bool) {
	for k, t := range h.tracks {
		if k.group == of.group || k.topic == of.topic {
			h.bytes -= len(t.encoded)
			delete(h.tracks, k)
			delete(h.open, k)
			removed = true
		}
	}
	return removed
}

// remove is called for a deletion. A slave may get the last steps after the deletion, so the master records it too.
func (h *History) remove(of key) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.removeLocked(of) {
		h.storeLocked(appendEntry(nil, nil, &entry{key: of}))
	}
}

func (h *History) clearLocked() {
	clear(h.tracks)
	h.bytes = 0
	h.file.Replaced()
}

// apply applies a state record.
func (h *History) apply(entries []byte, _ int64) error {
	defer h.thin()
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.applyLocked(entries); err != nil {
		return err
	}
	h.file.Append(entries)
	return nil
}

// restore replaces the tracks with those of the master.
func (h *History) restore(pages [][]byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.tracks) > 0 {
		h.clearLocked()
	}
	for _, page := range pages {
		if len(page) > 0 {
			h.file.Replaced()
		}
		if err := h.applyLocked(page); err != nil {
			return err
		}
	}
	return nil
}

// keys returns the sorted keys of the tracks that are selected.
func (h *History) keys(selects func(key) bool) []key {
	h.mu.Lock()
	keys := slices.Collect(maps.Keys(h.tracks))
	h.mu.Unlock()
	keys = slices.DeleteFunc(keys, func(k key) bool { return !selects(k) })
	slices.SortFunc(keys, compareKeys)
	return keys
}

func everyKey(key) bool { return true }

// encodePart encodes the tracks of the first keys, and returns how many keys it has used.
func (h *History) encodePart(keys []key, size int) (part []byte, used int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var before *key
	for ; used < len(keys) && len(part) < size; used++ {
		if t := h.tracks[keys[used]]; t != nil {
			part = appendEntry(part, before, &entry{key: keys[used], since: t.since, steps: t.encoded})
			before = &keys[used]
		}
	}
	return part, used
}

func (h *History) writeFile(w *bufio.Writer) error {
	for keys := h.keys(everyKey); len(keys) > 0; {
		part, used := h.encodePart(keys, partBytes)
		_, _ = w.Write(part) // The writer keeps its first error.
		keys = keys[used:]
	}
	return nil
}

func (h *History) page(after string) (page []byte, next string) {
	const format = "%q %q %d"
	var last key
	_, _ = fmt.Sscanf(after, format, &last.group, &last.topic, &last.queue) // For the first page, the key stays empty.
	keys := h.keys(func(k key) bool { return compareKeys(k, last) > 0 })
	page, used := h.encodePart(keys, pageBytes)
	if used == len(keys) {
		return page, ""
	}
	last = keys[used-1]
	return page, fmt.Sprintf(format, last.group, last.topic, last.queue)
}

// thin merges old steps if that is due, or if they take too much memory. In the second case it makes room for a while.
func (h *History) thin() {
	h.thinning.Lock()
	defer h.thinning.Unlock()
	now := h.d.Now().Unix()
	tooLarge := h.size() > h.maxBytes && h.horizon > sampleSeconds
	if !tooLarge && now >= h.thinnedAt && now < h.thinnedAt+thinSeconds {
		return
	}
	h.thinnedAt = now
	for h.thinAll(now); h.size() > h.maxBytes/10*9 && h.horizon > sampleSeconds; h.thinAll(now) {
		h.horizon /= 2
	}
	if h.size() < h.maxBytes/3 {
		h.horizon = min(2*h.horizon, fullHorizon)
	}
}

func (h *History) thinAll(now int64) {
	for _, k := range h.keys(everyKey) {
		first, _ := h.d.QueueRange(k.topic, k.queue)
		_, commits := h.d.Offsets.Query(k.topic, k.group, k.queue)
		_, started := h.d.Offsets.Started(k.topic, k.group, k.queue)
		h.thinTrack(k, now, first, commits || started)
	}
}

// thinTrack thins one track. It removes the track once its messages are deleted, unless the group still uses the queue.
func (h *History) thinTrack(k key, now, first int64, used bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.tracks[k]
	if t == nil {
		return
	}
	h.bytes -= len(t.encoded)
	thin, deleted := t.thinned(now, h.horizon, first)
	if _, isOpen := h.open[k]; deleted && !used && !isOpen {
		delete(h.tracks, k)
		return
	}
	*t = thin
	h.bytes += len(t.encoded)
}

func (h *History) size() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.bytes
}
