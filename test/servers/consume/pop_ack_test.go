// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const invisible = time.Minute

// consumer is a member of the group G, which allows one retry. It pops from the only queue of the topic T.
type consumer struct {
	*testing.T
	broker  *testcluster.Server
	conns   *remoting.Client
	ordered bool
}

// startConsumer starts a broker, and sends messages. bodies are separated by blanks. configure may be nil.
func startConsumer(t *testing.T, bodies string, configure func(*broker.Config)) *consumer {
	cfg := remoting.DefaultConfig()
	cfg.Serializer = remoting.JSON // the codes of POP do not fit into a binary header
	c := &consumer{
		T:      t,
		broker: testcluster.Start(t, testcluster.Config{Broker: configure}).Brokers[0],
		conns:  remoting.NewClient(nil, testport.Dialer(t), cfg),
	}
	t.Cleanup(func() { _ = c.conns.Close() })
	c.setTopic(protocol.PermReadWrite)
	c.setGroup(true)
	for body := range strings.FieldsSeq(bodies) {
		send := &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte{}}
		c.want(protocol.Success, &remoting.Command{Code: protocol.SendMessageV2, Header: send, Body: []byte(body)})
	}
	return c
}

func command[H any](code int32, fields H) *remoting.Command {
	return &remoting.Command{Code: code, Header: header.Of(&fields)}
}

func (c *consumer) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *consumer) call(req *remoting.Command) *remoting.Command {
	c.Helper()
	resp, err := c.conns.Call(c.Context(), c.broker.Addr, req)
	c.must(err)
	return resp
}

func (c *consumer) want(code int32, req *remoting.Command) *remoting.Command {
	c.Helper()
	resp := c.call(req)
	if resp.Code != code {
		c.Fatalf("%s: got %d %q, want %d", protocol.CodeName(req.Code), resp.Code, resp.Remark, code)
	}
	return resp
}

func (c *consumer) setTopic(permission int32) {
	c.want(protocol.Success, command(protocol.UpdateAndCreateTopic, protocol.CreateTopicHeader{
		Topic: "T", ReadQueueNums: 1, WriteQueueNums: 1, Perm: permission, TopicFilterType: "SINGLE_TAG",
	}))
}

func (c *consumer) setGroup(consumes bool) {
	g := protocol.NewSubscriptionGroupConfig("G")
	g.RetryMaxTimes = 1
	g.ConsumeEnable = consumes
	body := javajson.Marshal(g, javajson.Standard)
	c.want(protocol.Success, &remoting.Command{Code: protocol.UpdateAndCreateSubscriptionGroup, Body: body})
}

func (c *consumer) popHeader() protocol.PopHeader {
	return protocol.PopHeader{
		ConsumerGroup: "G",
		Topic:         "T",
		QueueID:       protocol.AnyQueue,
		MaxMessages:   1,
		InvisibleTime: invisible.Milliseconds(),
		InitMode:      protocol.PopFromMin,
		Order:         c.ordered,
	}
}

// pops expects that a pop returns one message with a body, and returns the handle of the message.
func (c *consumer) pops(body string) protocol.ReceiptHandle {
	c.Helper()
	resp := c.want(protocol.Success, command(protocol.PopMessage, c.popHeader()))
	records, err := message.DecodeAll(resp.Body)
	c.must(err)
	if len(records) != 1 || string(records[0].Body) != body {
		c.Fatalf("popped %q, want only %s", resp.Body, body)
	}
	var head protocol.PopResponse
	c.must(header.Decode(resp.Fields, &head))
	own, _ := message.FindProperty(records[0].Properties, message.PropPopCK)
	popped, err := head.Handle(c.broker.Name, protocol.NotRetried, records[0].QueueID, records[0].QueueOffset, string(own))
	c.must(err)
	return popped.Handle
}

func (c *consumer) popsNothing() {
	c.Helper()
	c.want(protocol.PollingTimeout, command(protocol.PopMessage, c.popHeader()))
}

