// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func manyTopics(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("topic-%06d", i)
	}
	return names
}

// Route queries do not wait for a change of many topics to complete. The test repeats each change until a reader sees it half
// done.
func TestLargeChangesDoNotBlockReaders(t *testing.T) {
	t.Parallel()
	topics := manyTopics(20 * pauseEvery)
	w := newTestTable(t)
	w.register(broker{topics: []string{"T", "U"}})
	count := func() int { n, _ := w.table.sizes(); return n }
	writable := func() int {
		return len(w.table.topicsWhere(func(p *topic) bool { return protocol.CanWrite(p.queues[0].Perm) }))
	}
	version := int64(0)
	register := func(names []string) func() {
		return func() {
			version++
			w.register(broker{name: "b", conn: 2, topics: names, version: version, complete: true})
		}
	}
	few := topics[:2]
	for _, row := range []struct {
		change       string
		before, make func()
		look         func() int
	}{
		{"a registration", register(few), register(topics), count},
		{"a registration without them", register(topics), register(few), count},
		{"the end of a registration", register(topics), func() { w.closeConn(2) }, count},
		{"taking the write permission", register(topics), func() { w.table.wipeWritePerm("b") }, writable},
		{"giving it back", func() { register(topics)(); w.table.wipeWritePerm("b") }, func() { w.table.addWritePerm("b") }, writable},
	} {
		t.Run(row.change, func(t *testing.T) {
			for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
				row.before()
				before, done := row.look(), make(chan struct{})
				go func() { defer close(done); row.make() }()
				seen := map[int]bool{}
				for running := true; running; {
					select {
					case <-done:
						running = false
					default:
						seen[row.look()] = true
					}
				}
				delete(seen, before)
				delete(seen, row.look())
				if len(seen) > 0 {
					return
				}
			}
			t.Error("readers wait until the change is complete")
		})
	}
}

// 40 brokers that register a topic with two billion queues each do not stop its clients, nor hide the queues of others.
func TestQueuesOfARouteAreLimited(t *testing.T) {
	t.Parallel()
	s := start(t, nil)
	p := s.dial()
	p.register(protocol.RegisterBrokerRequest{}, 1, "T", "U")
	for i := range 40 {
		body := bodyOf([]string{"T", "U"}, 1)
		for _, c := range body.Topics.TopicConfigTable {
			c.ReadQueueNums, c.WriteQueueNums = math.MaxInt32, math.MaxInt32
		}
		p.must(protocol.RegisterBroker, javajson.Marshal(body, javajson.Bare),
			"brokerName", fmt.Sprint("huge", i), "brokerAddr", fmt.Sprint("huge:", i), "clusterName", "C", "brokerId", "0")
	}
	var r protocol.TopicRouteData
	if err := javajson.Unmarshal(p.must(protocol.GetRouteInfoByTopic, nil, "topic", "T").Body, &r); err != nil {
		t.Fatal(err)
	}
	read, write := 0, 0
	for _, q := range r.QueueDatas {
		read, write = read+int(q.ReadQueueNums), write+int(q.WriteQueueNums)
		if q.BrokerName == "a" && (q.ReadQueueNums != 16 || q.WriteQueueNums != 16) {
			t.Errorf("the small broker has %d/%d queues, want 16/16", q.ReadQueueNums, q.WriteQueueNums)
		}
	}
	if len(r.QueueDatas) != 41 || read > protocol.MaxQueues || write > protocol.MaxQueues {
		t.Errorf("%d brokers with %d queues for reading and %d for writing, want 41 and at most %d", len(r.QueueDatas), read, write, protocol.MaxQueues)
	}
}

// A cluster is removed with its last broker.
func TestClustersEndWithTheirBrokers(t *testing.T) {
	t.Parallel()
	w := newTestTable(t)
	w.register(broker{topics: []string{"T", "U"}})
	for i := range 10 {
		if _, err := w.try(broker{id: 1, cluster: fmt.Sprint("D", i), conn: 2}); err == nil {
			t.Error("a slave of another cluster has joined the group")
		}
		w.register(broker{name: "b", cluster: fmt.Sprint("D", i), conn: 2})
		w.closeConn(2)
	}
	if info := w.clusterInfo(); len(info.ClusterAddrTable) != 1 {
		t.Errorf("clusters %v, want C", info.ClusterAddrTable)
	}
}

