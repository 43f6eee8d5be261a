// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package producers

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/sequence"
)

const path = "/config/producers.json"

// queue is a log with one queue, in which the physical offset of a record is its queue offset.
type queue struct {
	*Table
	t        *testing.T
	disk     *faultfs.Disk
	format   *dataformat.Gate
	now      time.Time
	records  []message.Record
	unseen   int64 // is the number of records at the end that are not readable yet
	expired  int64 // is the offset of the first record that can be read
	appended int   // counts the results that were passed on
}

func newQueue(t *testing.T) *queue {
	t.Parallel()
	q := &queue{t: t, disk: faultfs.NewDisk(), now: time.Unix(1e9, 0)}
	q.must(vfs.CreateDir(q.disk, "/config"))
	q.open()
	return q
}

func (q *queue) open() {
	clock := store.ClockOf(func() time.Time { return q.now })
	if q.format == nil {
		q.finish(dataformat.Current)
	}
	q.Table = New(Deps{Logger: slog.New(slog.DiscardHandler), FS: q.disk, Path: path, Format: q.format, Log: q, Recorder: q, Clock: clock})
	q.must(q.Open())
}

// finish sets the format to which the upgrade is finished at the next open.
func (q *queue) finish(format int) {
	var err error
	q.format, err = dataformat.Open(dataformat.Options{FS: q.disk, Root: "/"})
	q.must(err)
	q.format.Finish(format)
}

func (q *queue) must(err error) {
	q.t.Helper()
	if err != nil {
		q.t.Fatal(err)
	}
}

func (q *queue) LogEnd() int64                       { return int64(len(q.records)) }
func (q *queue) Released() int64                     { return q.LogEnd() - q.unseen }
func (q *queue) Outcome(int64) (store.Status, error) { return store.OK, nil }
func (q *queue) Sync() error                         { return nil }
func (q *queue) Replayed() bool                      { return true }
func (q *queue) StartRecording() error               { return nil }

func (q *queue) Read(dst []byte, r *store.ReadRequest) ([]byte, store.ReadResult) {
	if r.Offset < q.expired {
		return dst, store.ReadResult{Status: store.OffsetTooSmall}
	}
	return message.AppendRecord(dst, &q.records[r.Offset]), store.ReadResult{Status: store.Found}
}

// sender counts the results of appends.
type sender struct{ q *queue }

func (s sender) Appended(*store.Appended) { s.q.appended++ }
func (s sender) Flush()                   {}

// store makes n messages readable, which begin with an id.
func (q *queue) store(id sequence.ID, n int) {
	for range n {
		r := message.Record{
			Topic: []byte("t"), SysFlag: message.FlagSequenced, QueueOffset: q.LogEnd(), PhysicalOffset: q.LogEnd(),
			StoreTimestamp: q.now.UnixMilli(), Body: fmt.Append(nil, id.Number),
			Properties: message.AppendProperty(nil, message.PropUniqueKey, string(id.Append(nil))),
		}
		q.records = append(q.records, r)
		q.Add(&r)
		id.Number = sequence.Add(id.Number, 1)
	}
}

func numbered(number int32) *Batch {
	return &Batch{Topic: "t", First: sequence.ID{Producer: 7, Epoch: 1, Number: number}, Body: fmt.Append(nil, number)}
}

func (b *Batch) with(change func(*Batch)) *Batch {
	change(b)
	return b
}

func mayOvertake(b *Batch) { b.MayOvertake = true }

// want checks the verdict on a batch. The zero Repeat stands for a new batch.
func (q *queue) want(b *Batch, repeat Repeat, refusal error) {
	q.t.Helper()
	once, got, err := q.Admit(b, sender{q})
	if got != repeat || !errors.Is(err, refusal) || (once != nil) != (repeat == Repeat{} && refusal == nil) {
		q.t.Fatalf("%+v: got %v, %+v, %v; want %+v, %v", b, once, got, err, repeat, refusal)
	}
	if once != nil {
		once.Cancel()
	}
}

