// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package producers

import (
	"cmp"
	"encoding/binary"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/sequence"
)

const (
	// Lifetime is how long the table keeps a producer after its last message. It is Kafka's producer.id.expiration.ms.
	Lifetime = 24 * time.Hour
	// MaxEntries limits the pairs of a producer and a queue. Beyond it, the tenth that has been idle longest is forgotten.
	MaxEntries = 50_000
	// maxRuns limits the runs of an entry. A producer has at most five unacknowledged batches for a queue.
	maxRuns = 8
	// maxRunLength keeps a run much shorter than the circle of the numbers.
	maxRunLength = 1 << 26
)

// Log is the part of *store.Store that a Table uses.
type Log interface {
	LogEnd() int64
	Released() int64
	Sync() error
	Outcome(physicalOffset int64) (store.Status, error)
	Read(dst []byte, r *store.ReadRequest) ([]byte, store.ReadResult)
}

// Recorder is the part of *state.State that makes the next start read the end of the log again.
type Recorder interface {
	Replayed() bool
	StartRecording() error
}

// Deps holds the dependencies of a Table. Only Clock may be nil.
type Deps struct {
	Logger   *slog.Logger
	FS       vfs.FS
	Path     string
	Format   *dataformat.Gate
	Log      Log
	Recorder Recorder
	Clock    store.Clock
}

// Table holds the newest numbers of each producer in each queue. Its methods may be called concurrently.
type Table struct {
	d       Deps
	file    *statefile.Table
	saving  vsync.Mutex   // is held while changes are collected and written, so that they keep their order
	changed chan struct{} // has an element after the first change that the file lacks

	mu      vsync.Mutex
	entries map[key]*entry // is nil before Open
	recent  *entry         // has got the last message, or is nil; it saves the lookups for the rest of a batch
	// unsaved has the entries whose changes the file lacks. A forgotten entry precedes a new one with the same key.
	unsaved []*entry
	// replaced is true if the file lacks changes that unsaved does not list.
	replaced bool
	crowded  faultlog.Fault
	// appending has the producers and queues for which a master waits for the result of an append.
	appending map[key]bool
	// unsettled is the physical offset below which the log may have sequenced messages that are not readable yet.
	unsettled int64
}

type key struct {
	topic    string
	queueID  int32
	producer int64
}

// entry is what a queue has stored of one producer.
type entry struct {
	Topic    string `json:"topic"`
	QueueID  int32  `json:"queueId"`
	Producer int64  `json:"producer"`
	Epoch    int16  `json:"epoch"`
	Stored   int64  `json:"stored"` // is the store time of the newest message, in Unix milliseconds
	Runs     []run  `json:"runs"`   // has the newest run last, and is empty only if the entry is forgotten

	listed bool // is true while the entry is in Table.unsaved
}

// run is a series of messages whose numbers and queue offsets both follow each other.
type run struct {
	Number int32 `json:"number"` // is that of the first message
	Offset int64 `json:"offset"` // is the queue offset of the first message
	Count  int32 `json:"count"`
	Last   int64 `json:"last"` // is the physical offset of the last message
}

func (r *run) next() int32 { return sequence.Add(r.Number, r.Count) }

func (e *entry) key() key { return key{e.Topic, e.QueueID, e.Producer} }

func (e *entry) newest() *run { return &e.Runs[len(e.Runs)-1] }

// New returns a table that ignores all messages until Open is called.
func New(d Deps) *Table {
	t := &Table{d: d, changed: make(chan struct{}, 1), appending: map[key]bool{}}
	t.file = statefile.NewTable(statefile.TableOptions{
		FS:     journalPolicy{d.FS, t},
		Path:   d.Path,
		Logger: d.Logger,
		Encode: t.writeFile,
		// After a power cut, the table would have to forget each run that reaches beyond the end of the log.
		BeforeSave: d.Log.Sync,
	})
	return t
}

// Arrived adds a message that has become readable. For a message that is not sequenced, it only tests one bit.
func (t *Table) Arrived(a store.Arrival) {
	if len(a.Record) < message.PosSysFlag+4 || int32(binary.BigEndian.Uint32(a.Record[message.PosSysFlag:]))&message.FlagSequenced == 0 {
		return
	}
	var r message.Record
	if _, err := message.DecodeRecord(a.Record, &r, false); err == nil {
		t.Add(&r)
	}
}

