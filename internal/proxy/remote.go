// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/bornhost"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// remote is a Goddard or RocketMQ broker that the proxy reaches over the remoting protocol.
type remote struct {
	client     *remoting.Client
	bulk       *bulk
	stopping   context.Context
	name, addr string
	// topic is the topic in whose route this broker was found as a master. It is "" if the broker was found in another
	// way. The proxy reads that route again to learn whether a failover has replaced the broker (failover.go).
	topic string
	// calls counts the requests that wait for this broker's response. While there are any, the proxy checks regularly
	// for a failover. calls is set only for a master that was found in a topic's route.
	calls *masterCalls
}

var _ Broker = (*remote)(nil)

// call sends a request and waits for the response. If the response is not a success, call returns it together with a
// *protocol.Error.
func (r *remote) call(ctx context.Context, req *remoting.Command) (*remoting.Command, error) {
	return r.callWithin(ctx, brokerTimeout, req)
}

func (r *remote) callWithin(
	ctx context.Context, timeout time.Duration, req *remoting.Command,
) (*remoting.Command, error) {
	conn, err := r.connect(ctx)
	if err != nil {
		return nil, err
	}
	closesBefore := r.calls.begin(r)
	resp, err := conn.CallUntil(ctx, time.Now().Add(timeout), req)
	abandoned := r.calls.end(closesBefore)
	switch {
	case err != nil && abandoned && !errors.Is(err, remoting.ErrNotSent):
		return nil, fmt.Errorf("broker %s: %w", r.name, errFormerMaster)
	case err != nil:
		return nil, fmt.Errorf("broker %s: %w", r.name, err)
	case resp.Code == protocol.Success:
		return resp, nil
	case resp.Code == protocol.GoAway:
		r.client.Retire(r.addr, conn)
	}
	return resp, response.Error(resp)
}

// connectTimeout limits the wait for a new connection. It is short, so that a call still has time to try another broker
// if the machine of this broker does not respond.
const connectTimeout = time.Second

func (r *remote) connect(ctx context.Context) (*remoting.Conn, error) {
	if conn := r.client.Current(r.addr); conn != nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := r.client.Conn(ctx, r.addr)
	if err != nil {
		return nil, fmt.Errorf("broker %s: %w: %w", r.name, remoting.ErrNotSent, err)
	}
	return conn, nil
}

// ask sends a request without a body, and decodes the header of the response into respHeader, which may be nil.
// reqHeader is a struct whose field tags name the request's header fields (see header.Of). respHeader points to a
// struct with such tags.
func (r *remote) ask(ctx context.Context, code int32, reqHeader, respHeader any) error {
	resp, err := r.call(ctx, &remoting.Command{Code: code, Header: header.Of(reqHeader)})
	if err != nil || respHeader == nil {
		return err
	}
	return header.Decode(resp.Fields, respHeader)
}

// askJSON sends a request without a body, and decodes the JSON body of the response into respBody. reqHeader is a
// struct whose field tags name the request's header fields (see header.Of).
func (r *remote) askJSON(ctx context.Context, code int32, reqHeader, respBody any) error {
	resp, err := r.call(ctx, &remoting.Command{Code: code, Header: header.Of(reqHeader)})
	if err != nil {
		return err
	}
	return javajson.Unmarshal(resp.Body, respBody)
}

// tell sends a request with a JSON body, and waits until the broker has confirmed it.
func (r *remote) tell(ctx context.Context, code int32, body any) error {
	_, err := r.call(ctx, &remoting.Command{Code: code, Body: javajson.Marshal(body, javajson.Standard)})
	return err
}

func (r *remote) Send(
	ctx context.Context, from netip.AddrPort, req *protocol.SendRequest, body []byte,
) (protocol.SendResponse, error) {
	_, h, err := r.send(ctx, from, &remoting.Command{Code: protocol.SendMessageV2, Header: req, Body: body})
	return h, err
}