func TestVerdicts(t *testing.T) {
	q := newQueue(t)
	q.want(numbered(5), Repeat{}, nil)
	q.want(numbered(5).with(mayOvertake), Repeat{}, sequence.ErrOvertakes)
	q.store(numbered(5).First, 3)
	q.store(sequence.ID{Producer: 8}, 1)
	q.store(numbered(8).First, 2)

	q.want(numbered(10).with(mayOvertake), Repeat{}, nil)
	q.want(numbered(11).with(mayOvertake), Repeat{}, sequence.ErrOvertakes)
	q.want(numbered(11), Repeat{}, nil)
	q.want(numbered(6).with(mayOvertake), Repeat{Offset: 1, Count: 2}, nil)
	q.want(numbered(8), Repeat{Offset: 4, Count: 2}, nil)
	q.want(numbered(4), Repeat{}, sequence.ErrOutdated)
	q.want(numbered(8).with(func(b *Batch) { b.Inline = true }), Repeat{}, ErrUndecided)
	q.want(numbered(8).with(func(b *Batch) { b.First.Epoch = 0 }), Repeat{}, sequence.ErrOutdated)
	for _, other := range []func(*Batch){
		func(b *Batch) { b.First.Epoch = 2 },
		func(b *Batch) { b.QueueID = 1 },
		func(b *Batch) { b.Since = 6 },
		func(b *Batch) { b.Body = []byte("another message with this number") },
	} {
		q.want(numbered(8).with(other), Repeat{}, nil)
	}
	q.expired = q.LogEnd()
	q.want(numbered(8), Repeat{Offset: 4, Count: 2}, nil)
}

func TestNumbersWrapAround(t *testing.T) {
	q := newQueue(t)
	q.store(numbered(math.MaxInt32-1).First, 4)
	q.want(numbered(math.MaxInt32), Repeat{Offset: 1, Count: 3}, nil)
	q.want(numbered(1), Repeat{Offset: 3, Count: 1}, nil)
	q.want(numbered(2).with(mayOvertake), Repeat{}, nil)
}

func TestBatchWaitsForEarlierOnes(t *testing.T) {
	q := newQueue(t)
	begin := func() *Waiter {
		once, _, err := q.Admit(numbered(0), sender{q})
		q.must(err)
		q.want(numbered(0), Repeat{}, ErrUndecided)
		return once
	}
	begin().Appended(&store.Appended{Status: store.CreateFileFailed})

	once := begin()
	q.records, q.unseen = make([]message.Record, 1), 1
	once.Appended(&store.Appended{Status: store.ServiceNotAvailable, Err: commitlog.ErrUnconfirmed})
	q.want(numbered(0), Repeat{}, ErrUndecided)

	// A new master waits for the messages of the previous one, too.
	q.open()
	q.must(q.Lead())
	q.want(numbered(0), Repeat{}, ErrUndecided)
	q.records, q.unseen = nil, 0
	q.store(numbered(0).First, 1)
	q.want(numbered(0), Repeat{Count: 1}, nil)
	if q.appended != 2 {
		t.Errorf("the senders got %d results", q.appended)
	}
}

func TestFileOutlastsTheLogForADay(t *testing.T) {
	q := newQueue(t)
	q.store(numbered(0).First, 2)
	q.store(sequence.ID{Producer: 8}, 1)
	q.store(numbered(2).First, 2)
	q.now = q.now.Add(Lifetime)
	q.must(q.Flush())

	// The last run is lost with the end of the log.
	q.records, q.expired = q.records[:3], 3
	q.open()
	q.want(numbered(0), Repeat{Count: 2}, nil)
	q.want(numbered(2).with(mayOvertake), Repeat{}, nil)

	q.now = q.now.Add(time.Second)
	q.must(q.Flush())
	q.open()
	q.want(numbered(0), Repeat{}, nil)
}

func TestCopyKeepsNewerEntriesWithinTheLimit(t *testing.T) {
	master := newQueue(t)
	master.store(numbered(0).First, 1)
	for i := range int64(MaxEntries) {
		master.store(sequence.ID{Producer: 100 + i}, 1)
	}
	master.want(numbered(0), Repeat{}, nil)
	master.store(numbered(0).First, 1)
	var pages [][]byte
	for after := ""; after != "" || pages == nil; {
		var page []byte
		page, after = master.Page(after)
		pages = append(pages, page)
	}

	slave := &queue{t: t, disk: faultfs.NewDisk(), records: master.records}
	slave.open()
	slave.store(numbered(1).First, 1)
	slave.must(slave.Restore(pages))
	slave.want(numbered(2).with(mayOvertake), Repeat{}, nil)
	if got, want := len(slave.entries), MaxEntries*9/10+1; got != want || len(master.entries) != want {
		t.Errorf("the slave has %d entries, and the master %d; want %d", got, len(master.entries), want)
	}
}

// fill stores a message of each of many producers, so that the file is large enough for a journal.
func (q *queue) fill() {
	for i := range int64(2000) {
		q.store(sequence.ID{Producer: 100 + i}, 1)
	}
	q.must(q.Flush())
}

func (q *queue) size(name string) int64 {
	info, err := q.disk.Stat(name)
	if err != nil {
		return 0
	}
	return info.Size()
}

