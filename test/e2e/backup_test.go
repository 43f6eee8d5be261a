// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// createdBackup is the output of goddard backup create.
type createdBackup struct {
	ID            string
	Bytes         int64
	UploadedBytes int64
	Lost          []string
}

func createBackup(t *testing.T, s *server, url string, flags ...string) (b createdBackup) {
	t.Helper()
	if err := json.Unmarshal([]byte(mustRun(t, "", append([]string{"backup", "create", url, "-n", s.nameServer, "-o", "json"}, flags...)...)), &b); err != nil {
		t.Fatal(err)
	}
	return b
}

// restoreBackup returns a new data directory.
func restoreBackup(t *testing.T, url string, flags ...string) string {
	t.Helper()
	data := filepath.Join(t.TempDir(), "restored")
	mustRun(t, "", append([]string{"backup", "restore", url, "--data", data}, flags...)...)
	return data
}

func recordBodies(records []message.Record) (bodies []string) {
	for _, r := range records {
		bodies = append(bodies, string(r.Body))
	}
	return bodies
}

// randomText returns a text that compression shrinks only to about two thirds.
func randomText(size int) string {
	var text strings.Builder
	for text.Len() < size {
		text.WriteString(rand.Text())
	}
	return text.String()[:size]
}

// sendNumbered sends messages of about 1,000 bytes to queue 0, and returns their bodies.
func (w *wire) sendNumbered(topic, prefix string, n int) []string {
	w.t.Helper()
	bodies := numbered(prefix, n)
	for i := range bodies {
		bodies[i] += randomText(1000)
		w.send(outgoing{topic: topic, body: []byte(bodies[i]), props: properties(true, "KEYS", fmt.Sprint(prefix, i))})
	}
	return bodies
}

func TestRestoreContinuesWhereTheBackupWas(t *testing.T) {
	t.Parallel()
	s := start(t, setup{command: "server", set: []string{"mappedFileSizeCommitLog=65536", "cleanResourceInterval=100", "fileReservedBytes=100000", "messageIndexEnable=false"}})
	w := dial(t, s.broker)
	for _, topic := range []string{"emptied", "again", "orders", "later", "halves", "popped"} {
		w.createTopic(topic, 1)
	}
	w.sendNumbered("emptied", "e", 200)
	w.sendNumbered("again", "old", 150)
	testrun.Eventually(t, "a queue has lost all its messages", func() bool {
		return w.offset(protocol.GetMinOffset, protocol.QueueHeader{Topic: "emptied"}) == 200
	})
	mustRun(t, "", "config", "set", "fileReservedBytes=0", "-n", s.nameServer, "--yes")
	s.deleteTopic("again")
	w.createTopic("again", 1)
	again := w.sendNumbered("again", "new", 1)
	orders := w.sendNumbered("orders", "o", 100)
	mustRun(t, "", "group", "create", "billing", "-n", s.nameServer)
	w.commit("billing", "orders", 0, 42)

	timed := func(body, property, value string) {
		w.send(outgoing{topic: "later", body: []byte(body), props: properties(true, property, value, "UNIQ_KEY", body)})
	}
	timed("timer-before", "TIMER_DELAY_MS", "1")
	timed("level-before", "DELAY", "1")
	testrun.Eventually(t, "two messages are delivered", func() bool { return w.maxOffset("later", 0) == 2 })
	timed("timer-after", "TIMER_DELAY_SEC", "4")
	timed("level-after", "DELAY", "2")
	half := w.send(outgoing{topic: "halves", body: []byte("pending"), props: properties(true, "TRAN_MSG", "true", "PGROUP", "halves", "UNIQ_KEY", "pending")})
	popped := w.sendNumbered("popped", "p", 3)
	pop := func(w *wire, most int32, invisible time.Duration) []string {
		h := &protocol.PopHeader{ConsumerGroup: "billing", Topic: "popped", QueueID: protocol.AnyQueue, MaxMessages: most, InvisibleTime: invisible.Milliseconds()}
		records, _ := message.DecodeAll(w.call(protocol.PopMessage, h, nil).Body)
		return recordBodies(records)
	}
	if got := slices.Concat(pop(w, 1, time.Hour), pop(w, 1, 4*time.Second)); !slices.Equal(got, popped[:2]) {
		t.Fatalf("popped %.10q", got)
	}

	url := "file://" + t.TempDir()
	createBackup(t, s, url)
	s.kill()
	data := restoreBackup(t, url)
	mustRun(t, "", "verify", data)
	restored := start(t, setup{command: "server", data: data, set: []string{"messageIndexEnable=true"}}) // it would inherit false
	w = dial(t, restored.broker)

	for topic, want := range map[string][]string{"orders": orders, "again": again} {
		if got := recordBodies(w.read(topic, 0)); !slices.Equal(got, want) {
			t.Errorf("%s has %d messages, want %d", topic, len(got), len(want))
		}
	}
	if got := recordBodies(w.query("orders", "o7", 10)); !slices.Equal(got, orders[7:8]) {
		t.Errorf("by key: %.10q", got)
	}
	if got := w.committed("billing", "orders", 0); got != 42 {
		t.Errorf("the offset of the group is %d", got)
	}
	if got := w.send(outgoing{topic: "emptied", body: []byte("next")}).offset; got != 200 {
		t.Errorf("the queue without messages continues at %d", got)
	}
	w.must(protocol.EndTransaction, &protocol.EndTransactionHeader{
		ProducerGroup: "halves", TranStateTableOffset: half.offset, CommitLogOffset: half.physical, CommitOrRollback: message.TransactionCommit, MsgID: "pending",
	}, nil)
	testrun.Eventually(t, "the transaction is committed", func() bool {
		return slices.Equal(recordBodies(w.read("halves", 0)), []string{"pending"})
	})
	testrun.Eventually(t, "the other two messages are delivered", func() bool {
		got := recordBodies(w.read("later", 0))
		return slices.Contains(got, "timer-after") && slices.Contains(got, "level-after")
	})
	if got := recordBodies(w.read("later", 0)); len(got) != 4 {
		t.Errorf("delivered: %q", got)
	}
	var got []string
	testrun.Eventually(t, "POP delivers the new message and the one whose lease has ended", func() bool {
		got = append(got, pop(w, 10, time.Hour)...)
		return len(got) >= 2
	})
	if slices.Sort(got); !slices.Equal(got, popped[1:]) {
		t.Errorf("popped after the restore: %.10q", got)
	}
	if log := restored.log.String(); strings.Contains(log, "level=ERROR") {
		t.Errorf("the restored server logs errors")
	}
}