// hasOffset checks the offset of the group in T.
func (c *consumer) hasOffset(want int) {
	c.Helper()
	req := &remoting.Command{Code: protocol.QueryConsumerOffset}
	req.Fields.Add("consumerGroup", "G")
	req.Fields.Add("topic", "T")
	req.Fields.Add("queueId", "0")
	if got := c.want(protocol.Success, req).Fields.Text("offset"); got != fmt.Sprint(want) {
		c.Errorf("the offset of the group is %s, want %d", got, want)
	}
}

func ackHeader(h protocol.ReceiptHandle) protocol.AckHeader {
	return protocol.AckHeader{
		ConsumerGroup: "G", Topic: h.StoredTopic("G", "T"), QueueID: h.QueueID, Offset: h.Offset, ExtraInfo: h.String(),
	}
}

func ack(h protocol.ReceiptHandle) *remoting.Command {
	return command(protocol.AckMessage, ackHeader(h))
}

func change(h protocol.AckHeader, invisible time.Duration) *remoting.Command {
	fields := protocol.ChangeInvisibleHeader{AckHeader: h, InvisibleTime: invisible.Milliseconds()}
	return command(protocol.ChangeMessageInvisibleTime, fields)
}

func batchAck(acks ...protocol.BatchAck) *remoting.Command {
	body := javajson.Marshal(&protocol.BatchAckBody{Acks: acks}, javajson.Bare)
	return &remoting.Command{Code: protocol.BatchAckMessage, Body: body}
}

// inBatch returns an entry of a batch that acknowledges one message.
func inBatch(h protocol.ReceiptHandle) protocol.BatchAck {
	return protocol.BatchAck{
		ConsumerGroup: "G", Topic: "T", Retry: "0", PopTime: h.PopTime, StartOffset: 0, Bits: []byte{1 << h.Offset},
	}
}

// outlastLeases waits until the messages in flight are delivered again.
func outlastLeases() { time.Sleep(invisible + 2*time.Second) }

func TestOnlyUnacknowledgedMessagesReturn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startConsumer(t, "single batch forgotten", nil)
		single := c.pops("single")
		batch := c.pops("batch")
		forgotten := c.pops("forgotten")
		c.want(protocol.Success, batchAck(inBatch(batch)))
		c.hasOffset(0)
		c.want(protocol.Success, ack(single))
		c.hasOffset(2)

		c.want(protocol.Success, ack(single))
		strict := ackHeader(single)
		strict.Strict = true
		c.want(protocol.NoMessage, command(protocol.AckMessage, strict))
		forgotten.PopTime++
		c.want(protocol.Success, batchAck(inBatch(single), inBatch(forgotten)))
		c.popsNothing()

		outlastLeases()
		c.hasOffset(3)
		c.pops("forgotten")
		c.popsNothing()

		outlastLeases() // that was the last attempt
		c.popsNothing()
		dead := c.popHeader()
		dead.ConsumerGroup = "reader"
		dead.Topic = protocol.DeadLetterTopic("G")
		if resp := c.want(protocol.Success, command(protocol.PopMessage, dead)); !strings.Contains(string(resp.Body), "forgotten") {
			t.Errorf("the dead letter is %q", resp.Body)
		}
	})
}

