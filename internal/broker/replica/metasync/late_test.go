// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// controllers is a metadata.Cluster that can be cut off.
type controllers struct {
	cut atomic.Bool
	// loseResponse cuts the controllers off just after they have received the next change.
	loseResponse atomic.Bool
	// replaced is the result of MasterReplaced.
	replaced atomic.Bool
	changed  chan struct{}

	mu     sync.Mutex
	source string
	former []string
	table  metadata.Table
}

func (c *controllers) MetadataChanged() <-chan struct{} { return c.changed }
func (c *controllers) BrokerGroups() map[string]string  { return map[string]string{"a": "C"} }
func (c *controllers) MasterReplaced(string) bool       { return c.replaced.Load() }
func (c *controllers) FinishedFormat() int              { return 0 }
func (c *controllers) FormerSources() []string          { return c.former }

func (c *controllers) MetadataSince(string, int64) (metadata.Update, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	u := c.table.Since(0)
	if u.Source = c.source; c.cut.Load() {
		return u, metadata.ErrUnavailable
	}
	return u, nil
}

func (c *controllers) ChangeMetadata(_ context.Context, change *metadata.Change) (int64, error) {
	if c.cut.Load() {
		return 0, metadata.ErrUnavailable
	}
	if !change.Empty() && c.loseResponse.Swap(false) {
		c.cut.Store(true)
		_, err := c.apply(change)
		return 0, errors.Join(err, metadata.ErrUnavailable)
	}
	return c.apply(change)
}

func (c *controllers) apply(change *metadata.Change) (int64, error) {
	defer background.Notify(c.changed)
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.table.Apply(change)
	return c.table.Revision(), err
}

// memoryLog is a Log with the messages of one topic. Each record has one byte.
type memoryLog struct {
	mu      sync.Mutex
	records []message.Record
	start   int64
	scanned func() // is called after the first search

	// unconfirmed makes the next wait for the slaves fail.
	unconfirmed atomic.Bool
}

func (l *memoryLog) WaitCommitted() error {
	if l.unconfirmed.Swap(false) {
		return errors.New("the slaves do not answer")
	}
	return nil
}

func (l *memoryLog) LogRange() (begin, end int64) { return 0, l.LogEnd() }
func (l *memoryLog) LogEnd() int64                { return int64(len(l.all())) }

func (l *memoryLog) all() []message.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.records
}

func (l *memoryLog) HideBefore(_ string, physicalOffset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.start = physicalOffset
}

func (l *memoryLog) EachRecord(from int64, use func(*message.Record) bool) error {
	for _, r := range l.all()[from:] {
		if !use(&r) {
			break
		}
	}
	l.scanned()
	return nil
}

func (l *memoryLog) store(topic, body string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records = append(l.records, message.Record{Topic: []byte(topic), Body: []byte(body), PhysicalOffset: int64(len(l.records)),
		StoreTimestamp: time.Now().UnixMilli(), Properties: message.AppendProperty(nil, message.PropRealTopic, "t")})
}

// rig is a broker group with the topic t.
type rig struct {
	recorded func(change []byte) // gets the state records of the agreements

	t       *testing.T
	cluster *controllers
	log     memoryLog
	racing  atomic.Bool // a message arrives after the next search of the log
	deps    Deps
	master  *Master
	deleted metadata.Position
	stop    func()
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, cluster: &controllers{source: "first", changed: make(chan struct{}, 1)}}
	r.log.scanned = func() {
		if r.racing.Swap(false) {
			r.log.store("t", "racing")
		}
	}
	dir, logger := t.TempDir(), slog.New(slog.DiscardHandler)
	topics, err := topic.Open(topic.Options{Path: filepath.Join(dir, "topics.json"), Logger: logger, Cluster: "C", Broker: "a"})
	r.check(err)
	topics.SetHooks(topic.Hooks{LogEnd: r.log.LogEnd, Committed: r.log.WaitCommitted})
	groups, err := group.Open(group.Options{FS: vfs.OS, Path: filepath.Join(dir, "groups.json"), Logger: logger})
	r.check(err)
	r.recorded = func([]byte) {}
	r.deps = Deps{
		Logger: logger, Store: metadata.InMemory(), Cluster: "C", Group: "a", Controlled: true, Topics: topics, Groups: groups, Log: &r.log,
		Agreements: openAgreements(t, dir, func(change []byte) { r.recorded(change) }),
		Save:       func() error { return nil }, Import: func(context.Context, bool) error { return nil },
		RemoveTopics: func(names []string) error {
			_, err := topics.Delete(names...)
			return err
		},
	}
	r.start()
	t.Cleanup(func() {
		r.stop()
		r.check(errors.Join(topics.Close(), groups.Close()))
	})
	return r
}