func TestBackupsShareAndCheckTheirObjects(t *testing.T) {
	t.Parallel()
	small := []string{"mappedFileSizeCommitLog=65536"}
	s := start(t, setup{command: "server", set: small})
	w, dir := dial(t, s.broker), t.TempDir()
	url := "file://" + dir
	wantFailure := func(text string, args ...string) {
		t.Helper()
		if r := run(t, "", append([]string{"backup"}, args...)...); r.code != 1 || !strings.Contains(r.out+r.err, text) {
			t.Errorf("backup %s: exit code %d, %s%s, want %q", args, r.code, r.out, r.err, text)
		}
	}
	wantRestored := func(want []string, flags ...string) *server {
		t.Helper()
		restored := start(t, setup{command: "server", data: restoreBackup(t, url, flags...)})
		if got := recordBodies(dial(t, restored.broker).read("t", 0)); !slices.Equal(got, want) {
			t.Fatalf("restored with %s: %d messages, want %d", flags, len(got), len(want))
		}
		return restored
	}
	wantFailure("there is no archive", "list", url)
	w.createTopic("t", 1)
	bodies := w.sendNumbered("t", "a", 300)
	first := createBackup(t, s, url)

	// A backup that was interrupted has left chunks, but no manifest.
	bodies = append(bodies, w.sendNumbered("t", "b", 100)...)
	manifests, _ := filepath.Glob(filepath.Join(dir, "backups", createBackup(t, s, url).ID+"*"))
	if err := os.Remove(manifests[0]); err != nil {
		t.Fatal(err)
	}
	second := createBackup(t, s, url)
	if second.Bytes < 200_000 || second.UploadedBytes > 50_000 {
		t.Errorf("%d of %d bytes were uploaded again", second.UploadedBytes, second.Bytes)
	}
	wantFailure("has data", "restore", url, "--data", s.data)

	// A server that was restored from the first backup has other messages at the same offsets.
	branch := wantRestored(bodies[:300], "--id", first.ID)
	other := slices.Concat(bodies[:300], dial(t, branch.broker).sendNumbered("t", "c", 100))
	createBackup(t, branch, url)
	wantRestored(other)
	if r := run(t, "", "backup", "prune", url, "--keep", "2"); !strings.Contains(r.out, "deleted 0 backups") || !strings.Contains(r.err, "--by-name") {
		t.Errorf("the backup of the restored server counts for the original: %s%s", r.out, r.err)
	}
	if out := mustRun(t, "", "backup", "prune", url, "--keep", "2", "--by-name"); !strings.Contains(out, "deleted backup "+first.ID) {
		t.Errorf("prune: %s", out)
	}
	if out := mustRun(t, "", "backup", "verify", url); strings.Count(out, ": ok") != 2 {
		t.Errorf("verify: %s", out)
	}

	chunks, _ := filepath.Glob(filepath.Join(dir, "log", "*", "*"))
	content, err := os.ReadFile(chunks[2])
	if err != nil {
		t.Fatal(err)
	}
	content[len(content)/2] ^= 1
	if err := os.WriteFile(chunks[2], content, 0o600); err != nil {
		t.Fatal(err)
	}
	data := t.TempDir()
	wantFailure(filepath.Base(chunks[2]), "verify", url)
	wantFailure(filepath.Base(chunks[2]), "restore", url, "--id", second.ID, "--data", data)
	if r := run(t, "", "server", "--data", data, "--print-config"); r.code == 0 || !strings.Contains(r.err, "the restore was interrupted") {
		t.Errorf("a server accepts the incomplete directory: %s", r.err)
	}
	if err := os.Remove(chunks[2]); err != nil {
		t.Fatal(err)
	}
	createBackup(t, s, url)
	mustRun(t, "", "backup", "verify", url)
	mustRun(t, "", "backup", "restore", url, "--id", second.ID, "--data", data)
	if got := recordBodies(dial(t, start(t, setup{command: "server", data: data}).broker).read("t", 0)); !slices.Equal(got, bodies) {
		t.Errorf("the continued restore has %d messages, want %d", len(got), len(bodies))
	}
}