func TestInvalidRequestsEndNoLease(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startConsumer(t, "held", nil)
		handle := c.pops("held")
		other := handle
		other.PopTime++
		for situation, row := range map[string]struct {
			spoil func(*protocol.AckHeader)
			code  int32
			text  string
		}{
			"no handle":         {func(h *protocol.AckHeader) { h.ExtraInfo = "x" }, protocol.MessageIllegal, "no receipt handle"},
			"another handle":    {func(h *protocol.AckHeader) { h.ExtraInfo = other.String() }, protocol.NoMessage, "replaced"},
			"another topic":     {func(h *protocol.AckHeader) { h.Topic = "missing" }, protocol.TopicNotExist, ""},
			"a negative queue":  {func(h *protocol.AckHeader) { h.QueueID = -1 }, protocol.MessageIllegal, "queueId"},
			"the next queue":    {func(h *protocol.AckHeader) { h.QueueID = 1 }, protocol.MessageIllegal, "queueId"},
			"a negative offset": {func(h *protocol.AckHeader) { h.Offset = -1 }, protocol.NoMessage, ""},
			"a future offset":   {func(h *protocol.AckHeader) { h.Offset = 2 }, protocol.NoMessage, ""},
		} {
			h := ackHeader(handle)
			row.spoil(&h)
			for _, req := range []*remoting.Command{command(protocol.AckMessage, h), change(h, time.Hour)} {
				if resp := c.call(req); resp.Code != row.code || !strings.Contains(resp.Remark, row.text) {
					t.Errorf("%s, %s: %d %q", situation, protocol.CodeName(req.Code), resp.Code, resp.Remark)
				}
			}
		}
		c.want(protocol.InvalidParameter, change(ackHeader(handle), -time.Second))
		c.want(protocol.InvalidParameter, change(ackHeader(handle), 73*time.Hour))
		longHolder := protocol.ChangeInvisibleHeader{AckHeader: ackHeader(handle), Holder: strings.Repeat("x", 2000)}
		c.want(protocol.InvalidParameter, command(protocol.ChangeMessageInvisibleTime, longHolder))
		c.want(protocol.NoMessage, batchAck())
		tooMany := inBatch(handle)
		tooMany.Bits = []byte(strings.Repeat("\xff", 8193))
		c.want(protocol.InvalidParameter, batchAck(tooMany))

		c.hasOffset(0)
		outlastLeases()
		c.pops("held")
	})
}

func TestChangedInvisibleTimeReplacesTheHandle(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startConsumer(t, "slow", nil)
		old := c.pops("slow")
		var changed protocol.ChangeInvisibleResponse
		c.must(header.Decode(c.want(protocol.Success, change(ackHeader(old), 3*invisible)).Fields, &changed))
		c.want(protocol.NoMessage, ack(old))
		outlastLeases()
		c.popsNothing()

		current := old
		current.PopTime = changed.PopTime
		c.want(protocol.Success, ack(current))
		c.want(protocol.NoMessage, change(ackHeader(current), 0))
		time.Sleep(3 * invisible)
		c.popsNothing()
	})
}

func TestOrderedAckNeedsAMessageInFlight(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startConsumer(t, "first second", nil)
		c.ordered = true
		first := c.pops("first")
		ahead := first
		ahead.Offset++
		c.want(protocol.MessageIllegal, ack(ahead))
		c.popsNothing()
		c.want(protocol.Success, ack(first))
		c.want(protocol.Success, ack(first))
		c.pops("second")
	})
}

func TestAckWakesThePopThatWaitsForIt(t *testing.T) {
	t.Parallel()
	acks := map[string]func(protocol.ReceiptHandle) *remoting.Command{
		"single": ack,
		"batch":  func(h protocol.ReceiptHandle) *remoting.Command { return batchAck(inBatch(h)) },
	}
	for _, heldBy := range []string{"order", "limit"} {
		for kind, acknowledge := range acks {
			virtual.Run(t, heldBy+", "+kind, func(t *testing.T) {
				c := startConsumer(t, "first second", func(cfg *broker.Config) {
					cfg.Pop.LimitQueue = heldBy == "limit"
					cfg.Pop.MaxInFlightPerQueue = 1
				})
				c.ordered = heldBy == "order"
				first := c.pops("first")
				poll := c.popHeader()
				poll.PollTime = 20_000
				answered := make(chan string, 1)
				c.conns.Current(c.broker.Addr).Go(command(protocol.PopMessage, poll), time.Minute, func(resp *remoting.Command, err error) {
					if err == nil {
						answered <- string(resp.Body)
					}
				})
				time.Sleep(time.Second)
				if len(answered) > 0 {
					t.Fatal("the pop has not waited")
				}
				c.want(protocol.Success, acknowledge(first))
				time.Sleep(10 * time.Millisecond)
				if len(answered) == 0 || !strings.Contains(<-answered, "second") {
					t.Error("the pop has not received the second message")
				}
			})
		}
	}
}

