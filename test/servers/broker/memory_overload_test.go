// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The time for which a sender has waited for memory does not count as a stall.
func TestSenderStallsOnlyAfterItsWait(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startLimited(t)
		frame, err := remoting.AppendFrame(nil, &remoting.Command{
			Code: protocol.SendMessageV2, Flag: remoting.FlagOneway, Fields: sendExt(r.topic(), nil).fields(), Body: []byte(largeBody),
		})
		r.noError(err)
		conn, err := testport.Dial(t, r.addr)
		r.noError(err)
		t.Cleanup(func() { _ = conn.Close() })
		free := r.exhaust()
		_, err = conn.Write(frame[:len(frame)-1])
		r.noError(err)
		time.Sleep(6 * time.Second)
		free()
		r.exhaust()
		for want, pause := range []time.Duration{budget.StallTime / 2, 2 * budget.StallTime} {
			time.Sleep(pause)
			if got := r.memory.Snapshot().Evicted; got != uint64(want) {
				t.Fatalf("%d peers were closed, want %d", got, want)
			}
		}
	})
}

// Each case stores a large message, and returns the broker whose memory runs out, and a function that reports whether it has got the message.
func TestDeliveriesDuringAShortage(t *testing.T) {
	t.Parallel()
	compacted := func(t *testing.T) limited {
		r := startLimited(t, expiringAtOnce, func(c *broker.Config) { c.Store.LogFileBytes = 400 << 10 })
		r.setAttributes("T", compaction).is(protocol.Success, "")
		r.send("T", largeBody, props("KEYS=k"))
		r.expireAll()
		return r
	}
	for name, prepare := range map[string]func(*testing.T) (limited, func() bool){
		"lite pop": func(t *testing.T) (limited, func() bool) {
			r := startLimited(t, lightQueues)
			r.manyLite(0).sendLite("P", "0", largeBody)
			pop := ext{"clientId": "c", "consumerGroup": "G", "topic": "P", "maxMsgNum": 1, "invisibleTime": longInvisible, "pollTime": 100}
			return r, func() bool { return r.call(protocol.PopLiteMessage, pop).bodies() == largeBody }
		},
		"compacted pull": func(t *testing.T) (limited, func() bool) {
			r := compacted(t)
			return r, func() bool { return r.pull("T", "G", 0, nil).bodies() == largeBody }
		},
		"compacted query": func(t *testing.T) (limited, func() bool) {
			r, query := compacted(t), ext{"topic": "T", "key": "k", "maxNum": 1, "beginTimestamp": 0, "endTimestamp": int64(1) << 60}
			return r, func() bool { return r.call(protocol.QueryMessage, query).bodies() == largeBody }
		},
		"forwarded pop": func(t *testing.T) (limited, func() bool) {
			g, memory := startReplicas(t, 1), budget.WithCapacity(16<<20)
			slave := startReplica(t, g.testController, testConfig(t), func(d *broker.Deps) { d.Memory = memory })
			slave.until("the slave is in the in-sync set", func() bool { return len(g.members()) == 2 })
			slave.noError(g.replicas[0].server.Broker().Probe().Format.Raise(dataformat.Reversible))
			slave.send(g.topic, largeBody, nil)
			p := &popper{&slave.running, g.topic, "G", nil}
			return limited{&slave.running, memory}, func() bool {
				a := p.try(nil)
				t.Logf("code %d %s, needBytes %q", a.Code, a.Remark, a.ext("needBytes"))
				return a.bodies() == largeBody
			}
		},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			r, delivered := prepare(t)
			others := r.memory.Open(budget.Peer{})
			others.Charge(int(r.memory.Capacity()) - len(largeBody) + 1) // a forwarded pop gets its first reservation
			if delivered() {
				t.Fatal("the message was delivered without memory")
			}
			if others.Close(); !delivered() {
				t.Error("the message was not delivered with memory")
			}
			r.allMemoryIsBack()
		})
	}
}

// stuckPeer stops reading its connection at the first request of the broker, until the channel is closed.
type stuckPeer <-chan struct{}

func (p stuckPeer) ServeCommand(*remoting.Exchange) { <-p }

// Each case offers 24 MiB to a peer that does not read. These tests need real sockets, whose buffers fill.
func TestPeersThatStopReadingHoldLittle(t *testing.T) {
	t.Parallel()
	const messages = 80
	stuckProducer := func(r limited) {
		r.heartbeat(r.dial(stuckPeer(r.Context().Done())), protocol.HeartbeatData{
			ClientID: "stuck", ProducerDataSet: []protocol.ProducerData{{GroupName: "P"}}, ConsumerDataSet: []protocol.ConsumerData{},
		})
	}
	askForLog := func(r limited, addr string, request []byte) {
		topic := r.topic()
		r.send(topic, "first", nil)
		for range messages {
			r.send(topic, largeBody, nil)
		}
		conn, err := testport.Dial(r, addr)
		r.noError(err)
		r.Cleanup(func() { _ = conn.Close() })
		_, err = conn.Write(request)
		r.noError(err)
	}
	denied := func(r limited) {
		r.until("the peer gets no more memory", func() bool { return r.memory.Snapshot().Denied > 0 })
	}
	for name, offer := range map[string]func(limited){
		"transaction checks": func(r limited) {
			stuckProducer(r)
			peer := r.Probe().Members.FindProducer([]byte("stuck"))
			for range messages {
				_ = peer.CheckTransaction(&protocol.CheckTransactionHeader{}, []byte(largeBody))
			}
			denied(r)
		},
		"replies": func(r limited) {
			stuckProducer(r)
			conn, refused := r.dial(nil), make(chan struct{}, messages)
			reply := &remoting.Command{Code: protocol.SendReplyMessageV2, Fields: sendExt(replyTopic, props("REPLY_TO_CLIENT=stuck")).fields(), Body: []byte(largeBody)}
			for n := int64(1); n <= messages && len(refused) == 0; n++ {
				conn.Go(reply, testTimeout, func(resp *remoting.Command, err error) {
					if err == nil && resp.Remark == budget.Refusal {
						refused <- struct{}{}
					}
				})
				r.readable(replyTopic, 0, n)
			}
			r.until("a reply is refused", func() bool { return len(refused) > 0 })
		},
		"mirror": func(r limited) {
			read, err := remoting.AppendFrame(nil, &remoting.Command{
				Code: protocol.ReadForMirror, Fields: ext{"part": protocol.MirrorLog, "offset": 0, "size": len(largeBody)}.fields(),
			})
			r.noError(err)
			askForLog(r, r.addr, []byte(strings.Repeat(string(read), messages)))
			denied(r)
		},
		"follower": func(r limited) {
			askForLog(r, r.slaves.Addr().String(), make([]byte, 8)) // reports an empty log
			r.until("the follower holds memory", func() bool {
				holders := r.memory.Snapshot().Holders
				return len(holders) > 0 && holders[0].Kind == "replication"
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			memory := budget.WithCapacity(8 << 20)
			cfg := testConfig(t, func(c *broker.Config) { c.Store.LogFileBytes = 32 << 20 })
			r := limited{startWith(t, cfg, func(d *broker.Deps) { d.Memory, d.Slaves = memory, testport.Listen(t) }), memory}
			offer(r)
			if s := memory.Snapshot(); s.Used > s.Capacity {
				t.Errorf("the peer uses the reserve: %+v", s)
			}
			r.send(r.topic(), largeBody, nil)
		})
	}
}
