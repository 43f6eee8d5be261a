// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"bufio"
	"cmp"
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/offset/skips"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// firstFlush is the time between the start and the first write of the file.
const firstFlush = 10 * time.Second

// file is the content of consumerOffset.json. groupTopicMap, which 5.x writes, too, is not read, because it can be
// computed from the offsets. With LMQ topics enabled, the file is lmqConsumerOffset.json, and lmqOffsetTable has the
// offsets of LMQ groups: a number per topic, because these topics have one queue. pendingResets, deletedTopics and
// generations, like resetIds and skips, are not read by Java brokers and are omitted if they are empty.
type file struct {
	DataVersion     protocol.DataVersion       `json:"dataVersion"`
	OffsetTable     map[string]map[int32]int64 `json:"offsetTable"`
	LMQTable        map[string]int64           `json:"lmqOffsetTable"`
	PullOffsetTable map[string]map[int32]int64 `json:"pullOffsetTable"`
	PendingResets   map[string]map[int32]int64 `json:"pendingResets"`
	DeletedTopics   deletedTopics              `json:"deletedTopics"`
	Generations     map[string]int64           `json:"generations"`
	ResetIDs        []int64                    `json:"resetIds"`
	Skips           *skips.Part                `json:"skips,omitempty"`
	LogOffset       *int64                     `json:"stateLogOffset"` // see Options.LogOffset
}

// Open reads the offsets from o.Path.
func Open(o Options) (*Table, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.FS = cmp.Or(o.FS, vfs.OS)
	t := &Table{o: o, version: protocol.NewDataVersion(o.Now()), changed: make(chan struct{}, 1), logOffset: -1}
	t.unrecorded.bit, t.unsaved.bit, t.uncounted.bit, t.unreported.bit = 1, 2, 4, 8
	t.clear()
	t.file = t.fileAt(o.Path, o.Sync)
	found, err := t.load(t.file, o.Path)
	if found && o.Before != "" {
		t.setAsideOtherFile()
	} else if err == nil && o.Before != "" {
		found, err = t.adoptOtherFile()
	}
	if err != nil {
		return nil, err
	}
	if !found {
		t.missing()
	}
	return t, nil
}

func (t *Table) fileAt(path string, beforeSave func() error) *statefile.Table {
	return statefile.NewTable(statefile.TableOptions{
		FS: t.o.FS, Path: path, Logger: t.o.Logger, BeforeSave: beforeSave, AllowJournal: t.o.AllowJournal,
		Encode: func(w *bufio.Writer) error {
			t.writeFile(w, t.savingAt)
			return nil
		},
	})
}

// addDeletedLocked adds a deleted topic of a file.
func (t *Table) addDeletedLocked(topic string, d deletedTopic) {
	for group, queues := range d.Groups {
		t.addReaderLocked(topic, group, min(queues, protocol.MaxQueues))
	}
	if marked, ok := t.deleted[topic]; ok {
		marked.LogEnd = d.LogEnd
		t.deleted[topic] = marked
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

// missing logs a warning if there is no file of offsets although the directory has topics or groups. Then this is not a
// new broker, and all groups start again. Other state files prove nothing: a new broker writes some before it opens the offsets.
func (t *Table) missing() {
	t.dirty.Store(true)
	files, err := t.o.FS.ReadDir(filepath.Dir(t.o.Path))
	if err == nil && slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == "topics.json" || f.Name() == "subscriptionGroup.json" }) {
		t.o.Logger.Warn("consumer offsets are missing although there are other state files: all groups start again", "file", t.o.Path)
	}
}

// maxKey is the length of the longest key, which is that of a broadcasting group.
const maxKey = keySize + len(protocol.BroadcastSuffix)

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

// Flush saves the changes. Call it after changes by an administrator, which must not wait for Run.
func (t *Table) Flush() error { return t.save(t.file.Flush) }

// Complete is like Flush, but leaves the whole table in the file, for programs that do not read its journal.
func (t *Table) Complete() error { return t.save(t.file.Complete) }

func (t *Table) save(write func() error) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	at := int64(-1)
	if t.o.LogOffset != nil {
		at = t.o.LogOffset() // before the table is read
	}
	if t.dirty.Swap(false) || (at >= 0) != (t.logOffset >= 0) || at < t.logOffset || at-t.logOffset >= maxReplay {
		t.savingAt = at
		t.appendChanges(at)
	} else {
		t.savingAt = t.logOffset
	}
	if err := write(); err != nil {
		t.relistUnsaved()
		t.dirty.Store(true)
		return err
	}
	t.saving.Store(nil)
	t.logOffset = t.savingAt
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

// isLMQ reports whether an entry belongs to lmqOffsetTable.
func (t *Table) isLMQ(e *entry) bool {
	return t.o.LMQ && protocol.IsLMQ(e.group) && protocol.IsLMQ(e.topic)
}
