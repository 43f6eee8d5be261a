// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func liteQueue(n int) string { return protocol.LiteQueue("chats", strconv.Itoa(n)) }

// onDisk returns options for a simulated disk.
func onDisk(t testing.TB) (Options, *faultfs.Disk) {
	dir, disk := t.TempDir(), faultfs.NewDisk()
	must(t, disk.MkdirAll(dir))
	o := options(dir)
	o.FS, o.LMQ, o.ReadsLite = disk, true, func(group string) bool { return group == "G" }
	return o, disk
}

// consumed returns a saved table in which a group has consumed many lite topics.
func consumed(t testing.TB, o Options, topics int) *Table {
	table := open(t, o)
	for n := range topics {
		table.Commit(liteQueue(n), "G", 0, 4)
		table.SetPulled([]byte(liteQueue(n)), []byte("G"), 0, Pull{Next: 4})
	}
	must(t, table.Flush())
	return table
}

func TestJournalGivesTheSameTable(t *testing.T) {
	t.Parallel()
	o, disk := onDisk(t)
	at := int64(-1)
	o.FS, o.LogOffset = statefile.WithSmallBytes(disk, 0), func() int64 { return at }
	table, random, journaled := open(t, o), rand.New(rand.NewPCG(1, 2)), 0
	for step := range 1500 {
		topic := []string{"T", "U", "%LMQ%é", liteQueue(1), liteQueue(2)}[random.IntN(5)]
		group, id, n := []string{"G", "H", "%LMQ%g"}[random.IntN(3)], random.Int32N(3), random.Int64N(5)
		if protocol.IsLMQ(topic) {
			id = 0
		}
		changes := []func(){
			func() { table.Commit(topic, group, id, n) },
			func() { table.Commit(topic, group, id, n+1) },
			func() { table.SetPulled([]byte(topic), []byte(group), id, Pull{Next: n}) },
			func() { table.Reset(topic, group, id, n) },
			func() { table.TakeReset([]byte(topic), []byte(group), id) },
			func() { table.Clone(topic, "G", group) },
			func() { table.MarkDeleted(topic, n) },
			func() { table.RemoveTopic(topic) },
			func() { table.TopicCreated(topic, 1) },
			func() { table.RemoveGroup(group, n == 0) },
			func() { table.TruncateTopic(topic, false, func(int32) int64 { return n }) },
			func() { table.NewGeneration(topic, group, n) },
			func() { at = n - 1 },
		}
		if changes[random.IntN(len(changes))](); random.IntN(5) > 0 {
			continue
		}
		must(t, table.Flush())
		if _, err := disk.Stat(o.Path + ".journal"); err == nil {
			journaled++
		}
		again := open(t, o)
		if d := cmp.Diff(string(fileOf(table)), string(fileOf(again))); d != "" || again.LogOffset() != table.LogOffset() {
			t.Fatalf("step %d: log offset %d, want %d\n%s", step, again.LogOffset(), table.LogOffset(), d)
		}
	}
	if journaled < 100 {
		t.Errorf("only %d starts have read a journal", journaled)
	}
}

func TestSmallChangeWritesLittle(t *testing.T) {
	t.Parallel()
	o, disk := onDisk(t)
	table := consumed(t, o, 5000)
	var written int64
	disk.Trace(func(op faultfs.Op) { written += op.N })
	table.Commit(liteQueue(7), "G", 0, 5)
	table.RemoveTopic(liteQueue(8))
	table.TopicCreated(liteQueue(8), 1)
	visited := 0
	table.Unsaved(func(string, string) { visited++ })
	if must(t, table.Flush()); written == 0 || written > 1000 || visited != 2 || len(table.uncounted.peek()) != 1 {
		t.Errorf("%d bytes are written, %d entries were unsaved, %d are listed for statistics", written, visited, len(table.uncounted.peek()))
	}
	if table.byTopic.count != 4999 {
		t.Errorf("%d entries after the deletion of a lite topic", table.byTopic.count)
	}
	must(t, table.Complete())
	if content, err := vfs.ReadFile(disk, o.Path); err != nil || !slices.Equal(content, fileOf(table)) {
		t.Errorf("the file is not complete after a stop: %v", err)
	}
}

func TestJournalSurvivesAChangeOfEnableLmq(t *testing.T) {
	t.Parallel()
	o := options(t.TempDir())
	o.FS = statefile.WithSmallBytes(vfs.OS, 0)
	table := consumed(t, o, 3)
	table.Commit("T", "G", 0, 9)
	must(t, table.Flush())
	_, err := os.Stat(o.Path + ".journal")
	must(t, err)
	o.Path, o.Before = filepath.Join(filepath.Dir(o.Path), "lmqConsumerOffset.json"), o.Path
	for range 2 {
		if got, _ := open(t, o).Query("T", "G", 0); got != 9 {
			t.Errorf("offset %d, want 9", got)
		}
	}
}

func TestManyEntriesStaySorted(t *testing.T) {
	t.Parallel()
	table, random := open(t, options(t.TempDir())), rand.New(rand.NewPCG(3, 4))
	others := []string{"%LMQ%$chat$1", "%LMQ%$chats2$1", "T"}
	want := slices.Clone(others)
	for _, n := range random.Perm(3000) {
		table.Commit(liteQueue(n), "G", 0, 1)
		table.Commit(others[n%3], "G", int32(n), int64(n))
	}
	for _, n := range random.Perm(3000) {
		if got, _ := table.Query(others[n%3], "G", int32(n)); got != int64(n) {
			t.Fatalf("queue %d is at %d", n, got)
		}
		if n < 1000 && n%7 == 0 {
			want = append(want, liteQueue(n))
		} else {
			table.Remove(liteQueue(n), "G")
		}
	}
	slices.Sort(want)
	if d := cmp.Diff(want, table.Topics()) + cmp.Diff(want, table.TopicsOf("G")) + cmp.Diff(others, table.TopicsWithout("G", "chats")); d != "" {
		t.Error(d)
	}
}

// It is not parallel, because it measures the heap.
func TestMemoryOfIdleLiteTopics(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	const topics = 10_000
	before := heap()
	table := consumed(t, options(t.TempDir()), topics)
	if each := (heap() - before) / topics; each > 220 {
		t.Errorf("%d bytes for each lite topic", each)
	}
	runtime.KeepAlive(table)
}

func FuzzJournalRecord(f *testing.F) {
	f.Add([]byte(`{"offsetTable":{"T@G":{0:5},"U@G":null},"lmqOffsetTable":{"%LMQ%a@%LMQ%g":1},"deletedTopics":{"V":{"groups":{"G":1}}}}`))
	f.Fuzz(func(t *testing.T, record []byte) {
		l := &loader{Table: new(Table), offsets: map[int32]int64{}}
		if l.clear(); l.record(record) == nil {
			must(t, l.file(fileOf(l.Table)))
		}
	})
}

func BenchmarkFlushOfOneCommit(b *testing.B) {
	for _, topics := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(topics), func(b *testing.B) {
			table := consumed(b, options(b.TempDir()), topics)
			for n := int64(5); b.Loop(); n++ {
				table.Commit(liteQueue(7), "G", 0, n)
				must(b, table.Flush())
			}
		})
	}
}
