// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// members returns the sorted ids of the members of the group G at a broker.
func (r *rig) members(addr string) (ids []string) {
	var members protocol.ConsumerConnection
	if resp := r.ask(addr, protocol.GetConsumerConnectionList, protocol.ConsumerGroupHeader{ConsumerGroup: "G"}, nil); resp.Code == protocol.Success {
		must(r.t, javajson.Unmarshal(resp.Body, &members))
	}
	for _, c := range members.ConnectionSet {
		if c.Language != "GO" || members.ConsumeType != protocol.ConsumePop || members.SubscriptionTable["T"] == nil {
			r.t.Fatalf("members: %+v", members)
		}
		ids = append(ids, c.ClientID)
	}
	slices.Sort(ids)
	return ids
}

func (r *rig) awaitMembers(clients ...*client) {
	r.t.Helper()
	var want []string
	for _, c := range clients {
		want = append(want, c.id)
	}
	slices.Sort(want)
	for _, addr := range r.brokers {
		testrun.Eventually(r.t, "the members", func() bool { return slices.Equal(r.members(addr), want) })
	}
}

func TestConsumersAreMembersAtAllBrokers(t *testing.T) {
	t.Parallel()
	r := start(t, options{brokers: 2})
	r.topic("T", 1, "")
	stays, terminates, crashes := r.connect(), r.connect(), r.connect()
	for _, c := range []*client{stays, terminates, crashes} {
		c.settings(consumerOf("G", "T"))
	}
	r.awaitMembers(stays, terminates, crashes)
	expect(t, pb.Code_OK, answered(terminates.NotifyClientTermination(terminates.ctx, &pb.NotifyClientTerminationRequest{})))
	must(t, crashes.conn.Close())
	r.awaitMembers(stays)
	r.stop()
	r.awaitMembers()
}

func TestToolsReachAConsumer(t *testing.T) {
	t.Parallel()
	r := start(t, options{})
	r.topic("T", 1, "")
	c := r.connect()
	sent := r.ask(r.Broker, protocol.SendMessageV2, &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte("T")}, []byte("m"))
	if _, _, err := message.ParseOffsetID(sent.Fields.Text("msgId")); err != nil {
		t.Fatal(sent.Remark)
	}
	stream, _ := c.settings(consumerOf("G", "T"))
	r.awaitMembers(c)
	go func() {
		for command, err := stream.Recv(); err == nil; command, err = stream.Recv() {
			answer := &pb.TelemetryCommand{Status: &pb.Status{Code: pb.Code_OK}}
			if verify := command.GetVerifyMessageCommand(); string(verify.GetMessage().GetBody()) == "m" {
				answer.Command = &pb.TelemetryCommand_VerifyMessageResult{VerifyMessageResult: &pb.VerifyMessageResult{Nonce: verify.Nonce}}
			} else {
				answer.Command = &pb.TelemetryCommand_ThreadStackTrace{ThreadStackTrace: &pb.ThreadStackTrace{
					Nonce: command.GetPrintThreadStackTraceCommand().GetNonce(), ThreadStackTrace: new("main"),
				}}
			}
			_ = stream.Send(answer)
		}
	}()
	member := protocol.ConsumerClientHeader{ConsumerGroup: "G", ClientID: c.id, Topic: "T", MsgID: sent.Fields.Text("msgId")}

	var info protocol.ConsumerRunningInfo
	resp := r.ask(r.Broker, protocol.GetConsumerRunningInfo, struct {
		protocol.ConsumerClientHeader
		Stack bool `header:"jstackEnable"`
	}{member, true}, nil)
	if err := javajson.Unmarshal(resp.Body, &info); err != nil || info.Jstack != "main" || len(info.SubscriptionSet) != 1 {
		t.Errorf("running info: %s %+v %v", resp.Remark, info, err)
	}

	var result protocol.ConsumeDirectlyResult
	resp = r.ask(r.Broker, protocol.ConsumeMessageDirectly, member, nil)
	if err := javajson.Unmarshal(resp.Body, &result); err != nil || result.ConsumeResult != protocol.ConsumedOK {
		t.Errorf("consume directly: %s %+v %v", resp.Remark, result, err)
	}
}

