// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// part returns a message for a merged request. pairs are its properties: "a=1 b=2".
func part(queueID int32, body, pairs string) multisend.Message {
	return multisend.Message{QueueID: queueID, BornTimestamp: 1000, Properties: propertyText(pairs), Body: []byte(body)}
}

func (r *running) tryMerged(topic string, messages ...multisend.Message) answer {
	r.Helper()
	var body []byte
	for i := range messages {
		body = multisend.AppendMessage(body, &messages[i])
	}
	return r.call(protocol.SendMessages, ext{"topic": topic, "producerGroup": "producers"}, body...)
}

func (r *running) sendMerged(topic string, messages ...multisend.Message) []multisend.Result {
	r.Helper()
	a := r.tryMerged(topic, messages...)
	results := make([]multisend.Result, len(messages))
	if err := multisend.DecodeResults(results, a.Fields, a.Body); err != nil || a.Code != protocol.Success {
		r.Fatalf("merged send: %d %s: %v", a.Code, a.Remark, err)
	}
	return results
}

// recordWithID returns the stored message with an offset id.
func (r *running) recordWithID(id string) message.Record {
	r.Helper()
	_, offset, err := message.ParseOffsetID(id)
	if err != nil {
		r.Fatal(err)
	}
	return r.success(protocol.ViewMessageByID, ext{"offset": offset}).records()[0]
}

func twoQueuesToMerge(c *protocol.TopicConfig) { c.ReadQueueNums, c.WriteQueueNums = 2, 2 }

// Two brokers get the same messages, one in a merged request and one singly.
func TestMergedMessagesAreStoredLikeSingleOnes(t *testing.T) {
	t.Parallel()
	compressed := part(0, "packed", "")
	compressed.SysFlag = message.FlagCompressed
	compressed.Flag = 7
	compressed.BornTimestamp = 2000
	messages := []multisend.Message{
		part(0, "first", "TAGS=a KEYS=k own=1"),
		part(1, "other queue", "__SHARDINGKEY=s"),
		compressed,
		part(0, "", ""),
		part(2, "no such queue", ""),
		part(0, "a longer one behind the refused", ""),
		part(0, strings.Repeat("x", 2000), ""),
		part(1, "delayed", "DELAY=18"),
		part(1, "bad delay", "DELAY=x"),
		part(1, "timed", fmt.Sprint("TIMER_DELIVER_MS=", time.Now().Add(time.Hour).UnixMilli())),
		part(0, "no wait", "WAIT=false"),
		part(1, "behind", ""),
		part(0, "last", ""),
	}
	for i := range messages {
		messages[i].Properties = message.AppendProperty(messages[i].Properties, message.PropUniqueKey, fmt.Sprint("ID", i))
	}
	configure := func(c *broker.Config) {
		c.Identity.Name = "broker"
		c.Store.MaxMessageBytes = 1000
		c.Timer.Recall = true
	}
	merging, single := start(t, configure), start(t, configure)
	for _, r := range []*running{merging, single} {
		r.topic(twoQueuesToMerge, func(c *protocol.TopicConfig) { c.TopicName = "T" })
	}
	for i, got := range merging.sendMerged("T", messages...) {
		m := messages[i]
		a := single.trySend("T", string(m.Body),
			ext{"e": m.QueueID, "f": m.SysFlag, "g": m.BornTimestamp, "h": m.Flag, "i": string(m.Properties)})
		var want protocol.SendResponse
		if err := want.Decode(a.Fields); err != nil {
			t.Fatal(err)
		}
		h := got.Header
		if got.Code != a.Code || (got.Remark == "") != (a.Remark == "") || h.QueueID != want.QueueID ||
			h.QueueOffset != want.QueueOffset || string(h.RecallHandle) != string(want.RecallHandle) {
			t.Errorf("message %d: %+v, want %d %s %+v", i, got, a.Code, a.Remark, want)
		}
		if got.Code != protocol.Success || a.Code != protocol.Success {
			continue
		}
		stored, wanted := merging.recordWithID(string(h.MessageID)), single.recordWithID(string(want.MessageID))
		if stored.BornHost.Addr() != wanted.BornHost.Addr() {
			t.Errorf("message %d was born at %s", i, stored.BornHost)
		}
		ofThisBroker := cmpopts.IgnoreFields(stored, "PhysicalOffset", "StoreTimestamp", "BornHost", "StoreHost")
		if diff := cmp.Diff(wanted, stored, ofThisBroker); diff != "" {
			t.Errorf("message %d: %s", i, diff)
		}
	}
	for _, r := range []*running{merging, single} {
		r.untilSeries("goddard_broker_refused_requests_total", "request_code reason", map[string]float64{
			"request_code=send_message_v2 reason=message_illegal": 1,
		})
		if sends, waiting := r.Probe().Metrics.Requests.Sends(), r.Probe().Sender.InFlight(); sends != 9 || waiting != 0 {
			t.Errorf("%d sends are counted, and %d still wait", sends, waiting)
		}
	}
	total := func(r *running) (lines []string) {
		for _, p := range r.Probe().Stats.AllPuts() {
			for kind, sizes := range p.Sizes {
				lines = append(lines, fmt.Sprint(p.Topic, " ", kind, sizes.Count(stats.SizeBounds), sizes.Sum()))
			}
		}
		slices.Sort(lines)
		return lines
	}
	if got, want := total(merging), total(single); !slices.Equal(got, want) || len(want) == 0 {
		t.Errorf("messages and bytes by topic and type: %q, want %q", got, want)
	}
}

