// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package delay

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// table is the content of delayOffset.json: the offset of the next message to deliver of each level. Levels that never
// delivered a message are absent (RocketMQ: DelayOffsetSerializeWrapper).
type table struct {
	DataVersion protocol.DataVersion `json:"dataVersion"`
	OffsetTable map[int32]int64      `json:"offsetTable"`
	// LogOffset is a position in the commit log. Messages that were delivered after this table was saved are all stored at or
	// after this position. The field is set only on a broker that writes state records, such as one with replicas.
	LogOffset int64 `json:"logOffset,omitempty"`
}

// progress is the table in memory and its file.
type progress struct {
	fs      vfs.FS
	path    string
	step    func() int64  // changes per data version
	changed chan struct{} // holds one element after a change

	mu      vsync.Mutex
	table   table
	updates int64 // since the last data version
	changes int64
	dirty   bool
	batches map[int]batch // that are being delivered, by level

	writing vsync.Mutex // one write of the file at a time
}

// openProgress reads the file at path. from is the file that was read: path, its backup, or "" if there is neither.
func openProgress(fsys vfs.FS, path string, step func() int64) (p *progress, from string, err error) {
	p = &progress{fs: fsys, path: path, step: step, changed: make(chan struct{}, 1)}
	from, err = statefile.Load(fsys, path, func(b []byte) (err error) {
		p.table, err = parseTable(b)
		return err
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		p.table = table{DataVersion: protocol.NewDataVersion(time.Now())}
	case err != nil:
		return nil, "", fmt.Errorf("read the progress of delayed messages: %w", err)
	}
	if p.table.OffsetTable == nil {
		p.table.OffsetTable = map[int32]int64{}
	}
	return p, from, nil
}

// batch is a run of messages of a level that are delivered together.
type batch struct {
	end       int64 // queue offset
	logOffset int64 // physical offset of the end of the log when the delivery began
}

func parseTable(b []byte) (t table, err error) {
	if err := javajson.Unmarshal(b, &t); err != nil {
		return t, err
	}
	if t.OffsetTable == nil { // every server writes it; without it all messages would be delivered again
		return t, errors.New("there is no offsetTable")
	}
	for level, offset := range t.OffsetTable {
		if level < 1 || offset < 0 {
			return t, fmt.Errorf("level %d has offset %d", level, offset)
		}
	}
	return t, nil
}

// position is the progress of one level (redelivery.Position).
type position struct {
	progress *progress
	level    int
}

func (p position) Load() int64        { return p.progress.offset(p.level) }
func (p position) Store(offset int64) { p.progress.set(p.level, offset) }

// offset returns the offset of the next message to deliver of a level.
func (p *progress) offset(level int) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table.OffsetTable[int32(level)]
}

// levels returns the levels that have a queue or are in the table. Another master, or this one before a restart, may have had more levels
// than messageDelayLevel has now.
func (p *progress) levels(st redelivery.Store) []int {
	var list []int
	for _, id := range st.QueueIDs(protocol.TopicSchedule) {
		list = append(list, int(id)+1)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for n := range p.table.OffsetTable {
		list = append(list, int(n))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// set sets the offset of the next message to deliver of a level. It may be lower than before.
func (p *progress) set(level int, offset int64) {
	p.mu.Lock()
	p.table.OffsetTable[int32(level)] = offset
	p.dirty = true
	p.changes++
	if p.updates++; p.updates >= p.step() {
		p.updates = 0
		p.table.DataVersion.Advance(time.Now(), 0)
	}
	p.mu.Unlock()
	p.notify()
}

// begin is called before the messages of a level up to a queue offset are delivered.
func (p *progress) begin(level int, end, logOffset int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if before, ok := p.batches[level]; ok && p.table.OffsetTable[int32(level)] < before.end { // a part of it is left
		end, logOffset = max(end, before.end), before.logOffset
	}
	if p.batches == nil {
		p.batches = map[int]batch{}
	}
	p.batches[level] = batch{end, logOffset}
}

// encodeFor returns the table with LogOffset for a broker group. released is the physical offset below which all
// messages are in their queues.
func (p *progress) encodeFor(released int64) []byte {
	p.mu.Lock()
	for level, b := range p.batches {
		if p.table.OffsetTable[int32(level)] < b.end {
			released = min(released, b.logOffset)
		}
	}
	p.dirty = p.dirty || p.table.LogOffset == 0 && released > 0 // without it, the next start does not look for later deliveries
	p.table.LogOffset = released
	p.mu.Unlock()
	return p.encode()
}

// notify wakes the scheduler, which saves the progress.
func (p *progress) notify() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// encode returns the table as JSON, as in the file.
func (p *progress) encode() []byte {
	p.mu.Lock()
	t := p.table
	t.OffsetTable = maps.Clone(t.OffsetTable)
	p.mu.Unlock()
	return javajson.Marshal(&t, javajson.Bare)
}

// persist writes the file if the table has changed since the last time. sync is called after the table was read and before the file
// is written. It must wait until all delivered messages are on disk.
func (p *progress) persist(sync func() error) error {
	p.writing.Lock()
	defer p.writing.Unlock()
	p.mu.Lock()
	dirty := p.dirty
	p.dirty = false
	p.mu.Unlock()
	if !dirty {
		return nil
	}
	text := p.encode()
	err := sync()
	if err == nil {
		err = statefile.Write(p.fs, p.path, text)
	}
	if err != nil {
		p.mu.Lock()
		p.dirty = true
		p.mu.Unlock()
		p.notify() // try again
		return fmt.Errorf("save the progress of delayed messages: %w", err)
	}
	return nil
}
