// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/nametable"
	"github.com/goddard-mq/goddard/internal/broker/versioned"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// firstFlush is the time between the start and the first write of the file.
const firstFlush = 10 * time.Second

// file is the content of consumerOffset.json. groupTopicMap, which 5.x writes, too, is not read, because it can be
// computed from the offsets. With LMQ topics enabled, the file is lmqConsumerOffset.json, and lmqOffsetTable has the
// offsets of LMQ groups: a number per topic, because these topics have one queue. pendingResets, deletedTopics and
// generations are not read by Java brokers and are omitted if they are empty.
type file struct {
	DataVersion     protocol.DataVersion       `json:"dataVersion"`
	OffsetTable     map[string]map[int32]int64 `json:"offsetTable"`
	LMQTable        map[string]int64           `json:"lmqOffsetTable"`
	PullOffsetTable map[string]map[int32]int64 `json:"pullOffsetTable"`
	PendingResets   map[string]map[int32]int64 `json:"pendingResets"`
	DeletedTopics   deletedTopics              `json:"deletedTopics"`
	Generations     map[string]int64           `json:"generations"`
	LogOffset       *int64                     `json:"stateLogOffset"` // see Options.LogOffset
}

// Open reads the offsets from o.Path.
func Open(o Options) (*Table, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.FS = cmp.Or(o.FS, vfs.OS)
	t := &Table{
		o: o, entries: nametable.New[entry](), version: protocol.NewDataVersion(o.Now()),
		groups: map[string]map[string]*entry{}, topics: map[string]map[string]*entry{}, deleted: deletedTopics{}, changed: make(chan struct{}, 1),
		logOffset: -1,
	}
	complete := func(c *file) bool { return c.OffsetTable != nil }
	f := versioned.File{FS: o.FS, Path: o.Path, Logger: o.Logger, Content: "consumer offsets"}
	content, err := versioned.Read(f, complete)
	if content != nil && o.Before != "" {
		t.setAsideOtherFile()
	} else if err == nil && o.Before != "" {
		f.Path = o.Before
		if content, err = versioned.Read(f, complete); content != nil {
			o.Logger.Info("consumer offsets are stored in another file from now on", "file", o.Path, "before", o.Before)
			t.touch()
			err = moveFile(o.FS, o.Before, o.Path)
		}
	}
	if err != nil {
		return nil, err
	}
	if content == nil {
		t.missing()
		return t, nil
	}
	t.version = content.DataVersion
	if content.LogOffset != nil {
		t.logOffset = *content.LogOffset
	}
	var invalid nametable.Names
	for key, offsets := range content.OffsetTable {
		if e := t.addKey(key, &invalid); e != nil && offsets != nil {
			e.committed = offsets
		}
	}
	for key, offset := range content.LMQTable {
		if e := t.addKey(key, &invalid); e != nil {
			e.committed[0] = offset
		}
	}
	for key, offsets := range content.PullOffsetTable {
		if e := t.addKey(key, &invalid); e != nil {
			e.pulled = make(map[int32]*pull, len(offsets))
			for queue, offset := range offsets {
				e.pulled[queue] = &pull{offset: offset}
			}
		}
	}
	for key, resets := range content.PendingResets {
		if e := t.addKey(key, &invalid); e != nil {
			e.reset = resets
			t.pending.Add(int64(len(resets)))
		}
	}
	t.addDeletedLocked(content.DeletedTopics)
	t.generations.setLocked(content.Generations)
	if invalid.Len() > 0 {
		t.touch() // they leave the file with its next write
		f.WarnInvalid(&invalid)
	}
	return t, nil
}

// addDeletedLocked adds deleted topics of a file.
func (t *Table) addDeletedLocked(deleted deletedTopics) {
	for topic, d := range deleted {
		for group, queues := range d.Groups {
			t.deleted.add(topic, group, min(queues, protocol.MaxQueues))
		}
		if marked, ok := t.deleted[topic]; ok {
			marked.LogEnd = d.LogEnd
			t.deleted[topic] = marked
		}
	}
}

// LogOffset returns the physical offset below which the table contained all state records when the file was written last, or
// -1.
func (t *Table) LogOffset() int64 {
	t.writing.Lock()
	defer t.writing.Unlock()
	return t.logOffset
}

