// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

const logFileSize = 1 << 20

// Three servers with a controller are killed, stopped, frozen, cut off and lose their disks or parts of files at random, also several at once, while Java
// clients send and consume normal, ordered, timed and transactional messages. No acknowledged message may be missing, each queue and each
// sharding key must keep its order, and in the end all servers must have the same bytes. POP consumers must not get a message again that
// they have acknowledged in time.
func TestFaults(t *testing.T) {
	text := os.Getenv(faultsVariable)
	if text == "" {
		t.Skip("this test takes long: make faults DURATION=1h")
	}
	duration, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("%s: %v", faultsVariable, err)
	}
	for _, generation := range generations {
		rig.JavaClient(t, generation) // compiling the clients needs the network
	}
	if !rig.OwnNetwork(t) {
		return
	}
	// The log files stay plain, because the test damages records at their offsets, and compares the files of the replicas.
	h := rig.StartHosts(t, 3, fmt.Sprint("mappedFileSizeCommitLog=", logFileSize), "compressLogAfter=-1",
		"tailCacheBytes=65536", "flushConsumeQueueThoroughInterval=5000", "transactionTimeOut=3000", "transactionCheckInterval=3000", "transactionCheckMax=1000000")
	f := &faults{t: t, Hosts: h, counts: map[string]int{}, enough: make(chan struct{})}
	f.awaitInSync()
	f.startClients()
	pops := []*popLoad{f.startPop("Popped", rig.Groups[0], false), f.startPop("PoppedInOrder", rig.Groups[1], true)}
	f.awaitProgress()
	f.begin = time.Now()
	for time.Since(f.begin) < duration {
		f.round()
		if rand.IntN(3) > 0 {
			f.awaitProgress()
		}
		if rand.IntN(2) > 0 {
			f.awaitInSync()
		}
		if rand.IntN(8) == 0 {
			f.readAgain(f.loads[rand.IntN(2)])
		}
	}
	f.awaitInSync()
	f.awaitProgress()
	f.check()
	for _, l := range pops {
		l.check()
	}
	for _, l := range f.loads {
		f.readAgain(l)
	}
	f.replaceDamaged()
	f.compareStores()
	for _, name := range slices.Sorted(maps.Keys(f.counts)) {
		t.Logf("%4d x %s", f.counts[name], name)
	}
}

// faults injects faults into a cluster that is used by Java clients.
type faults struct {
	t *testing.T
	*rig.Hosts
	begin  time.Time
	counts map[string]int // of each fault
	loads  []*load
	enough chan struct{} // closed when no more transactions are needed

	damaged []damagedPart
	readers int // groups that readAgain has used
}

// load is a topic with its clients.
type load struct {
	topic    string
	ledger   *ledger
	producer *peer
}

func (f *faults) logf(format string, args ...any) {
	f.t.Logf("%s %s", time.Since(f.begin).Round(100*time.Millisecond), fmt.Sprintf(format, args...))
}

func (f *faults) startClients() {
	f.t.Helper()
	for _, c := range []struct {
		topic, group, mode string
		consumers          []string
		producer           []any
	}{
		{"Plain", rig.Groups[1], "concurrent", []string{javaV5}, []any{"load", "Plain", "plain", 0, 25}},
		{"Ordered", rig.Groups[0], "orderly", []string{javaV5, javaV4}, []any{"load", "Ordered", "key", 8, 25}},
		{"Timed", rig.Groups[1], "concurrent", []string{javaV4}, []any{"load", "Timed", "timed", 0, 100, 60_000}},
		{"Transactions", rig.Groups[0], "concurrent", []string{javaV5}, []any{"transactions", "Transactions", "Sellers", "-"}},
	} {
		rig.Goddard(f.t, "topic", "create", c.topic, "-n", f.NameServer(), "--broker", c.group, "--queues", "4")
		l := &load{topic: c.topic, ledger: newLedger()}
		for _, client := range c.consumers {
			startPeer(f.t, f, l.ledger, client, "worker", c.topic, c.topic+"Group", c.mode, "none", -1).awaitReady()
		}
		l.producer = startPeer(f.t, f, l.ledger, javaV5, c.producer...)
		l.producer.awaitReady()
		f.loads = append(f.loads, l)
	}
	go transact(f.loads[3].producer.in, f.enough)
}

