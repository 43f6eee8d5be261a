// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/testenv"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMain(m *testing.M) {
	testrun.Parallelize()
	goleak.VerifyTestMain(m)
}

// running is a broker that serves on real sockets, and a client of it.
type running struct {
	testing.TB
	*broker.Broker
	cfg        broker.Config
	addr, fast string
	client     *remoting.Client
	stop       func() // stops the broker; once
	log        *logText
	slaves     net.Listener // see Deps
}

// logText stores the log.
type logText struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *logText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// testTimings are short, so that tests do not wait for them. A slow disk must not make a master resign.
var testTimings = role.Timings{Copy: 50 * time.Millisecond, Connect: 50 * time.Millisecond, Repair: 100 * time.Millisecond, Reopen: 50 * time.Millisecond, Stuck: testTimeout, Report: 500 * time.Millisecond}

// start runs a broker in an empty directory.
func start(t testing.TB, change ...func(*broker.Config)) *running {
	t.Helper()
	return startWith(t, testConfig(t, change...))
}

// testConfig returns settings for a broker in an empty directory.
func testConfig(t testing.TB, change ...func(*broker.Config)) broker.Config {
	t.Helper()
	cfg := broker.DefaultConfig()
	cfg.Identity.Name, cfg.Identity.Bind, cfg.Identity.Port = "broker-a", "127.0.0.1", 0 // a free port
	cfg.Store.Root = t.TempDir()
	cfg.Store.LogFileBytes = 8 << 20
	cfg.Store.Flush = store.AsyncFlush
	cfg.Store.Index.Slots, cfg.Store.Index.Entries = 1000, 10_000 // the default makes a file of 400 MB, which afterCrash copies
	// Expired files go when a test asks for it, and not because of the hour.
	cfg.Store.Retention.DeleteWhen = ""
	// A busy machine or a slow disk must not make the broker refuse requests.
	cfg.Pools.SendWait, cfg.Pools.PullWait, cfg.Pools.AdminWait, cfg.Pools.HeartbeatWait = testTimeout, testTimeout, testTimeout, testTimeout
	cfg.Send.BusyAfter, cfg.Store.Flushing.SyncTimeout = testTimeout, testTimeout
	cfg.Replication.Timeout = testTimeout // a message that is sent again would be there twice
	for _, c := range change {
		c(&cfg)
	}
	return cfg
}

