// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package conformance

// The messages that the tests of mirrors leave at the source, besides those of the Java producer.

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

const (
	variedTopic    = "Varied"
	pendingTopic   = "Pending"
	dueTopic       = "Due"
	pendingGroup   = "PendingGroup"
	pendingSeconds = "75"
	mirroredQueues = 4
)

// sendFields returns the fields of SEND_MESSAGE_V2 for queue 0.
func sendFields(topic string, sysFlag int32, properties string) map[string]string {
	return map[string]string{"a": pendingGroup, "b": topic, "c": "TBW102", "d": "4", "e": "0", "f": fmt.Sprint(sysFlag),
		"g": fmt.Sprint(time.Now().UnixMilli()), "h": "0", "i": properties, "j": "0", "k": "false", "m": "false"}
}

// sendVaried sends messages that fill several log files, a batch, and messages whose properties leave no room for padding.
func sendVaried(t *testing.T, s rig.Server) {
	t.Helper()
	send := func(body, properties string) {
		within(t, "the source stores a message", func() bool { // a cold or rejoining Java replica can make a send time out
			h, _, err := rig.Call(t.Context(), s.Broker(), int(protocol.SendMessageV2), sendFields(variedTopic, 0, properties), []byte(body))
			return err == nil && h.Code == 0
		})
	}
	for i := range 30 {
		send(strings.Repeat("x", 1+i*i*250), fmt.Sprintf("KEYS\x01key%d\x02", i))
	}
	p, err := client.NewProducer(client.NameServers(s.NameServer()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	if _, err := p.SendBatch(t.Context(), []*client.Message{{Topic: variedTopic, Body: []byte("first")}, {Topic: variedTopic, Body: []byte("second")}}); err != nil {
		t.Fatal(err)
	}
	send("probe", "full\x01v\x02") // shows how much the broker adds
	var records []message.Record
	within(t, "the message is readable", func() bool {
		records = pullQueue(t, s, variedTopic, 0)
		return string(records[len(records)-1].Body) == "probe"
	})
	for free := range 3 {
		send("full", "full\x01"+strings.Repeat("v", message.MaxProperties-len(records[len(records)-1].Properties)-20*free)+"\x02")
	}
	send("last", "")
	within(t, "the message is readable", func() bool {
		records = pullQueue(t, s, variedTopic, 0)
		return string(records[len(records)-1].Body) == "last"
	})
}

// pullQueue returns all records of a queue.
func pullQueue(t *testing.T, s rig.Server, topic string, queue int) (all []message.Record) {
	t.Helper()
	for {
		h, body, err := rig.Call(t.Context(), s.Broker(), int(protocol.PullMessage), map[string]string{"consumerGroup": "TOOLS_CONSUMER", "topic": topic,
			"queueId": fmt.Sprint(queue), "queueOffset": fmt.Sprint(len(all)), "maxMsgNums": "32", "sysFlag": "4", "commitOffset": "0",
			"suspendTimeoutMillis": "0", "subVersion": "0", "subscription": "*", "expressionType": "TAG"}, nil)
		if int32(h.Code) == protocol.PullNotFound {
			return all
		}
		records, decodeErr := message.DecodeAll(body)
		if err != nil || decodeErr != nil || len(records) == 0 {
			t.Fatalf("pull %s: code %d %s (%v, %v)", topic, h.Code, h.Remark, err, decodeErr)
		}
		all = append(all, records...)
	}
}

// storedMessage is what a mirror keeps of a message.
type storedMessage struct {
	Queue             int
	Offset, StoreTime int64
	Body              string
	Properties        map[string]string
}

func storedMessages(t *testing.T, s rig.Server, topic string) (all []storedMessage) {
	t.Helper()
	for queue := range mirroredQueues {
		for _, r := range pullQueue(t, s, topic, queue) {
			all = append(all, storedMessage{queue, r.QueueOffset, r.StoreTimestamp, string(r.Body), message.ParseProperties(r.Properties)})
		}
	}
	return all
}

// pendingWork is what the source has accepted, and the mirror has to finish.
type pendingWork struct {
	want       map[string]int // deliveries to pendingTopic, by body
	half, late rig.Header     // responses for an open transaction, and for a message that fails after the cut-over
	due        []string       // acknowledged messages for dueTopic
	v5         bool
}

// leavePending leaves delayed messages, retries and transactions at a broker, both finished and unfinished. With v5 there are also timed
// messages, and POP messages in flight.
func leavePending(t *testing.T, s rig.Server, v5 bool) *pendingWork {
	t.Helper()
	w := &pendingWork{want: map[string]int{}, v5: v5}
	send := func(body string, sysFlag int32, properties string) rig.Header {
		w.want[body] = 1
		return call(t, s, int(protocol.SendMessageV2), sendFields(pendingTopic, sysFlag, "UNIQ_KEY\x01"+body+"\x02"+properties), body)
	}
	const transaction = "TRAN_MSG\x01true\x02PGROUP\x01" + pendingGroup + "\x02"
	commit(t, s, send("committed", message.TransactionPrepared, transaction))
	send("delayed-early", 0, "DELAY\x011\x02")
	if v5 {
		send("timed-early", 0, "TIMER_DELAY_SEC\x012\x02")
	}
	w.await(t, s)
	w.half, w.late = send("open", message.TransactionPrepared, transaction), send("fails-late", 0, "")
	sendBack(t, s, send("dead", 0, ""), -1)
	sendBack(t, s, send("retried", 0, ""), 3)
	send("delayed", 0, "DELAY\x013\x02")
	if v5 {
		send("timed", 0, "TIMER_DELAY_SEC\x01"+pendingSeconds+"\x02")
		leaveInFlight(t, s)
	}
	return w
}

// keepDue sends messages with short delays until stop is called. Some of them are due when the source is fenced and cannot deliver them.
func (w *pendingWork) keepDue(t *testing.T, s rig.Server) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	sending.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			body, delay := fmt.Sprint("delayed-", i), "DELAY\x012\x02"
			if w.v5 && i%2 == 0 {
				body, delay = fmt.Sprint("timed-", i), "TIMER_DELAY_SEC\x013\x02"
			}
			h, _, err := rig.Call(ctx, s.Broker(), int(protocol.SendMessageV2), sendFields(dueTopic, 0, "UNIQ_KEY\x01"+body+"\x02"+delay), []byte(body))
			if err == nil && h.Code == 0 {
				w.due = append(w.due, body)
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
	return func() { cancel(); sending.Wait() }
}

// position returns the physical offset in the response to a send.
func position(sent rig.Header) string {
	id := sent.ExtFields["msgId"]
	n, _ := strconv.ParseInt(id[len(id)-16:], 16, 64)
	return fmt.Sprint(n)
}

func commit(t *testing.T, s rig.Server, sent rig.Header) {
	t.Helper()
	call(t, s, int(protocol.EndTransaction), map[string]string{"producerGroup": pendingGroup, "tranStateTableOffset": sent.ExtFields["queueOffset"],
		"commitLogOffset": position(sent), "commitOrRollback": fmt.Sprint(message.TransactionCommit), "fromTransactionCheck": "false", "msgId": sent.ExtFields["msgId"]})
}

func sendBack(t *testing.T, s rig.Server, sent rig.Header, level int) {
	t.Helper()
	call(t, s, int(protocol.ConsumerSendMsgBack), map[string]string{"offset": position(sent), "group": pendingGroup, "delayLevel": fmt.Sprint(level),
		"originTopic": pendingTopic, "unitMode": "false", "maxReconsumeTimes": "16"})
}

func countBodies(t *testing.T, s rig.Server, topic string) map[string]int {
	t.Helper()
	n := map[string]int{}
	for _, r := range pullQueue(t, s, topic, 0) {
		n[string(r.Body)]++
	}
	return n
}

func (w *pendingWork) await(t *testing.T, s rig.Server) {
	t.Helper()
	eventually(t, "the pending messages", func() bool { return len(countBodies(t, s, pendingTopic)) >= len(w.want) })
}

// check ends the open work by the positions of the source, and expects each message once.
func (w *pendingWork) check(t *testing.T, s rig.Server) {
	t.Helper()
	if countBodies(t, s, pendingTopic)["open"] > 0 {
		t.Error("the open transaction was delivered")
	}
	commit(t, s, w.half)
	sendBack(t, s, w.late, 1)
	w.await(t, s)
	eventually(t, "the retries", func() bool { return len(countBodies(t, s, "%RETRY%"+pendingGroup)) >= 2 })
	for topic, want := range map[string]map[string]int{
		pendingTopic: w.want, "%RETRY%" + pendingGroup: {"retried": 1, "fails-late": 1}, "%DLQ%" + pendingGroup: {"dead": 1},
	} {
		if got := countBodies(t, s, topic); !maps.Equal(got, want) {
			t.Errorf("%s has %v, want %v", topic, got, want)
		}
	}
	delivered := countBodies(t, s, dueTopic)
	if lost := slices.DeleteFunc(slices.Clone(w.due), func(body string) bool { return delivered[body] > 0 }); len(lost) > 0 || len(w.due) == 0 {
		t.Errorf("of %d messages that were due during the cut-over, these are lost: %v", len(w.due), lost)
	}
	t.Logf("%d messages were due during the cut-over, and there were %d deliveries", len(w.due), len(pullQueue(t, s, dueTopic, 0)))
	if !w.v5 {
		return
	}
	const unacknowledged = "bdfg"
	var got []byte
	eventually(t, "the POP messages in flight", func() bool {
		_, records := popFrom(t, s, 32, time.Hour)
		for _, r := range records {
			got = append(got, r.Body...)
		}
		return len(records) == 0 && len(got) >= len(unacknowledged)
	})
	if slices.Sort(got); string(got) != unacknowledged {
		t.Errorf("POP delivers %s, want %s", got, unacknowledged)
	}
}
