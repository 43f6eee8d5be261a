// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// QueueSpan is a range of messages in one queue.
type QueueSpan struct {
	Broker         Broker
	Topic          string
	QueueID        int32
	First, End     int64     // offsets of the first message and after the last one
	Oldest, Newest time.Time // when these two were stored; zero when there is none
}

// Count returns the number of messages.
func (s *QueueSpan) Count() int64 { return max(s.End-s.First, 0) }

func (s *QueueSpan) queue() protocol.MessageQueue {
	return protocol.MessageQueue{Topic: s.Topic, BrokerName: s.Broker.Name, QueueID: s.QueueID}
}

// At returns the place of an offset.
func (s *QueueSpan) At(offset int64) Place { return Place{s.Broker.Name, s.QueueID, offset} }

// Spans returns all queues of a topic at the brokers of the target, sorted. The error is ErrNoTopic if no broker has
// it. If some brokers failed, the result contains the
// responses of the others.
func (a *Admin) Spans(ctx context.Context, t Target, topic string) ([]QueueSpan, error) {
	brokers, err := a.mastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	results, err := each("ask for the queues of topic "+topic, brokers, func(b Broker) ([]QueueSpan, error) { return a.spansAt(ctx, b, topic) })
	return slices.Concat(results...), err
}

func (a *Admin) spansAt(ctx context.Context, b Broker, topic string) ([]QueueSpan, error) {
	spans, err := a.rangesAt(ctx, b, topic)
	if err != nil {
		return nil, err
	}
	for i := range spans {
		s := &spans[i]
		if s.Count() == 0 {
			continue
		}
		if s.Oldest, err = a.oldest(ctx, s); err != nil {
			return nil, err
		}
	}
	return spans, nil
}

// rangesAt returns the queues of a topic at a broker, sorted, without the time of their oldest message. It is no error if there is no
// such topic.
func (a *Admin) rangesAt(ctx context.Context, b Broker, topic string) ([]QueueSpan, error) {
	resp, err := a.ask(ctx, b.Addr, &remoting.Command{
		Code: protocol.GetTopicStatsInfo, Header: header.Of(&protocol.TopicHeader{Topic: topic}),
	})
	if isCode(err, protocol.TopicNotExist) {
		return nil, nil // deleted since
	}
	if err != nil {
		return nil, err
	}
	stats, err := read[protocol.TopicStats](resp, "the queues of topic "+topic)
	if err != nil {
		return nil, err
	}
	var spans []QueueSpan
	for q, o := range stats.OffsetTable {
		s := QueueSpan{Broker: b, Topic: topic, QueueID: q.QueueID, First: o.MinOffset, End: o.MaxOffset}
		if s.Count() > 0 {
			s.Newest = time.UnixMilli(o.LastUpdateTimestamp)
		}
		spans = append(spans, s)
	}
	slices.SortFunc(spans, func(s, o QueueSpan) int { return int(s.QueueID - o.QueueID) })
	return spans, nil
}

// oldest returns when the first message of a queue was stored.
func (a *Admin) oldest(ctx context.Context, s *QueueSpan) (time.Time, error) {
	resp, err := a.ask(ctx, s.Broker.Addr, &remoting.Command{
		Code: protocol.GetEarliestMsgStoreTime, Header: header.Of(&protocol.QueueHeader{Topic: s.Topic, QueueID: s.QueueID}),
	})
	if err != nil {
		return time.Time{}, err
	}
	var answer protocol.TimestampResponse
	if err := header.Decode(resp.Fields, &answer); err != nil {
		return time.Time{}, fmt.Errorf("read the oldest time of queue %s: %w", s.At(s.First), err)
	}
	if answer.Timestamp <= 0 {
		return time.Time{}, nil
	}
	return time.UnixMilli(answer.Timestamp), nil
}

// offsetAt returns the offset of the first message that was stored at a time or later.
func (a *Admin) offsetAt(ctx context.Context, s *QueueSpan, at time.Time) (int64, error) {
	resp, err := a.ask(ctx, s.Broker.Addr, &remoting.Command{
		Code:   protocol.SearchOffsetByTimestamp,
		Header: header.Of(&protocol.SearchOffsetHeader{Topic: s.Topic, QueueID: s.QueueID, Timestamp: at.UnixMilli()}),
	})
	if err != nil {
		return 0, fmt.Errorf("ask for the offset at %s in queue %s:%d: %w", at, s.Broker.Name, s.QueueID, err)
	}
	var answer struct {
		Offset int64 `header:"offset,required"`
	}
	if err := header.Decode(resp.Fields, &answer); err != nil {
		return 0, fmt.Errorf("read the offset at %s: %w", at, err)
	}
	return answer.Offset, nil
}

