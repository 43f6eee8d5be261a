// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview/backlog"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // makes tests independent of how full the disk is
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// run runs a test in virtual time, with a View of the groups "audit" and "billing", and of the lane "canary". The topic
// orders has 10 messages, of which those at the offsets 1, 5 and 9 belong to the lane.
func run(t *testing.T, test func(*testing.T, *View)) {
	synctest.Test(t, func(t *testing.T) {
		st := openStore(t)
		for i := range 10 {
			env := "stable"
			if i%4 == 1 {
				env = "canary"
			}
			must(t, send(st, env))
		}
		topics, groups, offsets := openTables(t)
		members := newMembers()
		pops, err := pop.Open(pop.Deps{FS: faultfs.NewDisk(), Root: "/", Offsets: offsets})
		must(t, err)
		divider := split.NewDivider(newLanes())
		list := &readers.List{Topics: topics, Groups: groups, Clients: members, Offsets: offsets}
		list.Connect(readers.Parts{Divider: divider})
		test(t, &View{
			Topics:      topics,
			Groups:      groups,
			Members:     members,
			Offsets:     offsets,
			Store:       st,
			Pop:         pops,
			Backlog:     backlog.Estimator{Store: st, Members: members},
			Divider:     divider,
			Readers:     list,
			SkipRemoved: func(_ string, _ int32, offset int64) int64 { return offset },
		})
	})
}

// progress records that a group has committed and pulled the topic orders up to two offsets.
func progress(v *View, group string, committed, pulled int64) {
	v.Offsets.Commit("orders", group, 0, committed)
	v.Offsets.SetPulled([]byte("orders"), []byte(group), 0, offset.Pull{Next: pulled, At: time.Now()})
}

// lanes is a split.Source in which the lane "canary" takes the messages of "billing" that have env='canary'.
type lanes struct{ families split.Families }

func newLanes() *lanes {
	lane := &split.Lane{Name: "canary", Periods: []split.Period{{Rule: split.Rule{Filter: "env = 'canary'"}, Open: true}}}
	cache := filter.NewCache(filter.DefaultCacheEntries, filter.DefaultCacheBytes)
	family := split.NewFamily("billing", []*split.Lane{lane}, cache.Compile)
	return &lanes{families: split.Families{
		ByBase: map[string]*split.Family{"billing": family},
		ByLane: map[string]*split.Family{"canary": family},
	}}
}

func (l *lanes) Families() *split.Families                           { return &l.families }
func (*lanes) Asked(string, string)                                  {}
func (*lanes) Skipped(string, store.QueueName, int64)                {}
func (*lanes) StartOffset(*split.Lane, string, int32) (int64, error) { return 0, nil }

// openTables opens empty tables, and creates the topic orders with one queue.
func openTables(t *testing.T) (*topic.Table, *group.Table, *offset.Table) {
	disk := faultfs.NewDisk()
	must(t, vfs.CreateDir(disk, "/config"))
	logger := slog.New(slog.DiscardHandler)
	topics, err := topic.Open(topic.Options{FS: disk, Path: "/config/topics.json", Logger: logger, Cluster: "C", Broker: "a"})
	must(t, err)
	groups, err := group.Open(group.Options{FS: disk, Path: "/config/groups.json", Logger: logger})
	must(t, err)
	t.Cleanup(func() { must(t, errors.Join(topics.Close(), groups.Close())) })
	offsets, err := offset.Open(offset.Options{
		FS:          disk,
		Path:        "/config/offsets.json",
		Logger:      logger,
		VersionStep: func() int64 { return 1 },
	})
	must(t, err)
	orders := protocol.NewTopicConfig("orders")
	orders.ReadQueueNums, orders.WriteQueueNums = 1, 1
	_, err = topics.Ensure(orders)
	must(t, err)
	return topics, groups, offsets
}

// peer is the connection of a member.
type peer struct{ group.Peer }

func (peer) ID() uint64         { return 1 }
func (peer) RemoteAddr() string { return "10.0.0.5:4000" }
func (peer) Closed() bool       { return false }

// join adds a member that subscribes to a topic to a group.
func join(members *group.Members, name, topic string, kind protocol.ConsumeType, model protocol.MessageModel) {
	subscriptions := []*protocol.SubscriptionData{{Topic: topic, SubString: protocol.SubscribeAll}}
	membership := group.Membership{Group: name, Type: kind, Model: model, Subscriptions: subscriptions}
	members.Join(group.Client{Conn: peer{}, ID: "app-1"}, membership, time.Now())
}

func newMembers() *group.Members {
	return group.NewMembers(group.MembersOptions{
		Logger:   slog.New(slog.DiscardHandler),
		Expiry:   func() time.Duration { return time.Hour },
		RealTime: func() bool { return false },
		MaxSize:  func() int { return 1 << 20 },
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func storeConfig() store.Config {
	cfg := store.DefaultConfig()
	cfg.Root = "/data"
	cfg.LogFileBytes, cfg.QueueFileBytes = 1<<20, 20*1000
	cfg.Files.TailBytes, cfg.Files.AheadBytes = 1<<20, 64<<10
	cfg.Index.Enable = false
	return cfg
}

// openStore opens an empty store on a simulated disk. The test must run in virtual time.
func openStore(t *testing.T) *store.Store {
	deps := store.Deps{FS: faultfs.NewDisk(), Logger: slog.New(slog.DiscardHandler), State: store.NoState{}}
	st, err := store.Open(t.Context(), storeConfig(), deps)
	must(t, err)
	t.Cleanup(func() { must(t, st.Close()) })
	return st
}

// appended is a store.Waiter that passes on the error of an append.
type appended struct {
	store.Patient
	done chan error
}

func (a appended) Appended(r *store.Appended) { a.done <- r.Err }
func (appended) Flush()                       {}

// send stores a message with the property env in queue 0 of the topic orders, and waits until it is readable.
func send(st *store.Store, env string) error {
	a := appended{done: make(chan error, 1)}
	m := &store.Message{Topic: "orders", Body: []byte(env), Properties: message.AppendProperty(nil, "env", env)}
	st.Append(m, a)
	st.Commit()
	err := <-a.done
	synctest.Wait()
	return err
}