// Add adds a readable message if it is sequenced. It ignores one that the table has already.
func (t *Table) Add(r *message.Record) {
	if r.SysFlag&message.FlagSequenced == 0 {
		return
	}
	id, ok := sequence.Of(r.Properties)
	if !ok {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.recent
	if e == nil || e.Producer != id.Producer || e.QueueID != r.QueueID || e.Topic != string(r.Topic) {
		k := key{string(r.Topic), r.QueueID, id.Producer}
		if e = t.entries[k]; e == nil {
			t.beginLocked(k, id, r)
			return
		}
		t.recent = e
	}
	newest := e.newest()
	switch {
	case r.PhysicalOffset <= newest.Last:
		return
	case id.Epoch != e.Epoch:
		e.Epoch, e.Runs = id.Epoch, []run{runOf(id, r)}
	case id.Number == newest.next() && r.QueueOffset == newest.Offset+int64(newest.Count) && newest.Count < maxRunLength:
		newest.Count++
		newest.Last = r.PhysicalOffset
	default:
		e.Runs = append(slices.Delete(e.Runs, 0, max(len(e.Runs)-maxRuns+1, 0)), runOf(id, r))
	}
	e.Stored = r.StoreTimestamp
	t.changedLocked(e)
}

// changedLocked notes that the file lacks a change of an entry.
func (t *Table) changedLocked(e *entry) {
	if e.listed || t.replaced {
		return
	}
	if len(t.unsaved) == 0 {
		background.Notify(t.changed)
	}
	e.listed = true
	t.unsaved = append(t.unsaved, e)
	t.replaced = len(t.unsaved) > MaxEntries // This limits the memory of forgotten entries.
}

func runOf(id sequence.ID, r *message.Record) run {
	return run{Number: id.Number, Offset: r.QueueOffset, Count: 1, Last: r.PhysicalOffset}
}

// beginLocked adds the first message of a producer in a queue.
func (t *Table) beginLocked(k key, id sequence.ID, r *message.Record) {
	// The broker's copies of a message, such as retries and dead letters, keep its flag.
	isCopy := strings.HasPrefix(k.topic, "%") || protocol.IsSystemTopic(k.topic)
	if t.entries == nil || isCopy {
		return
	}
	e := &entry{
		Topic:    k.topic,
		QueueID:  k.queueID,
		Producer: k.producer,
		Epoch:    id.Epoch,
		Stored:   r.StoreTimestamp,
		Runs:     []run{runOf(id, r)},
	}
	t.entries[k] = e
	t.changedLocked(e)
	t.limitLocked()
}

// limitLocked forgets the oldest entries if there are more than MaxEntries.
func (t *Table) limitLocked() {
	if len(t.entries) <= MaxEntries {
		return
	}
	all := slices.SortedFunc(maps.Values(t.entries), byAge)
	excess := len(all) - MaxEntries*9/10
	kept := all[excess]
	for _, e := range all[:excess] {
		t.forgetLocked(e)
	}
	t.crowded.Failed(t.d.Logger, slog.LevelWarn, "idle idempotent producers are forgotten early, because there are too many: "+
		"let applications keep their producers", "limit", MaxEntries, "idle_since", time.UnixMilli(kept.Stored))
}

// byAge orders entries by their newest messages. No two entries are equal.
func byAge(a, b *entry) int { return cmp.Compare(a.newest().Last, b.newest().Last) }

// forgetLocked removes an entry.
func (t *Table) forgetLocked(e *entry) {
	delete(t.entries, e.key())
	e.Runs = nil
	t.recent = nil
	t.changedLocked(e)
}

// Cut forgets the runs that reach a physical offset, because other messages will follow there. It does not fail.
func (t *Table) Cut(end int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.entries {
		if e.newest().Last < end {
			continue
		}
		e.Runs = slices.DeleteFunc(e.Runs, func(r run) bool { return r.Last >= end })
		t.changedLocked(e)
		if len(e.Runs) == 0 {
			t.forgetLocked(e)
		}
	}
	return nil
}

// Lead prepares the table of a new master. It does not fail.
func (t *Table) Lead() error {
	end := t.d.Log.LogEnd()
	t.mu.Lock()
	t.unsettled = end
	t.mu.Unlock()
	return t.Cut(end)
}