// transact sends a transaction every 300 ms until enough is closed. A third of them are rolled back.
func transact(producer io.Writer, enough chan struct{}) {
	for n := 0; ; n++ {
		answers := []string{"commit", "rollback", "unknown,commit", "commit", "unknown,rollback", "commit"}[n%6]
		if _, err := fmt.Fprintf(producer, "t:%d %s\n", n, answers); err != nil {
			return
		}
		select {
		case <-enough:
			return
		case <-time.After(300 * time.Millisecond):
		}
	}
}

// round lets one, two or all servers fail for some seconds.
func (f *faults) round() {
	f.t.Helper()
	master, inSync := f.InSync(f.t, rig.Groups[0])
	victims := rand.Perm(3)[:1+[]int{0, 0, 0, 0, 1, 1, 2}[rand.IntN(7)]]
	if master >= 0 && len(victims) == 1 && rand.IntN(2) == 0 {
		victims[0] = master
	}
	_, other := f.InSync(f.t, rig.Groups[1])
	mayLoseDisk := len(inSync) == 3 && len(other) == 3
	var undo []func()
	for _, i := range victims {
		name, end := f.fail(i, len(victims) == 1 && mayLoseDisk)
		f.counts[name]++
		f.logf("server %d: %s", i, name)
		undo = append(undo, end)
		pause(rand.IntN(2) * rand.IntN(1500))
	}
	for range rand.IntN(4) {
		f.damage(rand.IntN(3), true)
	}
	pause(rand.IntN(8000))
	for _, n := range rand.Perm(len(undo)) {
		undo[n]()
		pause(rand.IntN(2) * rand.IntN(1500))
	}
}

func pause(ms int) { time.Sleep(time.Duration(ms) * time.Millisecond) }

// fail injects a random fault into a server. It returns a name for this and a function that ends it. A server may lose its disk, or the end
// of its log, only if the others have all messages.
func (f *faults) fail(i int, mayLoseDisk bool) (string, func()) {
	start := func() { f.Start(f.t, i) }
	switch kind := rand.IntN(18); {
	case kind >= 16 && mayLoseDisk:
		f.Kill(i)
		f.awaitOut(i) // damage in the last second before a kill looks like the end of the log
		f.damage(i, false)
		return "killed, and anything in its log damaged", start
	case kind < 5:
		f.Kill(i)
		return "killed", start
	case kind < 6 && mayLoseDisk:
		f.Kill(i)
		f.RemoveData(f.t, i)
		return "lost its disk", start
	case kind < 8:
		f.Stop(i)
		return "stopped with SIGTERM", start
	case kind < 11:
		f.Freeze(i)
		return "frozen", func() { f.Continue(i) }
	default:
		cut := rig.Cut(kind % 3)
		return [...]string{"cut off from everybody", "cut off, but clients reach it", "receives nothing from other servers"}[cut], f.cut(i, cut)
	}
}

// awaitOut waits until the others continue without a server.
func (f *faults) awaitOut(i int) {
	f.t.Helper()
	for _, group := range rig.Groups {
		eventually(f.t, time.Minute, func() string { return fmt.Sprintf("%s continues without server %d", group, i) }, func() bool {
			master, inSync := f.InSync(f.t, group)
			return master >= 0 && master != i && !slices.Contains(inSync, i)
		})
	}
}

// awaitInSync waits until all servers have all messages.
func (f *faults) awaitInSync() {
	f.t.Helper()
	for _, group := range rig.Groups {
		var inSync []int
		master := -1
		eventually(f.t, 4*time.Minute, func() string {
			return fmt.Sprintf("%s: all servers are in sync, only %v are, master %d", group, inSync, master)
		}, func() bool {
			master, inSync = f.InSync(f.t, group)
			return len(inSync) == 3 && master >= 0
		})
	}
}

