// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Messages iterates over the messages of a span in order. It belongs to no group and changes nothing. After an error
// the iteration ends.
//
// It also reads topics without read permission, such as the dead-letter topics of brokers before RocketMQ 4.9.2: it
// reads their queue entries and then the records at the physical offsets.
func Messages(ctx context.Context, a *admin.Conn, s topicadmin.QueueSpan) iter.Seq2[*Stored, error] {
	return MessagesWithin(ctx, a, s, nil)
}

// MessagesWithin is like Messages, but waits for memory before each read. memory may be nil.
func MessagesWithin(
	ctx context.Context, a *admin.Conn, s topicadmin.QueueSpan, memory Memory,
) iter.Seq2[*Stored, error] {
	return func(yield func(*Stored, error) bool) {
		for page, err := range pages(ctx, a, s, memory, nil) {
			if err != nil {
				yield(nil, err)
			}
			for _, m := range page {
				if !yield(m, nil) {
					return
				}
			}
		}
	}
}

// reader reads the next messages of a span from an offset on, and returns where to continue.
type reader func(ctx context.Context, a *admin.Conn, s *topicadmin.QueueSpan, at int64) (msgs []*Stored, next int64, err error)

// pages is like MessagesWithin, but yields the messages of each read together. Their memory stays reserved until the next step.
// If chosen is nil, it reads all messages.
func pages(ctx context.Context, a *admin.Conn, s topicadmin.QueueSpan, memory Memory, chosen reader) iter.Seq2[[]*Stored, error] {
	if memory == nil {
		memory = unlimited{}
	}
	return func(yield func([]*Stored, error) bool) {
		defer memory.Keep(nil)
		read := chosen
		if read == nil {
			read = pull
		}
		for at := s.First; at < s.End; {
			if err := memory.Reserve(ctx); err != nil {
				yield(nil, err)
				return
			}
			msgs, next, err := read(ctx, a, &s, at)
			if refused := err; chosen == nil && admin.IsCode(err, protocol.NoPermission) {
				read = readByEntries
				if msgs, next, err = read(ctx, a, &s, at); admin.IsCode(err, protocol.NoPermission) {
					err = refused // it names the right that is usually meant
				}
			}
			if err != nil {
				yield(nil, fmt.Errorf("read %s of topic %s: %w", s.At(at), s.Topic, err))
				return
			}
			memory.Keep(msgs)
			if !yield(slices.DeleteFunc(msgs, func(m *Stored) bool { return m.QueueOffset >= s.End }), nil) {
				return
			}
			if next <= at {
				return // the queue ends earlier than it was
			}
			at = next
		}
	}
}

// A pull asks for readAtATime messages. Once a reader has shown that it does not stop early, that number grows to mostAtATime.
const readAtATime, mostAtATime = 32, 1024

func pull(ctx context.Context, a *admin.Conn, s *topicadmin.QueueSpan, at int64) (msgs []*Stored, next int64, err error) {
	large := int32(min(at-s.First, s.End-at, mostAtATime))
	if large <= readAtATime {
		large = 0
	}
	resp, err := callWithinQuota(ctx, a, s.Broker.Addr, &remoting.Command{Code: protocol.PullMessage, Header: &protocol.PullRequest{
		Group: []byte(protocol.GroupTools), Topic: []byte(s.Topic), QueueID: s.QueueID, QueueOffset: at,
		MaxMessages: readAtATime, SysFlag: protocol.PullSubscription, Subscription: []byte("*"), RequestSource: -1,
		BrokerName: []byte(s.Broker.Name), LargeMessages: large,
	}})
	if err != nil {
		return nil, 0, err
	}
	var h protocol.PullResponse
	switch resp.Code {
	case protocol.Success, protocol.PullRetryImmediately, protocol.PullOffsetMoved, protocol.PullNotFound:
		if err := h.Decode(resp.Fields); err != nil {
			return nil, 0, err
		}
	default:
		return nil, 0, response.Error(resp)
	}
	if resp.Code == protocol.Success {
		msgs, err = readStored(resp.Body, s.Broker.Name)
	}
	return msgs, h.NextBeginOffset, err
}