func TestOnlyChangesAreSaved(t *testing.T) {
	q := newQueue(t)
	q.store(numbered(0).First, 1)
	q.store(sequence.ID{Producer: 8}, 1)
	q.now = q.now.Add(Lifetime)
	q.fill()
	snapshot := q.size(path)

	// One entry grows, one expires, and one is cut off and begins again.
	q.now = q.now.Add(time.Second)
	q.store(numbered(1).First, 1)
	q.store(sequence.ID{Producer: 9, Number: 5}, 1)
	q.must(q.Flush())
	q.records = q.records[:len(q.records)-1]
	q.must(q.Cut(q.LogEnd()))
	q.store(sequence.ID{Producer: 9}, 1)
	q.must(q.Flush())
	if journal := q.size(path + ".journal"); q.size(path) != snapshot || journal == 0 || journal > 1000 {
		t.Errorf("the file has grown from %d to %d bytes, and the journal has %d", snapshot, q.size(path), journal)
	}

	want := q.entries
	q.disk = q.disk.AfterPowerCut(1)
	q.open()
	if !reflect.DeepEqual(q.entries, want) || len(want) != 2002 {
		t.Errorf("the journal brings %d entries, which differ from the %d before the crash", len(q.entries), len(want))
	}
	q.must(q.Close())
	q.open()
	if q.size(path+".journal") > 0 || !reflect.DeepEqual(q.entries, want) {
		t.Errorf("after a stop, the journal has %d bytes, and the file %d entries", q.size(path+".journal"), len(q.entries))
	}
}

func TestFileIsWholeUntilTheUpgradeIsFinished(t *testing.T) {
	q := newQueue(t)
	q.finish(dataformat.V10)
	q.open()
	q.fill()
	for number, wantJournal := range []bool{false, true} {
		snapshot := q.size(path)
		q.store(sequence.ID{Producer: int64(number)}, 1)
		q.must(q.Flush())
		if journal := q.size(path+".journal") > 0; journal != wantJournal || (q.size(path) == snapshot) != wantJournal {
			t.Errorf("finished: %t, journal: %t, and the file has grown from %d to %d bytes", wantJournal, journal, snapshot, q.size(path))
		}
		q.format.Finish(dataformat.V11)
	}
}

func TestMasterSavesWithoutTheConsumerOffsets(t *testing.T) {
	q := newQueue(t)
	synctest.Test(t, func(t *testing.T) {
		q.open()
		master := q.Table
		go func() { _ = master.Run(t.Context()) }()
		q.store(numbered(0).First, 1)
		time.Sleep(saveDelay)
		synctest.Wait()
		q.open()
		q.want(numbered(0), Repeat{Count: 1}, nil)
	})
}

func TestMessagesThatArriveDuringASaveAreSaved(t *testing.T) {
	q := newQueue(t)
	q.fill()
	var arriving sync.WaitGroup
	arriving.Go(func() {
		for i := range int64(6000) {
			q.store(sequence.ID{Producer: 100 + i%3000, Number: int32(1 + i/3000)}, 1)
		}
	})
	for range 10 {
		q.must(q.Close())
	}
	arriving.Wait()
	q.must(q.Flush())
	want := q.entries
	q.open()
	if !reflect.DeepEqual(q.entries, want) {
		t.Errorf("the files have %d entries, which differ from the %d in memory", len(q.entries), len(want))
	}
}

// The README of statemap's testdata says how the file was made.
func TestFileOfAnEarlierRelease(t *testing.T) {
	q := newQueue(t)
	golden, err := os.ReadFile("../../state/statemap/testdata/1.5.0/producers.json")
	q.must(err)
	q.must(vfs.WriteFile(q.disk, path, golden))
	q.records = make([]message.Record, 1<<15)
	q.open()
	if page, _ := q.Page(""); !bytes.Equal(page, golden) || !bytes.Equal(q.File(), golden) {
		t.Errorf("the page is %s and the file %s, want %s", page, q.File(), golden)
	}
}

func FuzzRestore(f *testing.F) {
	f.Add(`{"producers":[{"topic":"t","producer":7,"epoch":1,"runs":[{"count":2}]}]}`)
	f.Add(`{"producers":[{"runs":[]},null]}`)
	f.Fuzz(func(t *testing.T, content string) {
		q := &queue{t: t, disk: faultfs.NewDisk(), expired: math.MaxInt64}
		q.open()
		if q.Restore([][]byte{[]byte(content)}) != nil {
			return
		}
		_, _, _ = q.Admit(numbered(1), sender{q}) // Any verdict is right.
		page, _ := q.Page("")
		q.must(q.Restore([][]byte{page}))
	})
}
