// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

import (
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // makes tests independent of how full the disk is
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// master is a Table with the parts that it needs. It begins with 5 messages in the topic orders, of which the group
// billing has committed 3.
type master struct {
	*testing.T
	*Table
	deps     Deps
	groups   *group.Table
	promoted protocol.Promotion
	risk     TailRisk
}

// run runs a test in virtual time. The test calls master.restart to open the Table.
func run(t *testing.T, test func(m *master)) {
	synctest.Test(t, func(t *testing.T) {
		m := &master{T: t}
		m.deps = Deps{
			Logger:   slog.New(slog.DiscardHandler),
			FS:       faultfs.NewDisk(),
			Root:     "/",
			Store:    openStore(t),
			Members:  newMembers(),
			Locate:   func(physicalOffset int64) int64 { return physicalOffset },
			Promoted: func() protocol.Promotion { return m.promoted },
			Diverged: func() bool { return false },
			TailRisk: func() TailRisk { return m.risk },
		}
		must(t, vfs.CreateDir(m.deps.FS, "/config"))
		m.deps.Topics, m.groups, m.deps.Offsets = openTables(t)
		m.send(5)
		m.deps.Offsets.Commit("orders", "billing", 0, 3)
		test(m)
	})
}

func (m *master) send(count int) {
	for range count {
		must(m.T, send(m.deps.Store, "stable"))
	}
}

// restart opens the Table from its files, applies state records, and makes the broker the master.
func (m *master) restart(records ...string) {
	d := &m.deps
	d.State = state.New(state.Deps{
		Logger:  d.Logger,
		Topics:  d.Topics,
		Groups:  m.groups,
		Offsets: d.Offsets,
		Modes:   new(group.Modes),
		Locks:   new(group.Locks),
	})
	builtIn := len(d.State.Probe().Components())
	var err error
	m.Table, err = Open(*d)
	must(m.T, err)
	for _, record := range records {
		must(m.T, m.now.Component().Apply([]byte(record), 0))
	}
	for _, c := range d.State.Probe().Components()[builtIn:] {
		must(m.T, c.Lead())
	}
}

// call sends a request through the checks of the Table, to a handler that answers with success. fields has pairs of
// names and values.
func (m *master) call(code int32, access router.Access, body string, fields ...string) (*remoting.Command, error) {
	succeed := func(*remoting.Exchange) (*remoting.Command, error) { return &remoting.Command{}, nil }
	routes := m.AddTo([]router.Route{{Code: code, Access: access, Handle: succeed}}, nil)
	x := &remoting.Exchange{Conn: new(remoting.Conn), Request: remoting.Command{Code: code, Body: []byte(body)}}
	for pair := range slices.Chunk(fields, 2) {
		x.Request.Fields.Add(pair[0], pair[1])
	}
	slices.Reverse(routes) // the Table's own routes come first
	return routes[slices.IndexFunc(routes, func(r router.Route) bool { return r.Code == code })].Handle(x)
}

// callQueue sends a request of the group billing about the queue of the topic orders.
func (m *master) callQueue(code int32, fields ...string) (*remoting.Command, error) {
	fields = append(fields, "consumerGroup", "billing", "topic", "orders", "queueId", "0")
	return m.call(code, router.Sub.On(router.Topic), "", fields...)
}

// served is the result of master.pull for a pull that reaches the handler.
const served = -1

// pull checks to which offset a pull is moved.
func (m *master) pull(offset, want int64) {
	m.Helper()
	resp, err := m.callQueue(protocol.PullMessage, "queueOffset", strconv.FormatInt(offset, 10), "maxMsgNums", "32",
		"sysFlag", "0", "commitOffset", "0", "suspendTimeoutMillis", "0", "subVersion", "0")
	must(m.T, err)
	got := int64(served)
	if resp.Code == protocol.PullOffsetMoved {
		got = resp.Header.(*protocol.PullResponse).NextBeginOffset
	}
	if got != want {
		m.Errorf("a pull at %d is moved to %d, want %d (%d: not moved)", offset, got, want, served)
	}
}

func (m *master) commit(offset int64) error {
	_, err := m.callQueue(protocol.UpdateConsumerOffset, "commitOffset", strconv.FormatInt(offset, 10))
	return err
}

// refused checks that err is a response with a code.
func (m *master) refused(err error, code int32) {
	m.Helper()
	if refusal, ok := errors.AsType[*protocol.Error](err); !ok || refusal.Code != code {
		m.Errorf("the error is %v, want the code %d", err, code)
	}
}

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

// openStore opens an empty store on a simulated disk. The test must run in virtual time.
func openStore(t *testing.T) *store.Store {
	cfg := store.DefaultConfig()
	cfg.Root = "/data"
	cfg.LogFileBytes, cfg.QueueFileBytes = 1<<20, 20*1000
	cfg.Files.TailBytes, cfg.Files.AheadBytes = 1<<20, 64<<10
	cfg.Index.Enable = false
	deps := store.Deps{FS: faultfs.NewDisk(), Logger: slog.New(slog.DiscardHandler), State: store.NoState{}}
	st, err := store.Open(t.Context(), cfg, deps)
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