// start gives the group a new master.
func (r *rig) start() {
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() { r.deps.Store.Follow(ctx, r.cluster) })
	synctest.Wait()
	r.master = NewMaster(r.deps)
	r.check(r.master.Lead())
	running.Go(func() { _ = r.master.Run(ctx) })
	r.stop = func() { cancel(); running.Wait() }
}

func (r *rig) change(c metadata.Change) metadata.Position {
	c.Time = time.Now().UnixMilli()
	revision, err := r.cluster.apply(&c)
	r.check(err)
	return metadata.Position{Source: r.cluster.source, Revision: revision}
}

func creation(queues int32) metadata.Op {
	c := protocol.NewTopicConfig("t")
	c.ReadQueueNums, c.WriteQueueNums = queues, queues
	return metadata.Put(metadata.Topics, "t", metadata.Topic{Settings: metadata.TopicSettings(c), Groups: []string{"a"}})
}

// do executes a step of a script. A word that is no step is sent as a message.
func (r *rig) do(step string) {
	switch step {
	case "wait":
		time.Sleep(5 * time.Second)
	case "cut", "heal":
		r.cluster.cut.Store(step == "cut")
		background.Notify(r.cluster.changed)
	case "stop":
		r.stop()
	case "start":
		r.start()
	case "create":
		r.change(metadata.Change{Ops: []metadata.Op{creation(4)}})
	case "create-smaller":
		r.change(metadata.Change{Ops: []metadata.Op{creation(1)}})
	case "delete":
		r.deleted = r.change(metadata.Change{Ops: []metadata.Op{metadata.Delete(metadata.Topics, "t")}})
	case "request":
		r.check(r.master.AwaitDeletion(r.t.Context(), metadata.Topics, "t", r.deleted, func() error { return r.deps.RemoveTopics([]string{"t"}) }))
	case "delayed-request": // a round that waits for a slow disk holds up the request, and the topic is created meanwhile
		r.master.rounds.Lock()
		time.AfterFunc(time.Second, func() {
			r.do("create")
			r.master.rounds.Unlock()
		})
		r.check(r.master.AwaitDeletion(r.t.Context(), metadata.Topics, "t", r.deleted, func() error { return errors.New("the new topic is removed") }))
	case "slow-request": // the topic is created while the request removes the old one
		r.check(r.master.AwaitDeletion(r.t.Context(), metadata.Topics, "t", r.deleted, func() error {
			r.do("create")
			return r.deps.RemoveTopics([]string{"t"})
		}))
	case "other-cluster":
		r.cluster = &controllers{source: "other", changed: make(chan struct{}, 1)}
	case "recover":
		r.cluster.table.SetOrigin("first", false)
		r.cluster.source, r.cluster.former = "second", []string{"first"}
	case "import-creation":
		r.change(metadata.Change{Imports: []metadata.Entry{{Kind: metadata.Topics, Key: "t", Value: creation(4).Value, DeletedAt: 1, Origin: metadata.Origin{Source: "first", Revision: 9}}}})
	case "racing":
		r.racing.Store(true)
	case "unconfirmed":
		r.log.unconfirmed.Store(true)
	case "timed":
		r.log.store(protocol.TopicWheelTimer, step)
	default:
		r.log.store("t", step)
	}
	time.Sleep(time.Millisecond)
}