// maxReplay is how much of the log a start reads again at most because nothing else has changed the table, bytes.
const maxReplay = 64 << 20

// missing logs a warning if there is no file of offsets although the directory has other state files. Then this is not a
// new broker, and all groups start again.
func (t *Table) missing() {
	t.dirty.Store(true)
	files, err := t.o.FS.ReadDir(filepath.Dir(t.o.Path))
	if err == nil && slices.ContainsFunc(files, func(f fs.DirEntry) bool { return filepath.Ext(f.Name()) == ".json" }) {
		t.o.Logger.Warn("consumer offsets are missing although there are other state files: all groups start again", "file", t.o.Path)
	}
}

// maxKey is the length of the longest key, which is that of a broadcasting group.
const maxKey = keySize + len(broadcastSuffix)

// addKey returns the entry of a key of the file. If the names in the key are not valid, it returns nil and adds the key
// to invalid.
func (t *Table) addKey(key string, invalid *nametable.Names) *entry {
	topic, group, ok := strings.Cut(key, string(separator))
	if !ok || len(key) > maxKey || !nametable.ValidTopic(topic) {
		invalid.Add(key)
		return nil
	}
	return t.add(topic, group)
}

// Run writes the file every FlushInterval if it lacks a change. When ctx ends, it writes the file again and returns the
// error of that.
func (t *Table) Run(ctx context.Context) error {
	interval := func() time.Duration { return firstFlush }
	failed := false
	for sleep.Interval(ctx, interval) {
		switch err := t.Flush(); {
		case err != nil && !failed:
			t.o.Logger.Error("consumer offsets cannot be saved; after a crash groups receive messages again", "err", err)
			failed = true
		case err == nil && failed:
			t.o.Logger.Info("consumer offsets can be saved again", "file", t.o.Path)
			failed = false
		}
		interval = t.o.FlushInterval
	}
	return t.Flush()
}

// Flush writes the file if it lacks a change. Call it after changes by an administrator, which must not wait for Run.
func (t *Table) Flush() error {
	t.writing.Lock()
	defer t.writing.Unlock()
	at := int64(-1)
	if t.o.LogOffset != nil {
		at = t.o.LogOffset() // before the table is read
	}
	if !t.dirty.Swap(false) && (at >= 0) == (t.logOffset >= 0) && at >= t.logOffset && at-t.logOffset < maxReplay {
		return nil
	}
	_, content := t.File(at)
	err := error(nil)
	if t.o.Sync != nil {
		err = t.o.Sync()
	}
	if err == nil {
		err = statefile.Write(t.o.FS, t.o.Path, content)
	}
	if err != nil {
		t.dirty.Store(true)
		return err
	}
	t.logOffset = at
	return nil
}

// FlushUpTo calls Flush if a start would apply state records below a physical offset. It reports whether a start needs none of them.
func (t *Table) FlushUpTo(end int64) bool {
	needed := func() bool { at := t.LogOffset(); return 0 <= at && at < end }
	if !needed() {
		return true
	}
	t.dirty.Store(true)
	return t.Flush() == nil && !needed() // the periodic flush logs the error
}

// Encode returns all offsets as the body of the response to GET_ALL_CONSUMER_OFFSET (43): sorted, one key per line,
// queue ids as bare numbers. Its pullOffsetTable is empty, because Java slaves cannot decode a full one.
func (t *Table) Encode() []byte { return t.encode(false) }