func TestBackupOfDamagedLogKeepsWhatFollows(t *testing.T) {
	t.Parallel()
	s := start(t, setup{command: "server", set: []string{"mappedFileSizeCommitLog=65536"}})
	w := dial(t, s.broker)
	w.createTopic("t", 1)
	bodies := w.sendNumbered("t", "a", 200)
	lost := w.read("t", 0)[10]
	s.restart() // so that the log is not in memory
	log, err := os.OpenFile(s.logFile(0), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := log.WriteAt(make([]byte, 500), lost.PhysicalOffset); err != nil || log.Close() != nil {
		t.Fatal(err)
	}
	url := "file://" + t.TempDir()
	var b createdBackup
	r := run(t, "", "backup", "create", url, "-n", s.nameServer, "-o", "json")
	if err := json.Unmarshal([]byte(r.out), &b); err != nil || r.code != 1 || len(b.Lost) != 1 || !strings.Contains(b.Lost[0], fmt.Sprint("from offset ", lost.PhysicalOffset)) {
		t.Errorf("create: %+v, %v", r, err)
	}
	data := t.TempDir()
	if r := run(t, "", "backup", "restore", url, "--data", data); r.code != 1 || !strings.Contains(r.err, "lacks messages") {
		t.Errorf("restore: %+v", r)
	}
	w = dial(t, start(t, setup{command: "server", data: data}).broker)
	if got := recordBodies(w.readFrom("t", 0, 11)); !slices.Equal(got, bodies[11:]) {
		t.Errorf("%d messages follow the damaged one, want %d", len(got), len(bodies[11:]))
	}
}

// load sends messages to all brokers until it is stopped.
type load struct {
	stop func()

	mu    sync.Mutex
	acked []string
}

func startLoad(t *testing.T, s *server, topic string, size int) *load {
	l, p, stopped := new(load), sdkProducer(t, s), make(chan struct{})
	var sending sync.WaitGroup
	for sender := range 4 {
		sending.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stopped:
					return
				default:
				}
				name := fmt.Sprintf("%d-%d.", sender, n)
				if _, err := p.Send(t.Context(), &client.Message{Topic: topic, Body: []byte(name + strings.Repeat("x", size))}); err == nil {
					l.mu.Lock()
					l.acked = append(l.acked, name)
					l.mu.Unlock()
				}
			}
		})
	}
	l.stop = sync.OnceFunc(func() {
		close(stopped)
		sending.Wait()
	})
	t.Cleanup(l.stop)
	return l
}