func TestDeletionRemovesOnlyWhatWasStoredWithCurrentMetadata(t *testing.T) {
	t.Parallel()
	const gone = "no topic"
	for name, tt := range map[string]struct{ script, want string }{
		"deleted in time":                     {"last delete", gone},
		"created again in time":               {"last delete create new", "new"},
		"created again during a cut":          {"cut wait delete create new wait heal", "new"},
		"during a short cut":                  {"cut delete create new heal", "new"},
		"with fewer queues":                   {"cut wait delete create-smaller new heal", "new"},
		"only a timed message":                {"cut wait delete create timed heal", "timed"},
		"nothing was sent during the cut":     {"cut wait delete create heal", ""},
		"a message arrives as the cut ends":   {"cut wait delete create racing heal", "racing"},
		"the next master learns of it":        {"cut wait delete create new stop heal start", "new"},
		"a new master is cut off":             {"last wait stop delete create cut start new wait heal", "new"},
		"a crash right after the cut":         {"cut delete create new stop heal start", "new"},
		"two crashes right after the cut":     {"cut delete create new stop start newer stop heal start", "new newer"},
		"a crash before the next answer":      {"last stop delete create start", "last"},
		"the group was stopped":               {"last stop delete start", gone},
		"deleted during a cut":                {"last cut wait delete heal", gone},
		"deleted during a cut, and used":      {"cut wait delete new heal", "new"},
		"used while the removal fails":        {"cut wait delete racing unconfirmed heal", "racing"},
		"used, and the next master goes on":   {"cut wait delete racing unconfirmed heal stop start", "racing"},
		"the removal fails once":              {"cut wait delete unconfirmed heal", gone},
		"deleted again after the cut":         {"cut wait delete create new heal wait delete", gone},
		"the request of the tool is late":     {"delete create new request", "new"},
		"the request of the tool has to wait": {"delete delayed-request new", "new"},
		"the request of the tool is slow":     {"delete slow-request new", "new"},
		"deleted in another cluster":          {"stop other-cluster delete start", "old"},
		"smaller in another cluster":          {"stop other-cluster create-smaller start", "old"},
		"deleted after a recovery":            {"stop recover delete start", gone},
		"a recovery has missed the creation":  {"stop recover start wait new wait import-creation", "new"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				for step := range strings.FieldsSeq("create old wait " + tt.script + " wait stop") {
					r.do(step)
				}
				got := []string{gone}
				if c := r.deps.Topics.Get("t"); c != nil {
					got = nil
					for _, record := range r.log.records[max(r.log.start, c.Since):] {
						got = append(got, string(record.Body))
					}
					if c.ReadQueueNums != 4 || c.Perm&protocol.PermWrite == 0 {
						t.Errorf("the topic has the settings %+v", c.TopicConfig)
					}
				}
				r.check(r.deps.Topics.SendRefusal("t"))
				if strings.Join(got, " ") != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			})
		})
	}
}

func TestLateDeletionRefusesSendsFromItsLastSearchToTheRemoval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for step := range strings.FieldsSeq("create old wait stop delete") {
			r.do(step)
		}
		var atSearch, atRemoval error
		r.log.scanned = func() { atSearch = r.deps.Topics.SendRefusal("t") }
		remove := r.deps.RemoveTopics
		r.deps.RemoveTopics = func(names []string) error {
			atRemoval = r.deps.Topics.SendRefusal("t")
			if atSearch == nil {
				t.Error("sends were accepted during the last search")
			}
			return remove(names)
		}
		for step := range strings.FieldsSeq("start wait stop") {
			r.do(step)
		}
		if atRemoval == nil {
			t.Error("sends were accepted during the removal")
		}
	})
}

func TestIdleMasterWritesNoMarkers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.stop()
		r.recorded = func(change []byte) { r.log.store(store.StateTopic, string(change)) }
		for step := range strings.FieldsSeq("start create wait message wait") {
			r.do(step)
		}
		end := r.log.LogEnd()
		if r.do("wait"); r.log.LogEnd() != end {
			t.Errorf("%d further records", r.log.LogEnd()-end)
		}
	})
}

func TestCreationThatALateReportUndoesIsNoSuccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		create := func(group string) error {
			p := r.change(metadata.Change{Ops: []metadata.Op{creation(4)}})
			r.do("heal")
			r.do("wait")
			return r.master.AwaitEdits(t.Context(), p, []Edit{{Kind: metadata.Topics, Name: "t", Groups: []string{group}}})
		}
		for group, want := range map[string]error{"a": ErrRemoved, "another": nil} {
			r.check(create("a"))
			r.do("cut")
			r.check(r.master.Remove(metadata.Topics, "t", func() error { return r.deps.RemoveTopics([]string{"t"}) }))
			if err := create(group); !errors.Is(err, want) {
				t.Errorf("a creation for broker group %s: got %v, want %v", group, err, want)
			}
		}
	})
}