// awaitProgress waits until messages of all kinds are acknowledged and consumed.
func (f *faults) awaitProgress() {
	f.t.Helper()
	type count struct{ acked, consumed int }
	before := map[string]count{}
	for _, l := range f.loads {
		before[l.topic] = count{l.ledger.ackedCount(), l.ledger.distinct()}
	}
	begin := time.Now()
	for _, l := range f.loads {
		b := before[l.topic]
		eventually(f.t, 4*time.Minute, func() string {
			return fmt.Sprintf("%s: %d messages are acknowledged and %d consumed", l.topic, l.ledger.ackedCount()-b.acked, l.ledger.distinct()-b.consumed)
		}, func() bool {
			l.ledger.check(f.t)
			return l.ledger.ackedCount() >= b.acked+3 && l.ledger.distinct() >= b.consumed+3
		})
		if d := time.Since(begin); d > 10*time.Second {
			f.logf("%s: the clients continued after %v", l.topic, d.Round(time.Second))
		}
	}
}

// check waits until everything is delivered, and checks the deliveries.
func (f *faults) check() {
	t := f.t
	t.Helper()
	close(f.enough)
	for _, l := range f.loads[:3] { // the producer of transactions must answer checks
		l.producer.leave()
	}
	for _, l := range f.loads {
		l.ledger.awaitAll(t, 4*time.Minute)
		l.ledger.check(t)
	}
	f.loads[3].producer.leave()
	for _, l := range f.loads {
		all := l.ledger.all()
		repeats, most := l.ledger.repeats()
		t.Logf("%s: %d messages acknowledged, %d delivered, none lost; %d repeated deliveries, at most %d of one message",
			l.topic, l.ledger.ackedCount(), l.ledger.distinct(), repeats, most)
		oneMessageEach(t, all)
		switch l.topic {
		case "Plain":
			sentInOrder(t, l.ledger)
		case "Ordered":
			sentInOrder(t, l.ledger)
			inOrder(t, all, func(d delivery) string { return fmt.Sprint("queue ", d.queue) }, func(d delivery) int64 { return d.offset })
			inOrder(t, all, func(d delivery) string { return "key " + d.key }, func(d delivery) int64 { return int64(d.seq) })
		case "Timed":
			for _, d := range all {
				if due := time.UnixMilli(l.ledger.due[d.body]); time.Unix(0, d.begin).Before(due) {
					t.Errorf("timed message %s was delivered %v early", d.body, due.Sub(time.Unix(0, d.begin)))
				}
			}
		case "Transactions":
			for _, d := range all {
				if l.ledger.acked[d.body].IsZero() {
					t.Errorf("message %s was delivered, but its transaction was not committed", d.body)
				}
			}
		}
	}
}

// oneMessageEach checks that no position of a queue had two messages.
func oneMessageEach(t *testing.T, all []delivery) {
	t.Helper()
	at := map[place]delivery{}
	for _, d := range all {
		p := place{d.topic, d.queue, d.offset}
		if before, any := at[p]; any && before.body != d.body {
			t.Errorf("%v: first %s was delivered, then %s", p, before.body, d.body)
		}
		at[p] = d
	}
}

// sentInOrder checks that the first copies of acknowledged messages with the same key are in a queue in the order in which they were sent.
func sentInOrder(t *testing.T, l *ledger) {
	t.Helper()
	all := slices.SortedFunc(slices.Values(l.all()), func(a, b delivery) int { return cmp.Or(cmp.Compare(a.queue, b.queue), cmp.Compare(a.offset, b.offset)) })
	type line struct {
		queue int
		key   string
	}
	last := map[line]int{}
	seen := map[string]bool{}
	for _, d := range all {
		if l.acked[d.body].IsZero() || seen[d.body] {
			continue
		}
		seen[d.body] = true
		at := line{d.queue, d.key}
		if before, any := last[at]; any && d.seq < before {
			t.Errorf("queue %d: %s is behind number %d", d.queue, d.body, before)
		}
		last[at] = d.seq
	}
}