// startWith runs a broker with just these settings, on free ports.
func startWith(t testing.TB, cfg broker.Config, change ...func(*broker.Deps)) *running {
	t.Helper()
	main, fast := testport.Listen(t), testport.Listen(t)
	cfg.Identity.Port = int32(main.Addr().(*net.TCPAddr).Port)
	r := &running{TB: t, cfg: cfg, addr: main.Addr().String(), fast: fast.Addr().String(), log: &logText{}}
	deps := r.testDeps()
	for _, c := range change {
		c(&deps)
	}
	r.slaves = deps.Slaves
	var err error
	r.Broker, err = broker.New(context.Background(), cfg, deps)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var parts sync.WaitGroup
	parts.Go(func() {
		if err := r.Serve(main, fast); err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	parts.Go(func() {
		if err := r.Run(ctx); err != nil && !errors.Is(err, faultfs.ErrPowerCut) {
			t.Errorf("run: %v", err)
		}
	})
	r.client = remoting.NewClient(nil, testport.Dialer(t), remoting.DefaultConfig())
	var once sync.Once
	r.stop = func() {
		once.Do(func() {
			drain, done := context.WithTimeout(context.Background(), testTimeout)
			defer done()
			if err := r.Shutdown(drain); err != nil && !errors.Is(err, faultfs.ErrPowerCut) {
				t.Errorf("shutdown: %v", err)
			}
			cancel()
			parts.Wait()
			_ = r.client.Close()
		})
	}
	t.Cleanup(r.stop)
	t.Cleanup(r.checkLog)
	return r
}

// testDeps returns the dependencies of a broker that a test starts.
func (r *running) testDeps() broker.Deps {
	env := testenv.Of(r.TB)
	return broker.Deps{Logger: slog.New(slog.NewTextHandler(r.log, nil)), Timings: testTimings, FS: env.Disk, Boot: env.Boot, Key: testenv.Key(r.TB)}
}

// checkLog fails the test if a log line has a nil error. If the test has failed, it prints the log.
func (r *running) checkLog() {
	if strings.Contains(r.log.String(), "=<nil>") {
		r.Error("the log has a nil error")
	}
	if r.Failed() {
		r.Logf("the log of the broker at %s:\n%s", r.addr, r.log)
	}
}

// ext are the extFields of a request.
type ext map[string]any

func (e ext) fields() header.Fields {
	var f header.Fields
	for k, v := range e {
		if v != nil {
			f.Add(k, fmt.Sprint(v))
		}
	}
	return f
}

// answer is what came back.
type answer struct {
	*remoting.Command
	t testing.TB
}

func (a answer) ext(name string) string { return a.Fields.Text(name) }

// records are the messages in the body.
func (a answer) records() []message.Record {
	a.t.Helper()
	rs, err := message.DecodeAll(a.Body)
	if err != nil {
		a.t.Fatal(err)
	}
	return rs
}

func (a answer) bodies() string {
	var out []string
	for _, r := range a.records() {
		out = append(out, string(r.Body))
	}
	return strings.Join(out, " ")
}

// testTimeout is how long tests wait for what has to happen.
const testTimeout = time.Minute

// call sends a request to the main port.
func (r *running) call(code int32, e ext, body ...byte) answer {
	r.Helper()
	return r.callAt(r.addr, &remoting.Command{Code: code, Fields: e.fields(), Body: body})
}

func (r *running) callAt(addr string, cmd *remoting.Command) answer {
	r.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	resp, err := r.client.Call(ctx, addr, cmd)
	if err != nil {
		r.Fatalf("call %s: %v", protocol.CodeName(cmd.Code), err)
	}
	return answer{resp, r}
}

// callAs sends a request as a client of another version.
func (r *running) callAs(version int32, cmd *remoting.Command) answer {
	r.Helper()
	rc := remoting.DefaultConfig()
	rc.Version = version
	c := remoting.NewClient(nil, testport.Dialer(r), rc)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	resp, err := c.Call(ctx, r.addr, cmd)
	if err != nil {
		r.Fatalf("call %s: %v", protocol.CodeName(cmd.Code), err)
	}
	return answer{resp, r}
}

// success is call for what has to succeed.
func (r *running) success(code int32, e ext, body ...byte) answer {
	r.Helper()
	a := r.call(code, e, body...)
	if a.Code != protocol.Success {
		r.Fatalf("%s: %s %s", protocol.CodeName(code), protocol.ResponseName(a.Code), a.Remark)
	}
	return a
}

// dial returns a new connection.
func (r *running) dial(h remoting.Handler) *remoting.Conn {
	r.Helper()
	nc, err := testport.Dial(r, r.addr)
	if err != nil {
		r.Fatal(err)
	}
	c := remoting.NewConn(nc, h, remoting.DefaultConfig())
	r.Cleanup(func() { _ = c.Close(); <-c.Done() })
	return c
}

var names atomic.Int64

// name returns a unique name.
func name(kind string) string { return fmt.Sprintf("%s_%d", kind, names.Add(1)) }

// topic creates a topic with one queue, or with the given settings.
func (r *running) topic(change ...func(*protocol.TopicConfig)) string {
	r.Helper()
	c := protocol.NewTopicConfig(name("T"))
	c.ReadQueueNums, c.WriteQueueNums = 1, 1
	for _, f := range change {
		f(c)
	}
	if _, err := r.Probe().Topics.Ensure(c); err != nil {
		r.Fatal(err)
	}
	return c.TopicName
}

// group creates a group with the defaults, or with the given settings.
func (r *running) group(change ...func(*protocol.SubscriptionGroupConfig)) string {
	r.Helper()
	c := protocol.NewSubscriptionGroupConfig(name("G"))
	for _, f := range change {
		f(c)
	}
	if err := r.Probe().Groups.Update(c); err != nil {
		r.Fatal(err)
	}
	return c.GroupName
}

// set changes settings while the broker runs, as a forced request does.
func (r *running) set(change func(*broker.Config)) {
	r.Helper()
	if err := r.Probe().Config.Update(func(c *broker.Config) error { change(c); return nil }); err != nil {
		r.Fatal(err)
	}
	r.Probe().Limits.Accept(lossguard.Keys())
}

// sendExt is the header of a send with single letters; more fields replace or, when nil, remove them.
func sendExt(topic string, more ext) ext {
	e := ext{
		"a": "producers", "b": topic, "c": protocol.TopicDefault, "d": 4, "e": 0, "f": 0, "g": time.Now().UnixMilli(), "h": 0,
		"i": "", "j": 0, "k": false, "m": false,
	}
	maps.Copy(e, more)
	return e
}

// untilAccepted repeats a send with a remark until it succeeds. A broker that is opened again closes its connections.
func (r *running) untilAccepted(what, topic, body string, more ext, remark string) {
	r.Helper()
	r.until(what, func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		cmd := &remoting.Command{Code: protocol.SendMessageV2, Remark: remark, Fields: sendExt(topic, more).fields(), Body: []byte(body)}
		resp, err := r.client.Call(ctx, r.addr, cmd)
		if err != nil && !errors.Is(err, remoting.ErrClosed) {
			r.Fatalf("%s: %v", what, err)
		}
		return err == nil && resp.Code == protocol.Success
	})
}

func (r *running) trySend(topic, body string, more ext) answer {
	r.Helper()
	return r.call(protocol.SendMessageV2, sendExt(topic, more), []byte(body)...)
}

func (r *running) send(topic, body string, more ext) answer {
	r.Helper()
	return r.success(protocol.SendMessageV2, sendExt(topic, more), []byte(body)...)
}

// props is the properties field of a send: "a=1 b=2".
func props(pairs string) ext { return ext{"i": string(propertyText(pairs))} }

// fill sends messages m0, m1, ... to queue 0 and waits until they can be read.
func (r *running) fill(topic string, n int, pairs string) {
	r.Helper()
	for i := range n {
		r.send(topic, fmt.Sprintf("m%d", i), props(pairs))
	}
	r.readable(topic, 0, int64(n))
}

// readable waits until a queue has that many messages.
func (r *running) readable(topic string, queueID int32, n int64) {
	r.Helper()
	r.until(fmt.Sprintf("%d messages in %s", n, topic), func() bool {
		_, end := r.Probe().Store.QueueRange(topic, queueID)
		return end >= n
	})
}

func (r *running) until(what string, ok func() bool) {
	r.Helper()
	testrun.Eventually(r, what, ok)
}

// pullExt is the header of a pull that brings its subscription.
func pullExt(topic, group string, offset int64, more ext) ext {
	e := ext{
		"consumerGroup": group, "topic": topic, "queueId": 0, "queueOffset": offset, "maxMsgNums": 32, "sysFlag": protocol.PullSubscription,
		"commitOffset": 0, "suspendTimeoutMillis": 0, "subscription": "*", "subVersion": 0, "expressionType": "TAG",
	}
	maps.Copy(e, more)
	return e
}

func (r *running) pull(topic, group string, offset int64, more ext) answer {
	r.Helper()
	return r.call(protocol.PullMessage, pullExt(topic, group, offset, more))
}

// first reads the first message of a queue, waiting for it.
func (r *running) first(topic string, queueID int32) message.Record {
	r.Helper()
	r.readable(topic, queueID, 1)
	a := r.pull(topic, protocol.GroupTools, 0, ext{"queueId": queueID})
	rs := a.records()
	if a.Code != protocol.Success || len(rs) == 0 {
		r.Fatalf("pull of %s: %s %s", topic, protocol.ResponseName(a.Code), a.Remark)
	}
	return rs[0]
}

// join adds the connection's client to a group.
func (r *running) join(c *remoting.Conn, clientID, groupName string, model protocol.MessageModel, subs ...*protocol.SubscriptionData) {
	r.Helper()
	r.heartbeat(c, protocol.HeartbeatData{ClientID: clientID, ConsumerDataSet: []protocol.ConsumerData{{
		GroupName: groupName, ConsumeType: protocol.ConsumePassively, MessageModel: model,
		ConsumeFromWhere: protocol.ConsumeFromLastOffset, SubscriptionDataSet: subs,
	}}, ProducerDataSet: []protocol.ProducerData{}})
}

func (r *running) heartbeat(c *remoting.Conn, h protocol.HeartbeatData) {
	r.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	resp, err := c.Call(ctx, &remoting.Command{Code: protocol.HeartBeat, Body: javajson.Marshal(&h, javajson.Bare)})
	if err != nil || resp.Code != protocol.Success {
		r.Fatalf("heartbeat: %v %v", resp, err)
	}
}

// subscription to a topic by a tag expression.
func subscription(t testing.TB, topic, expression string, version int64) *protocol.SubscriptionData {
	t.Helper()
	s, err := protocol.ParseTagExpression(topic, expression)
	if err != nil {
		t.Fatal(err)
	}
	s.SubVersion = version
	return s
}

// propertyText writes name=value pairs with blanks between as property text: "a=1 b=2".
func propertyText(pairs string) []byte {
	var p []byte
	for pair := range strings.FieldsSeq(pairs) {
		name, value, _ := strings.Cut(pair, "=")
		p = message.AppendProperty(p, name, value)
	}
	return p
}
