// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package broker_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Masters are elected in turn while delayed and timed messages are delivered. What was answered stays, and each message comes once.
func TestStateAcrossElections(t *testing.T) {
	t.Parallel()
	g := startReplicas(t, 3, func(c *broker.Config) { c.Groups.LockLife = time.Hour }) // a busy machine needs minutes for a round
	var group string
	want := map[string]bool{}
	var pending, ended []half
	for round, r := range append(g.replicas, g.replicas[0]) {
		if round > 0 {
			before := g.replicas[round-1]
			g.elect(r.id, g.members()...)
			g.accepts(r, fmt.Sprint("first", round))
			want[fmt.Sprint("first", round)] = true
			if a := r.call(protocol.QueryConsumerOffset, ext{"topic": g.topic, "consumerGroup": group, "queueId": 0}); a.ext("offset") != fmt.Sprint(round) {
				t.Errorf("round %d: offset %q", round, a.ext("offset"))
			}
			if r.lockQueue(group, "other", g.topic, 0) || !r.lockQueue(group, "owner", g.topic, 0) {
				t.Errorf("round %d: another client gets the lock of replica %d", round, before.id)
			}
			for _, h := range pending {
				if a := r.endTransaction(h, commit, nil); a.Code != protocol.Success {
					t.Errorf("round %d: commit: %d %s", round, a.Code, a.Remark)
				}
			}
			if round <= 2 { // the response to the first request was lost
				for _, h := range ended {
					if a := r.endTransaction(h, commit, nil); a.Code != protocol.Success {
						t.Errorf("round %d: commit that the last master has executed: %d %s", round, a.Code, a.Remark)
					}
					if a := r.endTransaction(h, rollback, nil); a.Code == protocol.Success {
						t.Errorf("round %d: a committed transaction is rolled back", round)
					}
				}
			}
			ended, pending = pending, nil
		} else {
			c := protocol.NewSubscriptionGroupConfig(name("G"))
			group = c.GroupName
			r.success(protocol.UpdateAndCreateSubscriptionGroup, nil, javajson.Marshal(c, javajson.Bare)...)
			if !r.lockQueue(group, "owner", g.topic, 0) {
				t.Fatal("the queue is not locked")
			}
		}
		for i := range 50 {
			for kind, pairs := range map[string]string{
				"delayed": "DELAY=1", "timed": fmt.Sprintf("TIMER_DELAY_MS=%d UNIQ_KEY=K%d.%d", 200+20*i, round, i),
			} {
				body := fmt.Sprint(kind, round, ".", i)
				want[body] = true
				r.send(g.topic, body, props(pairs))
			}
		}
		body := fmt.Sprint("committed", round)
		want[body] = true
		pending = append(pending, r.sendHalf(g.topic, "P", body, "UNIQ_KEY="+body))
		r.success(protocol.UpdateConsumerOffset, ext{"topic": g.topic, "consumerGroup": group, "queueId": 0, "commitOffset": round + 1})
		r.until("the master delivers messages", func() bool {
			return slices.Contains(g.bodies(r), fmt.Sprintf("timed%d.%d", round, 10*round+5))
		})
	}
	last := g.replicas[0]
	last.endTransaction(pending[0], commit, nil)
	got := map[string]int{}
	last.until("all messages are delivered", func() bool {
		clear(got)
		for _, body := range g.bodies(last) {
			got[body]++
		}
		return len(got) >= len(want)
	})
	for body, n := range got {
		if n != 1 || !want[body] {
			t.Errorf("%s was delivered %d times", body, n)
		}
	}
}

// The second master fails before it has delivered anything. The third one must know what the first one has delivered.
func TestTwoElectionsDuringDelivery(t *testing.T) {
	t.Parallel()
	g := startReplicas(t, 3)
	first := g.replicas[0]
	const n = 200
	for i := range n {
		first.send(g.topic, fmt.Sprint("delayed", i), props("DELAY=1"))
		first.send(g.topic, fmt.Sprint("timed", i), props(fmt.Sprintf("TIMER_DELAY_MS=%d UNIQ_KEY=K%d", 1000+2*i, i)))
	}
	first.until("half of the messages are delivered", func() bool { return len(g.bodies(first)) > n })
	for _, r := range g.replicas[1:] {
		g.elect(r.id, g.members()...)
		g.accepts(r, fmt.Sprint("sent to ", r.id))
	}
	last := g.replicas[2]
	got := map[string]int{}
	last.until("all messages are delivered", func() bool {
		clear(got)
		for _, body := range g.bodies(last) {
			got[body]++
		}
		return len(got) >= 2*n+2
	})
	for body, times := range got {
		if times != 1 {
			t.Errorf("%s was delivered %d times", body, times)
		}
	}
}

// There are too many queue locks for one response. A slave that starts gets all of them.
func TestSlaveCopiesManyLocks(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	client := strings.Repeat("\x01", clients.MaxClientID-10) // six bytes for each in JSON
	for i := range int32(3000) {
		master.Probe().Locks.Lock("G", fmt.Sprint(client, i), []protocol.MessageQueue{{Topic: "T", QueueID: i}}, time.Now())
	}
	slave := startSlave(t, master)
	slave.copied(master)
	if d := cmp.Diff(master.Probe().Locks.All(time.Now()), slave.Probe().Locks.All(time.Now())); d != "" {
		t.Errorf("%d locks at the slave, %d at the master: %.300s", slave.Probe().Locks.Len(), master.Probe().Locks.Len(), d)
	}
}

// A slave skips the state records before the position in the response to GET_STATE. So the response must have the locks in them, also those
// that are taken while it is prepared.
func TestLocksDuringGetState(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	queues := make([]protocol.MessageQueue, 5000) // it takes some time to copy them
	for i := range queues {
		queues[i] = protocol.MessageQueue{Topic: "T", QueueID: int32(i)}
	}
	master.Probe().Locks.Lock("before", "client", queues, time.Now())
	master.success(protocol.GetState, nil)

	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for i := int32(0); ; i++ {
			select {
			case <-stop:
				return
			default:
				master.Probe().Locks.Lock("meanwhile", "client", []protocol.MessageQueue{{Topic: "T", QueueID: i}}, time.Now())
				master.Probe().Store.Commit()
			}
		}
	}()
	defer func() { close(stop); <-stopped }()
	for range 10 {
		end, has, recorded := int64(-1), 0, 0
		for next := ""; end < 0 || next != ""; {
			a := master.success(protocol.GetState, ext{"after": next})
			if end < 0 {
				end, _ = strconv.ParseInt(a.ext("logOffset"), 10, 64)
			}
			next = a.ext("next")
			var copied struct {
				Locks []group.LockChange `json:"locks"`
			}
			if err := javajson.Unmarshal(a.Body, &copied); err != nil {
				t.Fatal(err)
			}
			for _, c := range copied.Locks {
				if c.Group == "meanwhile" {
					has += len(c.Locked)
				}
			}
		}
		if err := master.Probe().Store.EachRecord(0, func(r *message.Record) bool {
			if kind, change := statelog.Decode(r.Body); r.PhysicalOffset < end && kind == statelog.Lock.Name && bytes.Contains(change, []byte("meanwhile")) {
				recorded++
			}
			return r.PhysicalOffset < end
		}); err != nil {
			t.Fatal(err)
		}
		if has < recorded {
			t.Fatalf("the response has %d locks, but %d are recorded before offset %d", has, recorded, end)
		}
	}
}
