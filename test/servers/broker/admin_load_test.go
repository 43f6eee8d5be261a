// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/handler/admin"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func mostQueues(c *protocol.TopicConfig) {
	c.ReadQueueNums, c.WriteQueueNums = protocol.MaxQueues, protocol.MaxQueues
}

// leavingStore is a store whose client leaves while the first queue is looked at.
type leavingStore struct {
	*store.Store
	leave func()
	asked atomic.Int64
}

func (s *leavingStore) QueueRange(topic string, queue int32) (first, end int64) {
	s.asked.Add(1)
	s.leave()
	return s.Store.QueueRange(topic, queue)
}

func TestStatsEndWithTheirClient(t *testing.T) {
	t.Parallel()
	r := start(t)
	g, topic := r.group(), r.topic(mostQueues)
	r.commit(topic, g, 0, 1)
	for code, fields := range map[int32]ext{
		protocol.GetTopicStatsInfo:     {"topic": topic},
		protocol.GetConsumeStats:       {"topic": topic, "consumerGroup": g},
		protocol.QueryConsumeTimeSpan:  {"topic": topic, "group": g},
		protocol.GetBrokerConsumeStats: {"isOrder": false},
	} {
		t.Run(protocol.CodeName(code), func(t *testing.T) {
			client := make(chan *remoting.Conn, 1)
			store := &leavingStore{Store: r.Probe().Store}
			v := r.Probe().View
			view := groupview.View{
				Store: store, Topics: v.Topics, Groups: v.Groups, Members: v.Members, Offsets: v.Offsets, Pop: v.Pop, Lite: v.Lite,
				Light: v.Light, Backlog: v.Backlog, Locks: v.Locks, Divider: v.Divider, Readers: v.Readers, SkipRemoved: v.SkipRemoved,
			}
			h := &admin.StatsHandler{Config: r.Probe().Config, Topics: r.Probe().Topics, Progress: &view, Store: store, Stats: r.Probe().Stats}
			ended := make(chan struct{})
			serve := func(handle router.HandlerFunc) router.HandlerFunc {
				return func(x *remoting.Exchange) (*remoting.Command, error) {
					defer close(ended)
					store.leave = func() {
						if store.asked.Load() == 1 {
							_ = (<-client).Close()
							<-x.Context().Done()
						}
					}
					return handle(x)
				}
			}
			pool := router.NewPool(router.PoolConfig{Name: "stats"})
			server := remoting.NewServer(router.New(router.Config{}, []router.Route{
				{Code: protocol.GetTopicStatsInfo, Access: router.Get.On(router.Topic), Handle: serve(h.Topic), Pool: pool},
				{Code: protocol.GetConsumeStats, Access: router.Get.On(router.Topic), Handle: serve(h.Consume), Pool: pool},
				{Code: protocol.QueryConsumeTimeSpan, Access: router.Get.On(router.Topic), Handle: serve(h.TimeSpan), Pool: pool},
				{Code: protocol.GetBrokerConsumeStats, Access: router.Get.On(router.Topic), Handle: serve(h.Broker), Pool: pool},
			}), remoting.DefaultConfig())
			l := testport.Listen(t)
			served := make(chan error, 1)
			go func() { served <- server.Serve(l) }()
			defer func() { _ = server.Close(); <-served }()
			conn, err := r.client.Conn(context.Background(), l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			conn.Go(&remoting.Command{Code: code, Fields: fields.fields()}, testTimeout, func(*remoting.Command, error) {})
			client <- conn
			<-ended
			if n := store.asked.Load(); n != 1 {
				t.Errorf("%d queues were looked at", n)
			}
		})
	}
}

// silent is a client that answers nothing.
type silent struct{}

func (silent) ServeCommand(*remoting.Exchange) {}

// Questions to members that do not answer keep no worker from its work.
func TestSilentMembersDoNotHoldUpAdministration(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Pools.AdminWorkers, c.Pools.AdminWait = 1, 15*time.Second })
	g, topic := r.group(), r.topic()
	member := r.dial(silent{})
	r.join(member, "client", g, protocol.Clustering)
	tool := r.dial(nil)
	answers := make(chan struct{}, 30)
	for range 10 {
		for code, fields := range map[int32]ext{
			protocol.InvokeBrokerToGetConsumerStatus: {"group": g, "topic": topic},
			protocol.GetConsumerRunningInfo:          {"consumerGroup": g, "clientId": "client"},
			protocol.InvokeBrokerToResetOffset:       {"group": g, "topic": topic, "timestamp": 0, "isForce": true},
		} {
			tool.Go(&remoting.Command{Code: code, Fields: fields.fields()}, testTimeout, func(*remoting.Command, error) { answers <- struct{}{} })
		}
	}
	r.success(protocol.UpdateAndCreateTopic, createExt(name("T")))
	_ = member.Close() // nobody is left to wait for
	for range cap(answers) {
		<-answers
	}
}

// Nor do name servers that do not answer.
func TestSilentNameServerDoesNotHoldUpAdministration(t *testing.T) {
	t.Parallel()
	n := startNames(t, nil)
	r := start(t, at(n.addr), func(c *broker.Config) { c.Pools.AdminWorkers, c.Pools.AdminWait = 1, 15*time.Second })
	n.knows(r, protocol.TopicDefault)
	n.mu.Lock()
	n.delay = 2 * time.Second
	n.mu.Unlock()
	codes := make(chan int32, 30)
	tool := r.dial(nil)
	for range cap(codes) {
		tool.Go(&remoting.Command{Code: protocol.UpdateAndCreateTopic, Fields: createExt(name("T")).fields()}, testTimeout, func(a *remoting.Command, err error) {
			if err != nil {
				codes <- -1
				return
			}
			codes <- a.Code
		})
	}
	for range cap(codes) {
		if code := <-codes; code != protocol.Success {
			t.Errorf("code %d", code)
		}
	}
	n.mu.Lock()
	n.delay = 0
	n.mu.Unlock()
}

// createExt is the header of a request that creates a topic.
func createExt(topic string) ext {
	return ext{"topic": topic, "defaultTopic": "TBW102", "readQueueNums": 1, "writeQueueNums": 1, "perm": 6, "topicFilterType": "SINGLE_TAG"}
}
