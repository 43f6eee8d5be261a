// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// Requests that brokers send to the proxy for its clients: CHECK_TRANSACTION_STATE (39), GET_CONSUMER_RUNNING_INFO (307),
// CONSUME_MESSAGE_DIRECTLY (309) and NOTIFY_UNSUBSCRIBE_LITE (200073). They become commands on a telemetry stream.

import (
	"cmp"
	"maps"
	"strconv"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// brokerRequests passes the requests of brokers to clients.
type brokerRequests struct {
	sessions  *sessions
	questions *questions
}

// ServeCommand implements remoting.Handler. It does not block.
func (r brokerRequests) ServeCommand(x *remoting.Exchange) {
	var err error
	switch x.Request.Code {
	case protocol.CheckTransactionState:
		r.checkTransaction(&x.Request)
	case protocol.NotifyUnsubscribeLite:
		r.unsubscribed(x.Request.Fields)
	case protocol.GetConsumerRunningInfo:
		err = r.runningInfo(x)
	case protocol.ConsumeMessageDirectly:
		err = r.consumeDirectly(x)
	default:
		err = &protocol.Error{Code: protocol.RequestCodeNotSupported, Remark: "gRPC clients do not support this request"}
	}
	if err != nil {
		x.ReplyTo().Send(&remoting.Command{Code: protocol.CodeOf(err), Remark: statusOf(err).Message})
	}
}

// member returns the consumer that a request names, and its telemetry stream or nil.
func (r brokerRequests) member(fields header.Fields) (*consumer, *outbox, error) {
	c, out := r.sessions.consumer(fields.Text("clientId"))
	if c == nil {
		return nil, nil, protocol.Errorf(protocol.ConsumerNotOnline, "the gRPC client has left")
	}
	return c, out, nil
}

// answerer returns a function that sends the JSON that convert makes of a client's answer, which is nil after a timeout.
func answerer(to remoting.ReplyTo, convert func(*pb.TelemetryCommand) any) func(*pb.TelemetryCommand) {
	return func(answer *pb.TelemetryCommand) {
		if body := convert(answer); body != nil {
			to.Send(&remoting.Command{Code: protocol.Success, Body: javajson.Marshal(body, javajson.Bare)})
			return
		}
		to.Send(&remoting.Command{Code: protocol.SystemError, Remark: "the gRPC client does not support this request, or has not answered in time"})
	}
}

// runningInfo answers with what the proxy knows. Only the stack trace comes from the client.
func (r brokerRequests) runningInfo(x *remoting.Exchange) error {
	c, out, err := r.member(x.Request.Fields)
	if err != nil {
		return err
	}
	done := answerer(x.ReplyTo(), func(answer *pb.TelemetryCommand) any {
		return &protocol.ConsumerRunningInfo{
			Jstack: answer.GetThreadStackTrace().GetThreadStackTrace(), SubscriptionSet: c.subscriptions,
			Properties: r.propertiesOf(c),
			MQPopTable: map[protocol.MessageQueue]protocol.PopQueueInfo{}, MQTable: map[protocol.MessageQueue]protocol.ProcessQueueInfo{},
			StatusTable: map[string]protocol.ConsumeStatus{}, UserConsumerInfo: map[string]string{},
		}
	})
	if x.Request.Fields.Text("jstackEnable") != "true" || !c.hasStackTraces() {
		done(nil)
		return nil
	}
	r.questions.ask(c.client.id, out, stackTimeout, done, func(nonce string) *pb.TelemetryCommand {
		return &pb.TelemetryCommand{Command: &pb.TelemetryCommand_PrintThreadStackTraceCommand{PrintThreadStackTraceCommand: &pb.PrintThreadStackTraceCommand{Nonce: nonce}}}
	})
	return nil
}

// propertiesOf returns what tools show as the settings of a consumer.
func (r brokerRequests) propertiesOf(c *consumer) map[string]string {
	properties := map[string]string{
		protocol.PropConsumeType: string(protocol.ConsumePop), "clientType": c.kind.String(),
		"clientVersion": c.version, "platform": c.platform, "hostname": c.hostname,
	}
	if c.requestTimeout > 0 {
		properties["requestTimeout"] = c.requestTimeout.String()
	}
	pushed := c.kind == pb.ClientType_PUSH_CONSUMER || c.kind == pb.ClientType_LITE_PUSH_CONSUMER
	if session := r.sessions.find(c.client.id); session != nil && pushed {
		properties["messagesInFlight"] = strconv.Itoa(session.handles.len())
	}
	maps.DeleteFunc(properties, func(_, value string) bool { return value == "" })
	return properties
}

// consumeResults maps the statuses of a verified message to the results of the remoting protocol.
var consumeResults = map[pb.Code]string{
	pb.Code_OK: protocol.ConsumedOK, pb.Code_FAILED_TO_CONSUME_MESSAGE: "CR_LATER", pb.Code_MESSAGE_CORRUPTED: "CR_RETURN_NULL",
}

func (r brokerRequests) consumeDirectly(x *remoting.Exchange) error {
	c, out, err := r.member(x.Request.Fields)
	var record message.Record
	_, decodeErr := message.DecodeRecord(x.Request.Clone().Body, &record, false)
	if err := cmp.Or(err, decodeErr); err != nil {
		return err
	}
	switch c.kind {
	case pb.ClientType_SIMPLE_CONSUMER, pb.ClientType_LITE_SIMPLE_CONSUMER, pb.ClientType_PULL_CONSUMER:
		return protocol.Errorf(protocol.SystemError,
			"the member is a simple or pull consumer, which fetches its messages itself and cannot be asked to consume one: see its own log")
	}
	began := time.Now()
	done := answerer(x.ReplyTo(), func(answer *pb.TelemetryCommand) any {
		result, ok := consumeResults[answer.GetStatus().GetCode()]
		if !ok {
			return nil
		}
		return &protocol.ConsumeDirectlyResult{AutoCommit: true, ConsumeResult: result, Remark: "from gRPC client", SpentTimeMills: time.Since(began).Milliseconds()}
	})
	m := newIncoming(&pb.Resource{Name: validText(string(record.Topic))}, &record)
	r.questions.ask(c.client.id, out, answerTimeout, done, func(nonce string) *pb.TelemetryCommand {
		return &pb.TelemetryCommand{Command: &pb.TelemetryCommand_VerifyMessageCommand{VerifyMessageCommand: &pb.VerifyMessageCommand{Nonce: nonce, Message: &m.Message}}}
	})
	return nil
}