func TestMergedRequestIsLargerThanALogFile(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Store.LogFileBytes = 16 << 10 })
	messages := make([]multisend.Message, 200)
	for i := range messages {
		messages[i] = part(int32(i%2), fmt.Sprint(i), "")
	}
	for i, got := range r.sendMerged(r.topic(twoQueuesToMerge), messages...) {
		stored := r.recordWithID(string(got.Header.MessageID))
		if string(stored.Body) != fmt.Sprint(i) || stored.QueueOffset != int64(i/2) || got.Header.QueueOffset != int64(i/2) {
			t.Fatalf("message %d: %+v, stored as %+v", i, got, stored)
		}
	}
}

func TestMergedDuplicates(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.windowed("key", "")
	first := r.sendPatiently(topic, "old", props("KEYS=old"))
	results := r.sendMerged(topic, part(0, "new", "KEYS=new"), part(1, "old", "KEYS=old"), part(0, "new", "KEYS=new"))
	if h := results[0].Header; results[0].Code != protocol.Success || len(h.Duplicates) > 0 || h.QueueOffset != 1 {
		t.Errorf("a new message: %+v", results[0])
	}
	if h := results[1].Header; len(h.Duplicates) == 0 || string(h.MessageID) != first.ext("msgId") {
		t.Errorf("a duplicate: %+v", results[1])
	}
	// The original of the third message is usually not committed yet.
	if last := results[2]; last.Code != multisend.Declined && len(last.Header.Duplicates) == 0 {
		t.Errorf("a duplicate within the request: %+v", last)
	}
	if _, end := r.Probe().Store.QueueRange(topic, 0); end != 2 {
		t.Errorf("%d messages are stored", end)
	}
}