func TestAcksAndLeasesSurviveARestart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startConsumer(t, "open done late", nil)
		c.pops("open")
		c.want(protocol.Success, ack(c.pops("done")))
		late := c.pops("late")
		c.broker.Stop()
		c.broker.Start()
		time.Sleep(time.Second)
		c.popsNothing()
		c.want(protocol.Success, ack(late))
		outlastLeases()
		c.pops("open")
		c.popsNothing()
	})
}

func TestRefusedPopsTakeNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startConsumer(t, "kept", nil)
		c.call(&remoting.Command{Code: protocol.UpdateBrokerConfig, Body: []byte("enablePropertyFilter=false")})
		for situation, row := range map[string]struct {
			spoil func(*protocol.PopHeader)
			code  int32
		}{
			"a missing topic":    {func(h *protocol.PopHeader) { h.Topic = "missing" }, protocol.TopicNotExist},
			"delayed messages":   {func(h *protocol.PopHeader) { h.Topic = protocol.TopicSchedule }, protocol.NoPermission},
			"a missing queue":    {func(h *protocol.PopHeader) { h.QueueID = 1 }, protocol.InvalidParameter},
			"an invalid group":   {func(h *protocol.PopHeader) { h.ConsumerGroup = "a b" }, protocol.SubscriptionGroupNotExist},
			"a group of brokers": {func(h *protocol.PopHeader) { h.ConsumerGroup = "CID_RMQ_SYS_TRANS" }, protocol.NoPermission},
			"too many messages":  {func(h *protocol.PopHeader) { h.MaxMessages = 100_000 }, protocol.InvalidParameter},
			"a negative number":  {func(h *protocol.PopHeader) { h.MaxMessages = -1 }, protocol.SystemError},
			"a negative time":    {func(h *protocol.PopHeader) { h.InvisibleTime = -1 }, protocol.InvalidParameter},
			"a sender that left": {func(h *protocol.PopHeader) { h.BornTime = time.Now().UnixMilli() - 5000 }, protocol.PollingTimeout},
			"only old retries":   {func(h *protocol.PopHeader) { h.RetriesOnly = true }, protocol.PollingTimeout},
			"SQL is turned off":  {func(h *protocol.PopHeader) { h.ExpType, h.Exp = "SQL92", "a = 1" }, protocol.SystemError},
		} {
			h := c.popHeader()
			row.spoil(&h)
			if resp := c.call(command(protocol.PopMessage, h)); resp.Code != row.code {
				t.Errorf("%s: %d %q, want %d", situation, resp.Code, resp.Remark, row.code)
			}
		}

		refused := func() {
			t.Helper()
			c.want(protocol.NoPermission, command(protocol.PopMessage, c.popHeader()))
		}
		c.setTopic(protocol.PermWrite)
		refused()
		c.setTopic(protocol.PermReadWrite)

		c.setGroup(false)
		refused()
		c.setGroup(true)

		for _, readable := range []string{"false", "true"} {
			req := &remoting.Command{Code: protocol.UpdateAndGetGroupForbidden}
			req.Fields.Add("group", "G")
			req.Fields.Add("topic", "T")
			req.Fields.Add("readable", readable)
			c.want(protocol.Success, req)
			if readable == "false" {
				refused()
			}
		}

		c.want(protocol.Success, &remoting.Command{Code: protocol.UpdateBrokerConfig, Body: []byte("brokerPermission=2")})
		refused()
		c.want(protocol.Success, &remoting.Command{Code: protocol.UpdateBrokerConfig, Body: []byte("brokerPermission=6")})
		c.pops("kept")
	})
}