// The data that a broker registers is part of responses to clients, which cannot read more than 16 MiB.
func TestOversizedRegistrations(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("reaches a limit of many megabytes")
	}
	log := &syncBuffer{}
	s := startWith(t, Deps{Logger: slog.New(slog.NewTextHandler(log, nil))}, nil)
	p := s.dial()
	long := strings.Repeat("x", 5_000_000)
	register := func(name, addr string, id int, body *protocol.RegisterBrokerBody) *remoting.Command {
		return p.call(protocol.RegisterBroker, javajson.Marshal(body, javajson.Bare),
			"brokerName", name, "brokerAddr", addr, "clusterName", "C", "brokerId", fmt.Sprint(id))
	}
	filters := bodyOf([]string{"T", "U"}, 1)
	filters.FilterServerList = []string{long}
	for _, row := range []struct {
		what, name, addr string
		body             *protocol.RegisterBrokerBody
		remark           string
	}{
		{"a broker name of 5 MB", long, "a:0", bodyOf([]string{"T", "U"}, 1), "has 5000000 bytes, at most 255 are allowed"},
		{"an address of 5 MB", "a", long, bodyOf([]string{"T", "U"}, 1), "has 5000000 bytes, at most 255 are allowed"},
		{"a topic name of 5 MB", "a", "a:0", bodyOf([]string{"T", long}, 1), "has 5000000 bytes, at most 255 are allowed"},
		{"a filter server of 5 MB", "a", "a:0", filters, "has 5000000 bytes, at most 4096 are allowed"},
	} {
		if answer := register(row.name, row.addr, 0, row.body); answer.Code != protocol.SystemError || !contains(answer.Remark, row.remark) {
			t.Errorf("%s: %d %.200q", row.what, answer.Code, answer.Remark)
		}
	}
	for id := range maxIDs {
		if id%(maxBrokersPerConn/2) == 0 {
			p = s.dial()
		}
		if answer := register("a", fmt.Sprint("a:", id), id, bodyOf([]string{"T", "U"}, 1)); answer.Code != protocol.Success {
			t.Fatalf("broker %d: %s", id, answer.Remark)
		}
	}
	if answer := register("a", "a:new", maxIDs, bodyOf([]string{"T", "U"}, 1)); !contains(answer.Remark, "1000 brokers are registered under the name a") {
		t.Errorf("one more broker: %d %s", answer.Code, answer.Remark)
	}
	if answer := p.call(protocol.UpdateNameServerConfig, []byte(long)); !contains(answer.Remark, "at most 65536 are allowed") {
		t.Errorf("5 MB of settings: %d %.200q", answer.Code, answer.Remark)
	}
	var unknown []byte
	for i := range 5000 {
		unknown = fmt.Appendf(unknown, "key%d=1\n", i)
	}
	p.must(protocol.UpdateNameServerConfig, unknown)
	if n := strings.Count(log.String(), "setting not changed: unknown key"); n != maxIgnoredLogged || !contains(log.String(), "count=4990") {
		t.Errorf("%d log lines about unknown settings, want %d and a number", n, maxIgnoredLogged)
	}
	if n := len(log.String()); n > 1<<20 {
		t.Errorf("%d bytes of log", n)
	}
}

// Brokers can register although the file exceeds the limits, and entries can be removed from it.
func TestKeyValueFileBeyondTheLimits(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("reaches a limit of many megabytes")
	}
	path := filepath.Join(t.TempDir(), "kvConfig.json")
	huge := strings.Repeat("x", 9_000_000)
	write(path, `{"configTable":{"ORDER_TOPIC_CONFIG":{"T":"a:4","U":"`+huge+`","V":"`+huge+`"}}}`)
	s := start(t, func(c *Config) { c.Files.KV, c.Routes.OrderConf = path, true })
	p := s.dial()
	if answer := p.register(protocol.RegisterBrokerRequest{}, 1, "T", "U"); len(answer.Body) != 0 {
		t.Errorf("a body of %d bytes", len(answer.Body))
	}
	for _, topic := range []string{"T", "U"} {
		if got := p.route(topic); got != "a 16/16 perm 6 0=a:0" {
			t.Errorf("route of %s: %s", topic, got)
		}
	}
	for _, key := range []string{"U", "V"} {
		p.must(protocol.DeleteKVConfig, nil, "namespace", "ORDER_TOPIC_CONFIG", "key", key)
	}
	if answer := p.register(protocol.RegisterBrokerRequest{}, 1, "T", "U"); string(answer.Body) != `{"table":{"T":"a:4"}}` {
		t.Errorf("body %.100s", answer.Body)
	}
}
