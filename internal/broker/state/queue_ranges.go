// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// A copy asks its master for the ranges of many queues at once, with GET_STATE for the table RangesTable. The body of
// the request is a JSON array of RangeQuery. That of the response has a topicRanges for each of the first
// queries. Masters without that table get a request for each topic: see rangesOfTopic.

import (
	"context"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RangesTable is the protocol.GetStateHeader.Table of a request for queue ranges.
const RangesTable = "ranges"

const (
	// queryPageBytes is the size at which the queries for one request are complete, about.
	queryPageBytes = 128 << 10
	// maxQueryBytes limits the body of a request. A page that ends with a topic of protocol.MaxQueues queues fits.
	maxQueryBytes = 2 << 20
	// rangePageTime is the time after which a master responds with the topics that it has done. Searches read from disk.
	rangePageTime = time.Second
	// parallelPages is the number of requests that a copy has in flight.
	parallelPages = 4
)

// RangeQuery asks for the queues of a topic.
type RangeQuery struct {
	Topic string `json:"topic"`
	// Begins holds the first offset of each queue at the copy, by queue id, unless that is 0.
	Begins map[int32]int64 `json:"begins,omitempty"`
	// Expired is the store time, in Unix milliseconds, up to which messages have expired. Only Begins needs it.
	Expired int64 `json:"expired,omitempty"`
}

// QueueRange describes a queue that has had a message at the master.
type QueueRange struct {
	ID  int32 `json:"id"`
	Min int64 `json:"min"`
	Max int64 `json:"max"`
	// Unexpired is the offset of the first message that has not expired, if the copy begins after Min. Otherwise it is Min.
	Unexpired int64 `json:"unexpired"`
}

// topicRanges is the result of a RangeQuery.
type topicRanges struct {
	Topic  string       `json:"topic"`
	Queues []QueueRange `json:"queues"`
}

// setUnexpired completes r. lastTime returns the store time of the queue's last message, or at most 0 if that is unknown.
// search returns the first offset from the time q.Expired on. Both are called only if needed.
func (q RangeQuery) setUnexpired(r *QueueRange, lastTime func() int64, search func() (int64, error)) error {
	r.Unexpired = r.Min
	if r.Min >= r.Max || q.Begins[r.ID] <= r.Min {
		return nil
	}
	if last := lastTime(); last > 0 && last <= q.Expired {
		r.Unexpired = r.Max
		return nil
	}
	first, err := search()
	r.Unexpired = max(first, r.Min)
	return err
}

// RangesAt asks a master for the queues of topics, and calls found concurrently with the result of each query. A topic
// that the master lacks has no ranges. The error that found gets concerns only its topic. RangesAt stops at the first
// error that found returns.
func RangesAt(ctx context.Context, m Master, queries []RangeQuery, found func(RangeQuery, []QueueRange, error) error) error {
	if len(queries) == 0 {
		return nil
	}
	_, paged, err := askRanges(ctx, m, nil)
	if err != nil && !isRefusal(err) {
		return err
	}
	if !paged {
		return askEach(ctx, parallelQuestions, queries, func(ctx context.Context, q RangeQuery) error {
			ranges, err := rangesOfTopic(ctx, m, q)
			return found(q, ranges, err)
		})
	}
	return askEach(ctx, parallelPages, queryPages(queries), func(ctx context.Context, page []RangeQuery) error {
		for len(page) > 0 {
			results, _, err := askRanges(ctx, m, page)
			if err != nil {
				return err
			}
			if len(results) == 0 || len(results) > len(page) {
				return fmt.Errorf("the master has answered %d of %d queries for queue ranges", len(results), len(page))
			}
			for i, result := range results {
				if err := found(page[i], result.Queues, nil); err != nil {
					return err
				}
			}
			page = page[len(results):]
		}
		return nil
	})
}

// queryPages divides queries among requests.
func queryPages(queries []RangeQuery) (pages [][]RangeQuery) {
	const fixedBytes, offsetBytes = 50, 28
	start, size := 0, 0
	for i, q := range queries {
		size += fixedBytes + len(q.Topic) + offsetBytes*len(q.Begins)
		if size >= queryPageBytes || i == len(queries)-1 {
			pages = append(pages, queries[start:i+1])
			start, size = i+1, 0
		}
	}
	return pages
}

// askRanges sends one request. served is false if the master does not have RangesTable.
func askRanges(ctx context.Context, m Master, queries []RangeQuery) (results []topicRanges, served bool, err error) {
	body := javajson.Marshal(queries, javajson.Standard)
	req := &remoting.Command{Code: protocol.GetState, Header: header.Of(&protocol.GetStateHeader{Table: RangesTable}), Body: body}
	resp, err := m.Call(ctx, tableTimeout, req)
	if err != nil || resp.Fields.Text("table") != RangesTable {
		return nil, false, err
	}
	if err := javajson.Unmarshal(resp.Body, &results); err != nil {
		return nil, false, fmt.Errorf("decode the queue ranges of the master: %w", err)
	}
	return results, true, nil
}

// TimeSearch finds messages by their store time, also in tiered storage.
type TimeSearch interface {
	OffsetByTime(ctx context.Context, topic string, queueID int32, ms int64, upper bool) (int64, error)
}

// RangesPage returns the body of the response to a request for RangesTable. It answers at least one query, and blocks.
func (s *State) RangesPage(ctx context.Context, request []byte, times TimeSearch) ([]byte, error) {
	if len(request) > maxQueryBytes {
		return nil, protocol.Errorf(protocol.InvalidParameter, "the queries have %d bytes, at most %d are allowed", len(request), maxQueryBytes)
	}
	var queries []RangeQuery
	if err := javajson.Unmarshal(request, &queries); err != nil {
		return nil, protocol.Errorf(protocol.InvalidParameter, "the body is not a list of queries for queue ranges: %v", err)
	}
	var results []topicRanges
	queues, began := 0, time.Now()
	for _, q := range queries {
		ranges, err := s.rangesOf(ctx, q, times)
		if err != nil {
			return nil, err
		}
		results = append(results, topicRanges{q.Topic, ranges})
		queues += len(ranges)
		if queues >= pageQueues || time.Since(began) > rangePageTime {
			break
		}
	}
	return javajson.Marshal(results, javajson.Standard), nil
}

// rangesOf answers a query with the queues of this broker.
func (s *State) rangesOf(ctx context.Context, q RangeQuery, times TimeSearch) (ranges []QueueRange, err error) {
	t := s.d.Topics.Get(q.Topic)
	if t == nil {
		return nil, nil
	}
	for id := range min(t.Queues(), protocol.MaxQueues) {
		first, end := s.store.QueueRange(q.Topic, id)
		if end <= 0 {
			continue
		}
		r := QueueRange{ID: id, Min: max(first, 0), Max: end}
		lastTime := func() int64 { return s.store.TimeOf(q.Topic, id, end-1) }
		search := func() (int64, error) { return times.OffsetByTime(ctx, q.Topic, id, q.Expired, false) }
		if err := q.setUnexpired(&r, lastTime, search); err != nil {
			return nil, fmt.Errorf("search queue %d of topic %s: %w", id, q.Topic, err)
		}
		ranges = append(ranges, r)
	}
	return ranges, nil
}
