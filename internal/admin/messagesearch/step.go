// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/match"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// stepResult is the result of one step.
type stepResult struct {
	protocol.SearchResponse
	matches []*messageadmin.Stored
	ahead   []aheadResult
	seen    match.Seen // is what the comparisons in this process have seen
}

// step searches the beginning of the first remaining span.
func (c *scan) step(ctx context.Context) (*stepResult, error) {
	span := c.spans[0]
	span.Broker = c.broker
	if !c.downloads {
		result, err := c.stepAtBroker(ctx, span)
		if !admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return result, err
		}
		c.downloads = true
		c.search.note(Note{Broker: c.broker.Name})
	}
	return c.stepByDownload(ctx, span)
}

func (c *scan) stepAtBroker(ctx context.Context, span topicadmin.QueueSpan) (*stepResult, error) {
	ahead, indexes := c.askAhead()
	resp, err := c.conn.Ask(ctx, span.Broker.Addr, &remoting.Command{
		Code: protocol.SearchMessages,
		Header: header.Of(&protocol.SearchRequest{
			Topic:      span.Topic,
			QueueID:    span.QueueID,
			Offset:     span.First,
			End:        span.End,
			MaxMatches: c.search.query.Max,
			Ahead:      ahead,
		}),
		Body: c.search.query.Conditions.Encode(),
	})
	if err != nil {
		return nil, err
	}
	result := new(stepResult)
	if err := header.Decode(resp.Fields, &result.SearchResponse); err != nil {
		return nil, fmt.Errorf("read the result of a search: %w", err)
	}
	if result.ahead, err = parseAhead(result.Ahead, indexes); err != nil {
		return nil, err
	}
	messages, err := messageadmin.ReadRecord(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("read the messages found: %w", err)
	}
	// The broker returns a batch whole, and may not have compared the bodies, so all messages are compared again.
	for _, m := range messages {
		m.Broker = span.Broker.Name
		if m.QueueOffset < span.First || m.QueueOffset >= result.Next {
			continue
		}
		matches, err := c.search.matches(m, &result.seen)
		if err != nil {
			result.Next = m.QueueOffset
			result.Searched = min(result.Searched, result.Next-span.First)
			result.SetGap(protocol.GapUndecodable, m.QueueOffset+1, err)
			break
		}
		if matches {
			result.matches = append(result.matches, m)
		}
	}
	return result, nil
}

// downloadBytes ends a step that downloads messages.
const downloadBytes = 1 << 20

// stepByDownload pulls messages and compares them in this process. It is for brokers of RocketMQ.
func (c *scan) stepByDownload(ctx context.Context, span topicadmin.QueueSpan) (*stepResult, error) {
	result := new(stepResult)
	size := 0
	for m, err := range messageadmin.Messages(ctx, c.conn, span) {
		if err != nil {
			return nil, err
		}
		if m.QueueOffset < span.First { // the span begins inside a batch
			continue
		}
		result.Next = m.QueueOffset
		matches, err := c.search.matches(m, &result.seen)
		if err != nil {
			result.SetGap(protocol.GapUndecodable, m.QueueOffset+1, err)
			return result, nil
		}
		if matches {
			result.matches = append(result.matches, m)
		}
		result.Count(1, m.StoreTimestamp)
		result.Next++
		size += message.RecordSize(&m.Record)
		if size >= downloadBytes {
			return result, nil
		}
	}
	result.Next = span.End
	return result, nil
}

// matches reports whether a message meets the conditions. It fails if the body cannot be decompressed.
func (s *Search) matches(m *messageadmin.Stored, seen *match.Seen) (bool, error) {
	matches := s.matcher.Properties(m.Properties)
	if !matches || !s.matcher.NeedsBody() {
		return matches, nil
	}
	body, err := m.Content()
	return err == nil && s.matcher.Body(body, seen), err
}
