// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/kafka/records"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multiread"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// searchTime limits the searches of one request. Java's client waits for 30 s.
	searchTime = 20 * time.Second
	// lookBackBytes is how much a search reads before its best result, in case earlier records have later timestamps.
	lookBackBytes = 1 << 20
	// maxLookBackStep limits the number of offsets that one step goes back.
	maxLookBackStep = 1024
	// resumeTime is how long a connection remembers a search that is not complete.
	resumeTime = time.Minute
)

var errSearching = backend.Refuse(kerr.LeaderNotAvailable, "the search by time is not complete yet: ask again")

// question is what a search by time looks for.
type question struct {
	group, topic string
	queue        int32
	timestamp    int64
}

// timeSearch finds the first record of a queue that has a timestamp, or a later one.
//
// Brokers can search only by the time at which they have stored a message. A record's own timestamp is usually no later
// than that, so the search begins there and reads on. It also reads back, for producers whose clocks are ahead.
type timeSearch struct {
	question
	first, end int64 // are the bounds of the queue
	// The offsets from behind up to ahead have no record that is better than the result.
	behind, ahead int64
	fruitless     int // is the number of bytes that were read back since the last better result

	offset, found int64 // are the result and its timestamp, or -1
	paused        time.Time
}

// findByTime answers a question about a queue with some bounds. The offset is -1 if no record is that new. After an
// error, such as the end of ctx, the search continues when the client asks again.
func (c *conn) findByTime(ctx context.Context, call *backend.Call, q question, bounds *multiread.Result) (offset, timestamp int64, err error) {
	if err := c.reserve(ctx, maxReadBytes); err != nil {
		return -1, -1, err
	}
	defer c.memory.Shrink(maxReadBytes)
	s := c.searches[q]
	delete(c.searches, q)
	if s == nil || time.Since(s.paused) > resumeTime {
		stored, err := q.firstStored(ctx, call.Cluster)
		if err != nil {
			return -1, -1, err
		}
		start := min(max(stored, bounds.Min), bounds.Max)
		s = &timeSearch{question: q, behind: start, ahead: start, offset: -1, found: -1}
	}
	s.first, s.end = bounds.Min, bounds.Max
	err = s.run(ctx, call)
	if err == nil {
		return s.offset, s.found, nil
	}
	if ctx.Err() != nil {
		err = errSearching
	}
	if c.searches == nil || len(c.searches) >= maxPartitions {
		c.searches = map[question]*timeSearch{}
	}
	s.paused = time.Now()
	c.searches[q] = s
	return -1, -1, err
}

// firstStored returns the offset of the first message that the broker has stored at the time of q, or later.
func (q question) firstStored(ctx context.Context, c *backend.Cluster) (int64, error) {
	search := protocol.SearchOffsetHeader{Topic: q.topic, QueueID: q.queue, Timestamp: q.timestamp, BoundaryType: "lower"}
	resp, err := c.Ask(ctx, q.group, &remoting.Command{Code: protocol.SearchOffsetByTimestamp, Header: header.Of(search)})
	if err != nil {
		return 0, err
	}
	var found struct {
		Offset int64 `header:"offset,required"`
	}
	err = header.Decode(resp.Fields, &found)
	return found.Offset, err
}

// run continues the search until it has its result.
func (s *timeSearch) run(ctx context.Context, call *backend.Call) error {
	for step := int64(1); s.behind > s.first && s.fruitless < lookBackBytes; step = min(4*step, maxLookBackStep) {
		from, best, size := max(s.behind-step, s.first), s.offset, 0
		for at := from; at < s.behind && s.offset == best; {
			next, n, err := s.read(ctx, call, at, s.behind, int(min(s.behind-at, maxLookBackStep))<<9)
			if err != nil {
				return err
			}
			at, size = next, size+n
		}
		s.behind, s.fruitless = from, s.fruitless+size
		if s.offset != best {
			s.fruitless = 0
		}
	}
	for limit := 16 << 10; s.offset < 0 && s.ahead < s.end; limit = min(4*limit, maxReadBytes) {
		next, _, err := s.read(ctx, call, max(s.ahead, s.first), s.end, limit)
		if err != nil {
			return err
		}
		s.ahead = next
	}
	return nil
}

// read looks at up to limit bytes of the records from an offset on, and takes the first match below end as the result.
// It returns the offset for the next read, and the size of the records that it has passed.
func (s *timeSearch) read(ctx context.Context, call *backend.Call, offset, end int64, limit int) (next int64, size int, err error) {
	from := source[struct{}]{group: s.group, search: true}
	from.queues = []multiread.Queue{{Topic: s.topic, ID: s.queue, Offset: offset, MaxBytes: int32(limit)}}
	from.read(ctx, call, limit)
	defer from.drop()
	if from.err == nil && from.results[0].Status == multiread.OutOfRange && from.results[0].Min > offset {
		return from.results[0].Min, 0, nil // The first messages have just expired.
	}
	if err := from.errorAt(call.Cluster, 0); err != nil {
		return 0, 0, err
	}
	result := &from.results[0]
	if result.Next <= offset { // The broker is short of memory.
		return 0, 0, errSearching
	}
	var m message.Record
	for size < len(result.Records) {
		n, err := message.DecodeRecord(result.Records[size:], &m, false)
		if err != nil || m.QueueOffset >= end {
			return end, size, err
		}
		if timestamp := records.TimestampOf(&m); timestamp >= s.timestamp {
			s.offset, s.found = m.QueueOffset, timestamp
			break
		}
		size += n
	}
	return result.Next, size, nil
}