func TestMergedRequestsThatStoreNothing(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	named := func(name string) string { return r.topic(func(c *protocol.TopicConfig) { c.TopicName = name }) }
	for topic, want := range map[string]int32{
		"missing":                              multisend.Declined,
		named(protocol.RetryPrefix + "g"):      multisend.Declined,
		named(protocol.DeadLetterPrefix + "g"): multisend.Declined,
		protocol.TopicSchedule:                 protocol.NoPermission,
		"":                                     protocol.InvalidParameter,
	} {
		if a := r.tryMerged(topic, part(0, "x", "")); a.Code != want {
			t.Errorf("topic %q: %d %s, want %d", topic, a.Code, a.Remark, want)
		}
	}
	if got := r.sendMerged(topic, part(0, "x", message.PropMultiDispatch+"=%LMQ%a"))[0]; got.Code != multisend.Declined {
		t.Errorf("a message for a light message queue: %+v", got)
	}
	valid := part(0, "x", "")
	cutOff := append(multisend.AppendMessage(nil, &valid), 0)
	if a := r.call(protocol.SendMessages, ext{"topic": topic}, cutOff...); a.Code != protocol.InvalidParameter {
		t.Errorf("a malformed second message: %d %s", a.Code, a.Remark)
	}
	if a := r.send(topic, "x", nil); a.ext("queueOffset") != "0" || r.Probe().Topics.Get("missing") != nil {
		t.Errorf("the next message has the offset %s, or the missing topic was created", a.ext("queueOffset"))
	}
}

func TestMergedMessagesCountTowardsTheSendCapacity(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Pools.SendCapacity = 2 })
	var codes []int32
	for _, got := range r.sendMerged(r.topic(), slices.Repeat([]multisend.Message{part(0, "x", "")}, 3)...) {
		codes = append(codes, got.Code)
	}
	if !slices.Equal(codes, []int32{protocol.Success, protocol.Success, protocol.SystemBusy}) {
		t.Errorf("codes %v", codes)
	}
}

func TestMergedRequestNeedsMemory(t *testing.T) {
	t.Parallel()
	r := startLimited(t)
	topic := r.topic()
	messages := slices.Repeat([]multisend.Message{part(0, "x", "")}, multisend.MaxMessages)
	r.sendMerged(topic, messages...)
	r.allMemoryIsBack()
	free := r.exhaust()
	if a := r.tryMerged(topic, messages...); a.Code != multisend.Declined {
		t.Errorf("without memory: %d %s", a.Code, a.Remark)
	}
	r.send(topic, "a single send still passes", nil)
	free()
	r.allMemoryIsBack()
}

func TestOnlyClientsThatAskGetTheOfferToMerge(t *testing.T) {
	t.Parallel()
	r := start(t)
	fields := sendExt(r.topic(), nil).fields()
	for flag, want := range map[int32]string{0: "", multisend.FlagAsk: "245760"} {
		a := r.callAt(r.addr, &remoting.Command{Code: protocol.SendMessageV2, Flag: flag, Fields: fields, Body: []byte("x")})
		if a.Code != protocol.Success || a.ext(multisend.FieldOffer) != want {
			t.Errorf("flag %d: code %d, offer %q", flag, a.Code, a.ext(multisend.FieldOffer))
		}
	}
}

func TestLargeMergedRequestDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	r := startReplicas(t, 1).replicas[0] // The scripted controller finishes no upgrade.
	r.until("the master accepts sends", func() bool { return r.trySend("orders", "x", nil).Code == protocol.Success })
	offered := func() int {
		ask := &remoting.Command{
			Code: protocol.SendMessageV2, Flag: multisend.FlagAsk,
			Fields: sendExt("orders", nil).fields(), Body: []byte("x"),
		}
		return multisend.Offered(r.callAt(r.addr, ask).Fields)
	}
	m := part(0, "", "")
	m.Body = make([]byte, 1024-m.Size())
	messages := slices.Repeat([]multisend.Message{m}, 240)
	if last := r.sendMerged("orders", messages...)[239]; last.Code != protocol.Success || offered() != 240<<10 {
		t.Errorf("last message %+v, offer %d", last, offered())
	}
}

func TestLargeMergedRequestReturnsItsMemory(t *testing.T) {
	t.Parallel()
	r := startLimited(t)
	messages := slices.Repeat([]multisend.Message{{Body: make([]byte, 450)}}, multisend.MaxMessages)
	for i, got := range r.sendMerged(r.topic(), messages...) {
		if got.Code != protocol.Success || got.Header.QueueOffset != int64(i) {
			t.Fatalf("message %d: %+v", i, got)
		}
	}
	r.allMemoryIsBack()
}