// acknowledged returns the beginnings of the bodies that were acknowledged so far, up to their dot.
func (l *load) acknowledged() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acked)
}

// wantMessages checks that a topic has messages of a load.
func wantMessages(t *testing.T, s *server, topic string, names []string) {
	t.Helper()
	have := map[string]bool{}
	for _, m := range parseConsumed(t, mustRun(t, "", "consume", topic, "-n", s.nameServer, "-o", "json")) {
		have[m.Body[:strings.IndexByte(m.Body, '.')+1]] = true
	}
	if missing := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return have[name] }); len(missing) > 0 {
		t.Errorf("%d of %d acknowledged messages are missing, such as %s", len(missing), len(names), missing[0])
	}
}

// waitInSync waits until all servers have all three groups, and the name servers know the masters.
func (c *cluster) waitInSync() {
	c.t.Helper()
	testrun.Eventually(c.t, "all brokers are in sync", func() bool {
		_, inSync := c.masters(c.servers[0], brokerName, "broker-b", "broker-c")
		return inSync == 3*len(c.servers)
	})
	c.waitRouted("TBW102")
}

// waitRouted waits until all name servers know three masters with a topic.
func (c *cluster) waitRouted(topic string) {
	c.t.Helper()
	for _, s := range c.servers {
		w := dial(c.t, s.nameServer)
		testrun.Eventually(c.t, "three masters have topic "+topic, func() bool {
			_, route := w.route(topic)
			return len(route.QueueDatas) == 3 && !slices.ContainsFunc(route.BrokerDatas, func(b protocol.BrokerData) bool { return b.Master() == "" })
		})
	}
}

func TestClusterIsBackedUpUnderLoadAndRestored(t *testing.T) {
	t.Parallel()
	clusterIsBackedUpAndRestored(t, "file://"+t.TempDir())
}

// clusterIsBackedUpAndRestored backs up three servers under load, deletes them, and restores them on one server and on three.
func clusterIsBackedUpAndRestored(t *testing.T, url string) {
	c := newCluster(t, 3, setup{})
	c.startAll()
	c.waitInSync()
	mustRun(t, "", "topic", "create", "load", "-q", "2", "-n", c.servers[0].nameServer)
	c.waitRouted("load")
	l := startLoad(t, c.clients(), "load", 200)
	var acked []string
	for _, count := range []int{200, 600} {
		testrun.Eventually(t, "messages are acknowledged", func() bool { acked = l.acknowledged(); return len(acked) >= count })
		createBackup(t, c.clients(), url)
	}
	l.stop()
	for _, s := range c.servers {
		s.kill()
		if err := os.RemoveAll(s.data); err != nil {
			t.Fatal(err)
		}
	}
	mustRun(t, "", "backup", "verify", url)

	size := func(flags ...string) string {
		_, rest, _ := strings.Cut(mustRun(t, "", append([]string{"backup", "restore", url, "--data", t.TempDir()}, flags...)...), "), ")
		return strings.Split(rest, " to ")[0]
	}
	if all := size(); size("--broker", "broker-b") == all {
		t.Errorf("one group is reported with the size of all, %s", all)
	}

	one := start(t, setup{command: "server", data: restoreBackup(t, url)})
	(&cluster{t: t, servers: []*server{one}}).waitRouted("load")
	wantMessages(t, one, "load", acked)
	one.kill()

	three := newCluster(t, 3, setup{})
	mustRun(t, "", "backup", "restore", url, "--data", three.servers[1].data)
	three.startAll()
	three.waitInSync()
	three.servers[1].stop()
	three.servers = slices.Delete(three.servers, 1, 2)
	three.waitInSync()
	three.waitRouted("load")
	wantMessages(t, three.clients(), "load", acked)
}