// compareStores stops all servers and compares their logs and queues. Consumers still commit offsets, so the ends of the logs may differ.
func (f *faults) compareStores() {
	t := f.t
	t.Helper()
	f.awaitInSync()
	ends := map[string]int64{} // behind all messages
	for _, group := range rig.Groups {
		master, _ := f.InSync(t, group)
		end := logEnd(t, f.Broker(master, group))
		for i := range 3 {
			eventually(t, time.Minute, func() string { return fmt.Sprintf("server %d has the whole log of %s", i, group) }, func() bool {
				return logEnd(t, f.Broker(i, group)) >= end
			})
		}
		ends[group] = end
	}
	for i := range 3 { // the newest entries of queues are in memory only until a server stops
		f.Stop(i)
	}
	for group, end := range ends {
		first := f.Store(0, group)
		for i := range 3 {
			store := f.Store(i, group)
			rig.Goddard(t, "verify", store, "--set", fmt.Sprint("mappedFileSizeCommitLog=", logFileSize))
			if i > 0 {
				compareLogs(t, first, store, end)
				files := compareQueues(t, first, store, end) + compareQueues(t, store, first, end)
				t.Logf("%s: servers 0 and %d have the same %d bytes of the log; %d files of queues compared", group, i, end, files)
			}
		}
	}
}

// logEnd returns the end of the log of a broker, which may have been started a moment ago.
func logEnd(t *testing.T, broker string) int64 {
	t.Helper()
	var info struct{ Table map[string]string }
	var err error
	eventually(t, time.Minute, func() string { return fmt.Sprintf("%s answers: %v", broker, err) }, func() bool {
		var body []byte
		if _, body, err = rig.Call(t.Context(), broker, 28, nil, nil); err == nil {
			err = json.Unmarshal(body, &info)
		}
		return err == nil
	})
	end, err := strconv.ParseInt(info.Table["commitLogMaxOffset"], 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return end
}

// compareLogs checks that two logs are the same up to end.
func compareLogs(t *testing.T, store, other string, end int64) {
	t.Helper()
	files, err := os.ReadDir(filepath.Join(store, "commitlog"))
	if err != nil || len(files) == 0 {
		t.Fatal("no log: ", err)
	}
	for _, f := range files {
		begin, err := strconv.ParseInt(f.Name(), 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		a, b := read(t, store, "commitlog", f.Name()), read(t, other, "commitlog", f.Name())
		if at := begin + int64(commonPrefix(a, b)); at < min(end, begin+int64(len(a))) {
			t.Errorf("the logs in %s and %s differ at %d", store, other, at)
		}
	}
}

// compareQueues checks that a store has all queue entries of another one whose messages are before end. It returns the number of files.
func compareQueues(t *testing.T, store, other string, end int64) (files int) {
	t.Helper()
	const entrySize = 20 // position in the log, size, hash code of the tag
	err := filepath.WalkDir(filepath.Join(other, "consumequeue"), func(path string, f fs.DirEntry, err error) error {
		if err != nil || f.IsDir() {
			return err
		}
		name, err := filepath.Rel(other, path)
		if err != nil {
			return err
		}
		files++
		a, b := read(t, store, name), read(t, other, name)
		if at := commonPrefix(a, b) / entrySize * entrySize; at+entrySize <= len(b) {
			if position := int64(binary.BigEndian.Uint64(b[at:])); position < end && !bytes.Equal(b[at:at+entrySize], make([]byte, entrySize)) {
				t.Errorf("%s: entry %d of %s, with position %d in the log, differs in %s", name, at/entrySize, other, position, store)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// read returns the content of a file, or nothing if it does not exist.
func read(t *testing.T, path ...string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return b
}

func commonPrefix(a, b []byte) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	return min(len(a), len(b))
}