// readConsumed is the reader of a replay.
func (job *ResendJob) readConsumed(ctx context.Context, a *admin.Conn, s *topicadmin.QueueSpan, at int64) ([]*Stored, int64, error) {
	req := &protocol.ReadConsumedHeader{Group: job.Group, Topic: s.Topic, QueueID: s.QueueID, Offset: at, Origin: job.Origin}
	resp, err := askWithinMemory(ctx, a, s.Broker.Addr, &remoting.Command{Code: protocol.ReadConsumed, Header: header.Of(req)})
	if err != nil {
		return nil, 0, err
	}
	var h protocol.ReadConsumedResponse
	if err := header.Decode(resp.Fields, &h); err != nil {
		return nil, 0, err
	}
	msgs, err := readStored(resp.Body, s.Broker.Name)
	return msgs, h.Next, err
}

// flowControlDelay is the pause after the response FLOW_CONTROL.
const flowControlDelay = 100 * time.Millisecond

// callWithinQuota is call, but repeats a request for as long as the broker answers FLOW_CONTROL or has no memory
// for the response. If ctx ends first, that refusal is the response.
func callWithinQuota(ctx context.Context, a *admin.Conn, addr string, req *remoting.Command) (*remoting.Command, error) {
	for began, told := time.Now(), false; ; {
		resp, err := a.Call(ctx, addr, req)
		_, refusal := admin.SuccessOf(resp, err)
		if !admin.IsCode(refusal, protocol.FlowControl) && !lacksMemory(refusal) {
			return resp, err
		}
		if !told && time.Since(began) > a.Timeout() {
			told = true
			a.Notice("%s", "waiting: "+resp.Remark)
		}
		if !sleep.For(ctx, flowControlDelay) {
			return resp, nil
		}
	}
}

// readByEntries reads a queue that cannot be pulled.
func readByEntries(ctx context.Context, a *admin.Conn, s *topicadmin.QueueSpan, at int64) (msgs []*Stored, next int64, err error) {
	req := &remoting.Command{
		Code:   protocol.QueryConsumeQueue,
		Header: header.Of(&protocol.QueryConsumeQueueHeader{Topic: s.Topic, QueueID: s.QueueID, Index: at, Count: readAtATime}),
	}
	entries, err := admin.Fetch[protocol.ConsumeQueueData](ctx, a, s.Broker.Addr, req, "the entries of the queue")
	if err != nil {
		return nil, 0, err
	}
	switch {
	case len(entries.QueueData) > 0:
	case at < entries.MinQueueIndex:
		return nil, entries.MinQueueIndex, nil
	case at < entries.MaxQueueIndex:
		return nil, 0, errors.New("the topic has no read permission, without which messages in the tiered store cannot be read: see 'goddard topic update --help'")
	}
	for _, e := range entries.QueueData {
		m, err := view(ctx, a, s.Broker, s.Topic, e.PhysicOffset)
		if admin.IsCode(err, protocol.SystemError) && !errors.Is(err, protocol.ErrViewFailed) {
			continue // its log file was removed meanwhile
		}
		if err != nil {
			return msgs, 0, err
		}
		msgs = append(msgs, m)
	}
	return msgs, at + int64(len(entries.QueueData)), nil
}

// view returns the message at a physical offset of a broker's log. If there is none, the broker responds SYSTEM_ERROR.
func view(ctx context.Context, a *admin.Conn, b admin.Broker, topic string, physicalOffset int64) (*Stored, error) {
	resp, err := askWithinMemory(ctx, a, b.Addr, &remoting.Command{
		Code: protocol.ViewMessageByID, Header: header.Of(&protocol.ViewRequest{Offset: physicalOffset, Topic: topic}),
	})
	if err != nil {
		return nil, err
	}
	msgs, err := readStored(resp.Body, b.Name)
	switch {
	case err != nil:
		return nil, err
	case len(msgs) == 0:
		return nil, &protocol.Error{Code: protocol.SystemError, Remark: "the response contains no message"}
	}
	return msgs[0], nil
}

// InQueue returns the message at an offset of a queue. The error is ErrNoMessage if there is none.
func InQueue(ctx context.Context, a *admin.Conn, b admin.Broker, topic string, queueID int32, offset int64) (*Stored, error) {
	for m, err := range Messages(ctx, a, topicadmin.QueueSpan{Broker: b, Topic: topic, QueueID: queueID, First: offset, End: offset + 1}) {
		return m, err
	}
	return nil, ErrNoMessage
}