func (r *remote) SendSeries(
	ctx context.Context, from netip.AddrPort, h *multisend.Header, messages []multisend.Message,
) (results []multisend.Result, maybeStored bool, err error) {
	body := multisend.NewSeries()
	for i := range messages {
		body = multisend.AppendMessage(body, &messages[i])
	}
	resp, common, err := r.send(ctx, from, &remoting.Command{Code: protocol.SendMessages, Header: h, Body: body})
	if err != nil {
		return nil, common.MaybeStored, err
	}
	results = make([]multisend.Result, len(messages))
	if err := multisend.DecodeResults(results, resp.Fields, resp.Body); err != nil {
		return nil, true, fmt.Errorf("response of broker %s: %w", r.name, err)
	}
	return results, false, nil
}

// send sends a request with messages of the client at the address from. It returns the response and its decoded header.
func (r *remote) send(
	ctx context.Context, from netip.AddrPort, req *remoting.Command,
) (resp *remoting.Command, h protocol.SendResponse, err error) {
	bornhost.Set(req, from)
	if len(req.Body) < bulkBytes {
		resp, err = r.call(ctx, req)
	} else {
		resp, err = r.bulk.call(ctx, *r, req)
	}
	if resp != nil {
		err = cmp.Or(err, h.Decode(resp.Fields))
	}
	if errors.Is(err, errFormerMaster) {
		h.MaybeStored = true
	}
	return resp, h, err
}

// Pop asks the broker for messages. It ignores the context, and waits for the response even if the client has gone.
//
// A pop cannot be canceled at the broker, so the broker may take messages for a client that has gone. These messages
// stay invisible to other consumers. The caller can release them early only with the receipt handles in the response.
func (r *remote) Pop(_ context.Context, _ netip.AddrPort, req *protocol.PopHeader) (*protocol.PopResult, error) {
	result, records, err := r.poll(protocol.PopMessage, req, req.PollTime)
	if err != nil {
		return nil, err
	}
	for _, record := range records {
		own, _ := message.FindProperty(record.Properties, message.PropPopCK)
		unchanged := protocol.UnchangedRetry(req.ConsumerGroup, req.Topic, string(record.Topic))
		m, err := result.Handle(r.name, unchanged, record.QueueID, record.QueueOffset, string(own))
		if err != nil {
			return nil, fmt.Errorf("broker %s: %w", r.name, err)
		}
		m.Handle.PhysicalOffset = record.PhysicalOffset
		result.Messages = append(result.Messages, m)
	}
	return result, nil
}

// poll sends a request that waits up to pollMs milliseconds for messages. It returns the response in result, and the
// decoded messages of its body in records. If no message arrives in time, records is empty and the error is nil.
func (r *remote) poll(
	code int32, reqHeader any, pollMs int64,
) (result *protocol.PopResult, records []message.Record, err error) {
	req := &remoting.Command{Code: code, Header: header.Of(reqHeader)}
	resp, err := r.callWithin(r.stopping, millis(pollMs)+brokerTimeout, req)
	if code := protocol.CodeOf(err); code == protocol.PollingTimeout || code == protocol.PullNotFound {
		var more struct {
			NeedBytes int32 `header:"needBytes"`
		}
		err = header.Decode(resp.Fields, &more)
		return &protocol.PopResult{NeedBytes: more.NeedBytes}, nil, err
	}
	if err != nil {
		return nil, nil, err
	}
	result = &protocol.PopResult{Body: resp.Body}
	err = header.Decode(resp.Fields, &result.PopResponse)
	if err == nil {
		records, err = message.DecodeAll(resp.Body)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("decode the messages of broker %s: %w", r.name, err)
	}
	return result, records, nil
}

func (r *remote) Ack(ctx context.Context, _ netip.AddrPort, req *protocol.AckHeader) error {
	return r.ask(ctx, protocol.AckMessage, req, nil)
}

func (r *remote) ChangeInvisible(
	ctx context.Context, _ netip.AddrPort, req *protocol.ChangeInvisibleHeader,
) (resp protocol.ChangeInvisibleResponse, err error) {
	err = r.ask(ctx, protocol.ChangeMessageInvisibleTime, req, &resp)
	return resp, err
}

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
