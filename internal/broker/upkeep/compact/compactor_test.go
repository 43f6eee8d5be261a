// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // for the level of the disk
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var testQueue = store.QueueName{Topic: "state"}

type oneTopic struct{}

func (oneTopic) Compacted() []string { return []string{testQueue.Topic} }
func (oneTopic) Get(string) *topic.Config {
	return &topic.Config{ReadQueueNums: 1, CleanupPolicy: topic.Compaction}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openStore(t testing.TB) *store.Store {
	cfg := store.DefaultConfig()
	cfg.Root, cfg.LogFileBytes = t.TempDir(), 8<<20
	s, err := store.Open(t.Context(), cfg, store.Deps{Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// open returns a Compactor with tiny segments and a tiny map, whose files are on their own disk.
func open(t testing.TB, s *store.Store, disk vfs.FS) *Compactor {
	must(t, vfs.CreateDir(disk, "/store/config"))
	c := New(Deps{
		Logger: slog.New(slog.DiscardHandler), Files: compactfile.Files{FS: disk, Root: "/store"}, Topics: oneTopic{}, CopyAgain: func() {},
		Config: func() *Config { return &Config{Interval: time.Hour, MapBytes: 10 * keyBytes} },
	})
	c.segmentBytes = 700
	must(t, c.Open(s))
	return c
}

type appended chan error

func (a appended) Appended(r *store.Appended) { a <- r.Err }
func (appended) Flush()                       {}

// update is a message. Its offset is its index in a history.
type update struct{ key, value string }

func (u update) properties() []byte { return message.AppendProperty(nil, message.PropKeys, u.key) }

func (u update) record(offset int) []byte {
	return message.AppendRecord(nil, &message.Record{Topic: []byte(testQueue.Topic), QueueOffset: int64(offset), Body: []byte(u.value), Properties: u.properties()})
}

func fill(t testing.TB, s *store.Store, n int) (history []update) {
	rng, host, done := rand.New(rand.NewPCG(1, 2)), netip.MustParseAddrPort("127.0.0.1:1"), make(appended, n)
	for i := range n {
		u := update{key: strconv.Itoa(rng.IntN(40))}
		if rng.IntN(4) > 0 {
			u.value = fmt.Sprint(i)
		}
		history = append(history, u)
		s.Append(&store.Message{Topic: testQueue.Topic, Body: []byte(u.value), Properties: u.properties(), BornHost: host, StoreHost: host}, done)
	}
	s.Commit()
	for range n {
		must(t, <-done)
	}
	return history
}

func stateOf(history []update) map[string]string {
	state := map[string]string{}
	for _, u := range history {
		if state[u.key] = u.value; u.value == "" {
			delete(state, u.key)
		}
	}
	return state
}

// check fails unless the segments lead to the same state as the part of a history that they cover. It returns the number of messages.
func check(t *testing.T, c *Compactor, history []update) int {
	t.Helper()
	var got []update
	for offset := int64(0); ; {
		records, err := c.read(t.Context(), testQueue, offset)
		if must(t, err); records == nil {
			break
		}
		for _, r := range compactfile.Records(records) {
			if string(r.Body) != history[r.QueueOffset].value {
				t.Fatalf("offset %d has %q", r.QueueOffset, r.Body)
			}
			got, offset = append(got, history[r.QueueOffset]), r.QueueOffset+1
		}
	}
	if want := stateOf(history[:c.next(testQueue)]); !maps.Equal(stateOf(got), want) {
		t.Fatalf("the state is %v, want %v", stateOf(got), want)
	}
	return len(got)
}

func (c *Compactor) compactUpTo(end int64) error {
	return c.round(context.Background(), &request{queues: []store.QueueName{testQueue}, end: end}, true)
}

func TestPowerCutAtEveryStep(t *testing.T) {
	t.Parallel()
	s := openStore(t)
	history := fill(t, s, 80)
	for step, finished := 0, false; !finished; step++ {
		disk := faultfs.NewDisk()
		c := open(t, s, disk)
		must(t, c.Lead())
		disk.CutPowerAt(disk.Ops() + step + 1)
		promised := int64(0)
		for part := int64(1); part <= 3 && c.compactUpTo(s.LogEnd()*part/3) == nil; part++ {
			promised, finished = c.next(testQueue), part == 3
		}
		disk = disk.AfterPowerCut(uint64(step))
		c = open(t, s, disk)
		if check(t, c, history); c.next(testQueue) < promised {
			t.Fatalf("step %d: the segments end at %d, and the log was released up to %d", step, c.next(testQueue), promised)
		}
		must(t, errors.Join(c.Lead(), c.compactUpTo(s.LogEnd())))
		files, _ := disk.ReadDir(c.d.Files.Dir())
		if n := check(t, c, history); n != len(stateOf(history)) || len(files) != len(c.get(testQueue).Segments) {
			t.Fatalf("step %d: %d messages for %d keys, in %d files", step, n, len(stateOf(history)), len(files))
		}
	}
}

func TestLogEndsBeforeTheSegments(t *testing.T) {
	t.Parallel()
	long, short, disk := openStore(t), openStore(t), faultfs.NewDisk()
	fill(t, long, 80)
	fill(t, short, 50)
	must(t, open(t, long, disk).compactUpTo(long.LogEnd()))
	c := open(t, short, disk)
	if records, err := c.read(t.Context(), testQueue, 50); records != nil || err != nil || c.next(testQueue) != 50 {
		t.Errorf("the segments end at %d, with %d bytes behind the log: %v", c.next(testQueue), len(records), err)
	}
}

// compactingMaster returns one message at a time, and compacts after its first response.
type compactingMaster struct {
	java      bool
	compacted bool
}

var masterHistory = []update{{"a", "1"}, {"a", ""}, {"b", "1"}}

func (m *compactingMaster) Call(_ context.Context, _ time.Duration, req *remoting.Command) (*remoting.Command, error) {
	offset := 0
	if pull, ok := req.Header.(*protocol.PullRequest); ok {
		offset = int(pull.QueueOffset)
	} else if m.java {
		return nil, &protocol.Error{Code: protocol.RequestCodeNotSupported}
	}
	if m.compacted {
		offset = max(offset, 2)
	}
	if offset == len(masterHistory) {
		return nil, &protocol.Error{Code: protocol.PullNotFound}
	}
	resp := &remoting.Command{Body: masterHistory[offset].record(offset)}
	for _, name := range []string{"next", "nextBeginOffset", "minOffset", "maxOffset", "suggestWhichBrokerId"} {
		resp.Fields.Add(name, strconv.Itoa(offset+1))
	}
	resp.Fields.Add("version", strconv.FormatBool(m.compacted))
	m.compacted = true
	return resp, nil
}

func TestFetchBringsNoDeletedKeyBack(t *testing.T) {
	t.Parallel()
	s := openStore(t)
	for _, java := range []bool{false, true} {
		c, m := open(t, s, faultfs.NewDisk()), &compactingMaster{java: java}
		if err := c.Fetch(t.Context(), m); !errors.Is(err, errCompacted) {
			t.Fatalf("Java %v: %v", java, err)
		}
		if must(t, c.Fetch(t.Context(), m)); check(t, c, masterHistory) != 1 {
			t.Errorf("Java %v: the value is missing", java)
		}
	}
}

func importFile(t testing.TB, s *store.Store, content []byte) (*Compactor, error) {
	c := open(t, s, faultfs.NewDisk())
	must(t, vfs.WriteFile(c.d.Files.FS, "/store/"+strings.Repeat("0", 20), content))
	w := c.newWriter(testQueue, 0)
	if err := w.addJavaFiles("/store", math.MaxInt64); err != nil {
		return nil, err
	}
	return c, w.commit(0)
}

func FuzzJavaFile(f *testing.F) {
	s := openStore(f)
	f.Add(append(masterHistory[0].record(7), make([]byte, 20)...))
	f.Add(masterHistory[0].record(7)[:50])
	f.Fuzz(func(t *testing.T, content []byte) {
		c, err := importFile(t, s, content)
		if err != nil {
			return
		}
		records, err := c.read(t.Context(), testQueue, 0)
		must(t, errors.Join(err, c.Flush(), c.catalog.load()))
		for _, r := range compactfile.Records(records) {
			if _, err := c.record(t.Context(), r.PhysicalOffset); err != nil || r.PhysicalOffset < store.BeyondLog {
				t.Errorf("physical offset %d: %v", r.PhysicalOffset, err)
			}
		}
	})
}