func TestSimpleConsumerIsNotAskedToConsume(t *testing.T) {
	t.Parallel()
	r := start(t, options{})
	r.topic("T", 1, "")
	sent := r.ask(r.Broker, protocol.SendMessageV2, &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte("T")}, []byte("m"))
	c, settings := r.connect(), consumerOf("G", "T")
	settings.ClientType = pb.ClientType_SIMPLE_CONSUMER.Enum()
	c.settings(settings)
	r.awaitMembers(c)
	member := protocol.ConsumerClientHeader{ConsumerGroup: "G", ClientID: c.id, Topic: "T", MsgID: sent.Fields.Text("msgId")}
	if resp := r.ask(r.Broker, protocol.ConsumeMessageDirectly, member, nil); resp.Code != protocol.SystemError || !strings.Contains(resp.Remark, "see its own log") {
		t.Errorf("code %d: %s", resp.Code, resp.Remark)
	}
}

// The SDKs do not require a producer to name its topics in advance.
func TestProducerWithoutDeclaredTopicsIsListed(t *testing.T) {
	t.Parallel()
	r := start(t, options{})
	r.topic("T", 1, "")
	listed := func() (ids []string) {
		var table protocol.ProducerTable
		must(t, javajson.Unmarshal(r.ask(r.Broker, protocol.GetAllProducerInfo, struct{}{}, nil).Body, &table))
		for _, p := range table.Data["T"] {
			ids = append(ids, p.ClientID)
		}
		return ids
	}
	c := r.connect()
	c.settings(producerOf())
	c.send(newMessage("T", "a"))
	testrun.Eventually(t, "the producer is listed", func() bool {
		ids := listed()
		return len(ids) == 1 && ids[0] == c.id
	})
	must(t, c.conn.Close())
	testrun.Eventually(t, "the producer is gone", func() bool { return len(listed()) == 0 })
}

func TestPythonAndNodeClientsAreListedAsThemselves(t *testing.T) {
	t.Parallel()
	r := start(t, options{})
	r.topic("T", 1, "")
	listed := func(code int32, fields any) []protocol.Connection {
		var members protocol.ProducerConnection
		must(t, javajson.Unmarshal(r.ask(r.Broker, code, fields, nil).Body, &members))
		return members.ConnectionSet
	}
	for sent, want := range map[string]string{"PYTHON": "PYTHON", "HTTP": "NODE_JS"} {
		join := func(s *pb.Settings, code int32, fields any) *client {
			c := r.connect()
			c.ctx = metadata.NewOutgoingContext(c.ctx, metadata.Pairs("x-mq-client-id", c.id, "x-mq-language", sent, "x-mq-client-version", "1.0.8"))
			stream, _ := c.settings(s)
			own, _ := peer.FromContext(stream.Context())
			testrun.Eventually(t, "only the client of "+want, func() bool {
				list := listed(code, fields)
				return len(list) == 1 && list[0].ClientID == c.id && list[0].Language == want && list[0].ClientAddr == own.LocalAddr.String()
			})
			return c
		}
		producer := join(producerOf("T"), protocol.GetProducerConnectionList, protocol.ProducerGroupHeader{ProducerGroup: "T"})
		consumer := join(consumerOf("G", "T"), protocol.GetConsumerConnectionList, protocol.ConsumerGroupHeader{ConsumerGroup: "G"})
		var info protocol.ConsumerRunningInfo
		resp := r.ask(r.Broker, protocol.GetConsumerRunningInfo, struct {
			protocol.ConsumerClientHeader
			Stack bool `header:"jstackEnable"`
		}{protocol.ConsumerClientHeader{ConsumerGroup: "G", ClientID: consumer.id}, true}, nil)
		if err := javajson.Unmarshal(resp.Body, &info); err != nil || info.Properties["clientVersion"] != "1.0.8" || info.Properties["messagesInFlight"] != "0" {
			t.Errorf("running info: %s %+v %v", resp.Remark, info, err)
		}
		must(t, errors.Join(producer.conn.Close(), consumer.conn.Close()))
	}
}