// Messages iterates over the messages of a span in order. It belongs to no group and changes nothing. After an error
// the iteration ends.
//
// It also reads topics without read permission, such as the dead-letter topics of brokers before RocketMQ 4.9.2: it
// reads their queue entries and then the records at the physical offsets.
func (a *Admin) Messages(ctx context.Context, s QueueSpan) iter.Seq2[*Stored, error] {
	return func(yield func(*Stored, error) bool) {
		read := a.pull
		for at := s.First; at < s.End; {
			msgs, next, err := read(ctx, &s, at)
			if refused := err; isCode(err, protocol.NoPermission) {
				read = a.readByEntries
				if msgs, next, err = read(ctx, &s, at); isCode(err, protocol.NoPermission) {
					err = refused // it names the right that is usually meant
				}
			}
			if err != nil {
				yield(nil, fmt.Errorf("read %s of topic %s: %w", s.At(at), s.Topic, err))
				return
			}
			for _, m := range msgs {
				if m.QueueOffset >= s.End || !yield(m, nil) {
					return
				}
			}
			if next <= at {
				return // the queue ends earlier than it was
			}
			at = next
		}
	}
}

// readAtATime is the number of messages of one pull.
const readAtATime = 32

func (a *Admin) pull(ctx context.Context, s *QueueSpan, at int64) (msgs []*Stored, next int64, err error) {
	resp, err := a.callWithinQuota(ctx, s.Broker.Addr, &remoting.Command{Code: protocol.PullMessage, Header: &protocol.PullRequest{
		Group: []byte(protocol.GroupTools), Topic: []byte(s.Topic), QueueID: s.QueueID, QueueOffset: at,
		MaxMessages: readAtATime, SysFlag: protocol.PullSubscription, Subscription: []byte("*"), RequestSource: -1,
		BrokerName: []byte(s.Broker.Name),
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
		return nil, 0, &protocol.Error{Code: resp.Code, Remark: resp.Remark}
	}
	if resp.Code == protocol.Success {
		msgs, err = readStored(resp.Body, s.Broker.Name)
	}
	return msgs, h.NextBeginOffset, err
}

// flowControlDelay is the pause after the response FLOW_CONTROL.
const flowControlDelay = 100 * time.Millisecond

// callWithinQuota is call, but repeats a request for as long as the broker answers FLOW_CONTROL. If ctx ends first, that is the response.
func (a *Admin) callWithinQuota(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	for began, told := time.Now(), false; ; {
		resp, err := a.call(ctx, addr, req)
		if err != nil || resp.Code != protocol.FlowControl {
			return resp, err
		}
		if !told && time.Since(began) > a.timeout && a.notice != nil {
			told = true
			a.notice("waiting: " + resp.Remark)
		}
		select {
		case <-ctx.Done():
			return resp, nil
		case <-time.After(flowControlDelay):
		}
	}
}

// readByEntries reads a queue that cannot be pulled.
func (a *Admin) readByEntries(ctx context.Context, s *QueueSpan, at int64) (msgs []*Stored, next int64, err error) {
	resp, err := a.ask(ctx, s.Broker.Addr, &remoting.Command{
		Code:   protocol.QueryConsumeQueue,
		Header: header.Of(&protocol.QueryConsumeQueueHeader{Topic: s.Topic, QueueID: s.QueueID, Index: at, Count: readAtATime}),
	})
	if err != nil {
		return nil, 0, err
	}
	entries, err := read[protocol.ConsumeQueueData](resp, "the entries of the queue")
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
		m, err := a.view(ctx, s.Broker, s.Topic, e.PhysicOffset)
		if isCode(err, protocol.SystemError) && !strings.Contains(err.Error(), "view message at") { // which begins a failure to read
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
func (a *Admin) view(ctx context.Context, b Broker, topic string, physicalOffset int64) (*Stored, error) {
	resp, err := a.ask(ctx, b.Addr, &remoting.Command{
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
