// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// seriesBytes limits a series. It leaves room for the namespace that a broker adds to names in the properties.
	seriesBytes = multisend.MaxBytes * 3 / 4
	// aloneAfterDecline is the number of single sends after which a broker that has declined a series gets another one.
	aloneAfterDecline = 1000
)

// bulkSender sends lists of messages so that the stored ones are always a beginning of the list. It has one request in
// flight: a series (see package multisend), or a single message if the broker knows no series. It is not safe for
// concurrent use.
type bulkSender struct {
	a       *admin.Conn
	masters map[string]admin.Broker // holds the master of each broker group to which messages go
	alone   map[string]int          // holds the number of messages that a broker group still gets one by one
	streak  int                     // counts the messages that were stored since the last refusal
}

func newBulkSender(a *admin.Conn) *bulkSender {
	return &bulkSender{a: a, masters: map[string]admin.Broker{}, alone: map[string]int{}}
}

// learn stores the addresses of the masters in a route.
func (s *bulkSender) learn(rt *route.Route) {
	for _, b := range rt.Brokers {
		s.masters[b.Name] = admin.Broker{Cluster: b.Cluster, Name: b.Name, Addr: b.Master()}
	}
}

// window returns the most messages that the next request to a broker group may have. It grows with each success, so that
// a broker that accepts only a few messages, as under a quota, is not sent the others again and again.
func (s *bulkSender) window(broker string) int {
	if s.alone[broker] > 0 {
		return 1
	}
	return min(max(s.streak, 1), multisend.MaxMessages)
}

// send stores a beginning of msgs, and sets the results of those n messages. An error concerns msgs[n], which is not
// stored, unless the error has the type unanswered. The end of ctx does not interrupt a request.
func (s *bulkSender) send(ctx context.Context, msgs []*outgoing) (n int, err error) {
	ctx = context.WithoutCancel(ctx)
	if series := s.firstSeries(msgs); len(series) > 1 {
		n, err = s.sendSeries(ctx, series)
		if n < len(series) {
			s.streak = 0
		}
		s.streak += n
		if n > 0 || errors.As(err, new(unanswered)) {
			return n, err
		}
		// Nothing is stored. A single send either succeeds, or finds the cause.
	}
	if err := s.sendAlone(ctx, msgs[0]); err != nil {
		s.streak = 0
		return 0, err
	}
	s.streak++
	return 1, nil
}

// firstSeries returns the beginning of msgs that can share a request.
func (s *bulkSender) firstSeries(msgs []*outgoing) []*outgoing {
	first := msgs[0]
	msgs = msgs[:min(len(msgs), s.window(first.queues[0].BrokerName))]
	bytes := 0
	for i, m := range msgs {
		part := m.part()
		bytes += part.Size()
		if bytes > seriesBytes || !part.Mergeable() || !m.goesWith(first) {
			return msgs[:i]
		}
	}
	return msgs
}

// goesWith reports whether a message has one queue, and needs the same request header as first.
func (m *outgoing) goesWith(first *outgoing) bool {
	q, other := m.queues[0], first.queues[0]
	return len(m.queues) == 1 && q.Topic == other.Topic && q.BrokerName == other.BrokerName && m.source == first.source
}

func (m *outgoing) part() multisend.Message {
	return multisend.Message{
		QueueID:       m.queues[0].QueueID,
		SysFlag:       m.sysFlag,
		Flag:          m.flag,
		BornTimestamp: m.born,
		Properties:    m.properties,
		Body:          m.body,
	}
}

func (s *bulkSender) master(q protocol.MessageQueue) (admin.Broker, error) {
	b := s.masters[q.BrokerName]
	if b.Addr == "" {
		return b, fmt.Errorf("%s: %w", q.BrokerName, admin.ErrNoMaster)
	}
	return b, nil
}

// sendSeries returns the number of stored messages. If the broker refuses a message in the series, that is no error.
func (s *bulkSender) sendSeries(ctx context.Context, series []*outgoing) (n int, err error) {
	q := series[0].queues[0]
	b, err := s.master(q)
	if err != nil {
		return 0, err
	}
	req := &remoting.Command{Code: protocol.SendMessages, Body: multisend.NewSeries(), Header: &multisend.Header{
		ProducerGroup: []byte(protocol.GroupInnerProducer), Topic: []byte(q.Topic), BrokerName: []byte(b.Name),
	}}
	for _, m := range series {
		part := m.part()
		req.Body = multisend.AppendMessage(req.Body, &part)
	}
	resp, err := callSend(ctx, s.a, b, series[0].source, req)
	if open, ok := errors.AsType[unanswered](err); ok {
		return 0, unanswered{open.error, len(series) - 1}
	}
	if admin.IsCode(err, multisend.Declined) || admin.IsCode(err, protocol.InvalidParameter) {
		s.alone[b.Name] = aloneAfterDecline
	}
	if err != nil {
		return 0, err
	}
	results := make([]multisend.Result, len(series))
	if err := multisend.DecodeResults(results, resp.Fields, resp.Body); err != nil {
		return 0, unanswered{fmt.Errorf("read the answer of %s: %w", b, err), len(series) - 1}
	}
	for ; n < len(results) && meansStored(results[n].Code); n++ {
		series[n].stored(b, results[n].Code, &results[n].Header)
	}
	for last := len(results) - 1; last >= n; last-- {
		if r := &results[last]; r.Header.MaybeStored || meansStored(r.Code) {
			return n, unanswered{&protocol.Error{Code: results[n].Code, Remark: results[n].Remark}, last - n}
		}
	}
	return n, nil
}

// sendAlone sends a message to each of its queues. After an error, the message lists those that still need it.
func (s *bulkSender) sendAlone(ctx context.Context, m *outgoing) error {
	for ; len(m.queues) > 0; m.queues = m.queues[1:] {
		q := m.queues[0]
		b, err := s.master(q)
		if err != nil {
			return err
		}
		s.alone[b.Name] = max(s.alone[b.Name]-1, 0)
		physicalOffset, err := store(ctx, s.a, b, q, m)
		if err != nil {
			return err
		}
		if !protocol.IsRetryTopic(q.Topic) {
			continue
		}
		// A Java broker may have turned the message into a dead letter, which its response does not show.
		copied, err := view(ctx, s.a, b, q.Topic, physicalOffset)
		switch {
		case err != nil:
			return unanswered{error: fmt.Errorf("check the copy: %w", err)}
		case string(copied.Topic) != q.Topic:
			return ErrOrdered
		}
		m.at = copied.Place()
	}
	return nil
}
