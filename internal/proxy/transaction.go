// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// EndTransaction, and the checks of transactions that brokers send.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// transactionID says where a half message is stored. So any server can end the transaction, at any time. Its text is
//
//	ORIGIN.QUEUE-OFFSET.PHYSICAL-OFFSET.BROKER
type transactionID struct {
	fromCheck                   bool // the Go client does not say that it answers a check
	queueOffset, physicalOffset int64
	broker                      string
}

// Origins of a transactionID.
const (
	originSend  = "sent"
	originCheck = "checked"
)

var errTransactionID = &refusal{pb.Code_INVALID_TRANSACTION_ID, "the transaction id is invalid: use the one from the response to the send"}

func transactionOf(broker string, half *protocol.SendResponse) (transactionID, error) {
	_, physicalOffset, err := message.ParseOffsetID(string(half.MessageID))
	return transactionID{queueOffset: half.QueueOffset, physicalOffset: physicalOffset, broker: broker}, err
}

func (id transactionID) String() string {
	origin := originSend
	if id.fromCheck {
		origin = originCheck
	}
	return fmt.Sprintf("%s.%d.%d.%s", origin, id.queueOffset, id.physicalOffset, id.broker)
}

func parseTransactionID(text string) (transactionID, error) {
	fields := strings.SplitN(text, ".", 4)
	if len(fields) != 4 || fields[0] != originSend && fields[0] != originCheck {
		return transactionID{}, errTransactionID
	}
	queueOffset, err1 := strconv.ParseUint(fields[1], 10, 63)
	physicalOffset, err2 := strconv.ParseUint(fields[2], 10, 63)
	if err1 != nil || err2 != nil {
		return transactionID{}, errTransactionID
	}
	return transactionID{fields[0] == originCheck, int64(queueOffset), int64(physicalOffset), fields[3]}, nil
}

func (s *service) EndTransaction(ctx context.Context, req *pb.EndTransactionRequest) (*pb.EndTransactionResponse, error) {
	return &pb.EndTransactionResponse{Status: statusOf(s.endTransaction(ctx, req))}, nil
}

// endTransaction returns when the broker has stored the decision.
func (s *service) endTransaction(ctx context.Context, req *pb.EndTransactionRequest) error {
	from, err := checkTopicCall(ctx, req.Topic)
	if err != nil {
		return err
	}
	id, err := parseTransactionID(req.TransactionId)
	if err != nil {
		return err
	}
	if len(req.MessageId) > maxSystemText {
		return refuse(pb.Code_ILLEGAL_MESSAGE_ID, "message id must have at most %d bytes", maxSystemText)
	}
	h := protocol.EndTransactionHeader{
		Topic: req.Topic.Name, ProducerGroup: req.Topic.Name, TranStateTableOffset: id.queueOffset, CommitLogOffset: id.physicalOffset,
		FromTransactionCheck: id.fromCheck || req.Source == pb.TransactionSource_SOURCE_SERVER_CHECK, MsgID: req.MessageId, TransactionID: req.MessageId,
	}
	switch req.Resolution {
	case pb.TransactionResolution_COMMIT:
		h.CommitOrRollback = message.TransactionCommit
	case pb.TransactionResolution_ROLLBACK:
		h.CommitOrRollback = message.TransactionRollback
	}
	err = s.cluster.withRemote(ctx, h.Topic, id.broker, func(b *remote) error {
		if err := s.checkStored(ctx, from, b, h.CommitLogOffset, auth.Pub, errTransactionID); err != nil {
			return err
		}
		if h.CommitOrRollback == 0 { // brokers do not answer
			return b.client.Oneway(ctx, b.addr, &remoting.Command{Code: protocol.EndTransaction, Header: header.Of(h)})
		}
		return b.ask(ctx, protocol.EndTransaction, h, nil)
	})
	switch e, refused := errors.AsType[*protocol.Error](err); {
	case errors.Is(err, errUnknownBroker), refused && isWrongHalf(e):
		return errTransactionID
	case refused && e.Code == protocol.IllegalOperation && e.Remark == "":
		return refuse(pb.Code_PRECONDITION_FAILED, "the recovery duration of the transaction is over: the transaction checker decides now")
	}
	return err
}

// isWrongHalf reports whether a broker has no half message of the producer at the offsets.
func isWrongHalf(e *protocol.Error) bool {
	return slices.ContainsFunc([]error{protocol.ErrNoHalf, protocol.ErrHalfGroup, protocol.ErrHalfQueueOffset, protocol.ErrHalfLogOffset}, e.Is)
}

// checkTransaction passes CHECK_TRANSACTION_STATE to a producer of the topic. If none can take it, the broker asks again later.
func (r brokerRequests) checkTransaction(req *remoting.Command) {
	var h protocol.CheckTransactionHeader
	var half message.Record
	if header.Decode(req.Fields, &h) != nil {
		return
	}
	if _, err := message.DecodeRecord(req.Clone().Body, &half, false); err != nil {
		return
	}
	topic := validText(string(half.Topic))
	id := transactionID{fromCheck: true, queueOffset: h.TranStateTableOffset, physicalOffset: h.CommitLogOffset, broker: validText(h.BrokerName)}
	m := newIncoming(&pb.Resource{Name: topic}, &half)
	r.sessions.tellProducer(topic, &pb.TelemetryCommand{Command: &pb.TelemetryCommand_RecoverOrphanedTransactionCommand{
		RecoverOrphanedTransactionCommand: &pb.RecoverOrphanedTransactionCommand{Message: &m.Message, TransactionId: id.String()},
	}})
}