// encode returns all offsets. The file also has the pulled offsets, and the tables that only this server reads: pending resets,
// deleted topics and generations.
func (t *Table) encode(file bool) []byte {
	deleted := t.copyDeleted()
	entries := t.sorted()
	b := append([]byte(nil), `{"dataVersion":`...)
	b = javajson.Append(b, t.Version(), javajson.Bare)
	b = append(b, ",\n\"groupTopicMap\":"...)
	b = javajson.Append(b, t.groupTopics(), javajson.Bare)
	b = append(b, ",\n\"offsetTable\":"...)
	b = appendOffsets(b, entries, func(e *entry) map[int32]int64 {
		if t.isLMQ(e) {
			return nil
		}
		return e.committed
	}, func(offset int64) int64 { return offset })
	if t.o.LMQ {
		b = append(b, ",\n\"lmqOffsetTable\":"...)
		b = t.appendLMQ(b, entries)
	}
	if !file {
		return append(b, ",\n\"pullOffsetTable\":{}}\n"...)
	}
	b = append(b, ",\n\"pullOffsetTable\":"...)
	b = appendOffsets(b, entries, func(e *entry) map[int32]*pull { return e.pulled }, func(p *pull) int64 { return p.offset })
	if t.pending.Load() > 0 {
		b = append(b, ",\n\"pendingResets\":"...)
		b = appendOffsets(b, entries, func(e *entry) map[int32]int64 { return e.reset }, func(offset int64) int64 { return offset })
	}
	// Meanwhile topics may have been deleted, or created again. One that is in this table too long does no harm;
	// without it groups would miss messages.
	if maps.Copy(deleted, t.copyDeleted()); len(deleted) > 0 {
		b = append(b, ",\n\"deletedTopics\":"...)
		b = javajson.Append(b, deleted, javajson.Bare)
	}
	if all := t.generations.all(); len(all) > 0 {
		b = append(b, ",\n\"generations\":"...)
		b = javajson.Append(b, all, javajson.Bare)
	}
	return append(b, "}\n"...)
}

// sorted returns the entries in the order of topics and groups.
func (t *Table) sorted() (entries []*entry) {
	t.entries.Each(func(_ string, e *entry) bool {
		entries = append(entries, e)
		return true
	})
	slices.SortFunc(entries, func(a, b *entry) int { return a.compare(b.topic, b.group) })
	return entries
}

func (e *entry) compare(topic, group string) int {
	return cmp.Or(strings.Compare(e.topic, topic), strings.Compare(e.group, group))
}

func (t *Table) groupTopics() map[string][]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := make(map[string][]string, len(t.groups))
	for group, topics := range t.groups {
		for topic, e := range topics {
			if e.used() && !t.isLMQ(e) {
				m[group] = append(m[group], topic)
			}
		}
		slices.Sort(m[group])
	}
	return m
}

func appendOffsets[V any](b []byte, entries []*entry, of func(*entry) map[int32]V, offset func(V) int64) []byte {
	b = append(b, '{')
	var queues []int32
	first := true
	for _, e := range entries {
		e.mu.Lock()
		offsets := of(e)
		if len(offsets) == 0 || e.gone {
			e.mu.Unlock()
			continue
		}
		if !first {
			b = append(b, ',')
		}
		first = false
		b = append(b, '\n')
		b = javajson.Append(b, e.topic+string(separator)+e.group, javajson.Bare)
		b = append(b, ":{"...)
		queues = slices.AppendSeq(queues[:0], maps.Keys(offsets))
		slices.Sort(queues)
		for i, q := range queues {
			if i > 0 {
				b = append(b, ',')
			}
			b = strconv.AppendInt(b, int64(q), 10)
			b = append(b, ':')
			b = strconv.AppendInt(b, offset(offsets[q]), 10)
		}
		e.mu.Unlock()
		b = append(b, '}')
	}
	return append(b, '}')
}

// isLMQ reports whether an entry belongs to lmqOffsetTable.
func (t *Table) isLMQ(e *entry) bool {
	return t.o.LMQ && protocol.IsLMQ(e.group) && protocol.IsLMQ(e.topic)
}

// appendLMQ appends lmqOffsetTable.
func (t *Table) appendLMQ(b []byte, entries []*entry) []byte {
	b = append(b, '{')
	first := true
	for _, e := range entries {
		if !t.isLMQ(e) {
			continue
		}
		e.mu.Lock()
		offset, ok := e.committed[0]
		ok = ok && !e.gone
		e.mu.Unlock()
		if !ok {
			continue
		}
		if !first {
			b = append(b, ',')
		}
		first = false
		b = append(b, '\n')
		b = javajson.Append(b, e.topic+string(separator)+e.group, javajson.Bare)
		b = append(b, ':')
		b = strconv.AppendInt(b, offset, 10)
	}
	return append(b, '}')
}

// File returns the name of the file and its present content. at is the physical offset below which the state files contain the state
// records, or -1.
func (t *Table) File(at int64) (name string, content []byte) {
	content = t.encode(true)
	if at >= 0 {
		content = append(content[:len(content)-len("}\n")], fmt.Sprintf(",\n\"stateLogOffset\":%d}\n", at)...)
	}
	return filepath.Base(t.o.Path), content
}
