// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Broker is the master of a broker group, in this process or in another one. The interface has only the requests that
// are needed for every message. All other requests use the remoting protocol, even for a master in this process.
//
// The methods block, and may be called concurrently. The parameter from is the address of the client. If the broker
// refuses a request, the error is a *protocol.Error. Its code is ServiceNotAvailable if the broker is stopping or is
// not the master.
type Broker interface {
	// Send stores one message. If the error is a refusal, MaybeStored in the response reports whether the message may
	// have been stored nevertheless.
	Send(
		ctx context.Context, from netip.AddrPort, req *protocol.SendRequest, body []byte,
	) (protocol.SendResponse, error)
	// SendSeries stores messages in their order, and returns a result for each. It declines those that follow a refused
	// one. An error concerns the whole request, and maybeStored then has the same meaning as with Send.
	SendSeries(
		ctx context.Context, from netip.AddrPort, h *multisend.Header, messages []multisend.Message,
	) (results []multisend.Result, maybeStored bool, err error)
	// Pop leases messages to the client. It returns no messages if none arrives within the poll time. If ctx ends, Pop
	// still waits until it is certain which messages it has leased, so that the caller can release them.
	Pop(ctx context.Context, from netip.AddrPort, req *protocol.PopHeader) (*protocol.PopResult, error)
	// Ack acknowledges a leased message.
	Ack(ctx context.Context, from netip.AddrPort, req *protocol.AckHeader) error
	// ChangeInvisible changes the time for which a leased message stays invisible to other consumers.
	ChangeInvisible(
		ctx context.Context, from netip.AddrPort, req *protocol.ChangeInvisibleHeader,
	) (protocol.ChangeInvisibleResponse, error)
}

// repeatable reports whether a request that has failed with err can be repeated at the group's next master.
func repeatable(err error) bool {
	code := protocol.CodeOf(err)
	return code == protocol.GoAway || code == protocol.ServiceNotAvailable || errors.Is(err, remoting.ErrNotSent)
}

// caller is the client that makes a call.
type caller struct {
	id   string
	addr netip.AddrPort
	user string      // "" if the client is not authenticated
	conn *connection // on which the call has arrived
}

// delivery identifies a message that was delivered to a consumer and is not acknowledged yet.
type delivery struct {
	group string
	topic string // the topic that the consumer has subscribed to, even if the message comes from the retry topic
	handle
	dead bool // the message was copied to the dead-letter topic
}

func (d *delivery) ackHeader() protocol.AckHeader {
	return protocol.AckHeader{
		ConsumerGroup: d.group,
		Topic:         d.StoredTopic(d.group, d.topic),
		QueueID:       d.QueueID,
		ExtraInfo:     d.ReceiptHandle.String(),
		Offset:        d.Offset,
		LiteTopic:     d.liteTopic,
		Failed:        d.dead,
	}
}

// popped is a message that Broker.Pop has leased.
type popped struct {
	record message.Record // its field ReconsumeTimes is the number of earlier deliveries
	handle handle
}

// batch is the decoded result of Broker.Pop.
type batch struct {
	taken []popped
	bytes int // the total size of the messages as they are stored
	need  int // see protocol.PopResponse.NeedBytes
}

// poppedOf decodes the result of Broker.Pop. If err is not nil, poppedOf returns that error.
func poppedOf(r *protocol.PopResult, err error) (batch, error) {
	if err != nil {
		return batch{}, err
	}
	list := make([]popped, len(r.Messages))
	body := r.Body
	for i, m := range r.Messages {
		p := &list[i]
		size, err := message.DecodeRecord(body, &p.record, false)
		if err != nil {
			return batch{}, fmt.Errorf("decode a message of the broker: %w", err)
		}
		body = body[size:]
		p.handle.ReceiptHandle = m.Handle
		if m.Redeliveries > 0 {
			p.record.ReconsumeTimes = m.Redeliveries
		}
	}
	return batch{taken: list, bytes: len(r.Body), need: int(r.NeedBytes)}, nil
}
