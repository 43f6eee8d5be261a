// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/kafka/records"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multiread"
)

// fruitlessPause is the time that a fetch rests if it is woken again and again without getting a record. That happens
// while a broker is short of memory, holds too many requests, or holds back a read.
const fruitlessPause = 50 * time.Millisecond

// growthChecks is how often a fetch with too few records reads them again during its wait.
const growthChecks = 8

type (
	fetched     = *kmsg.FetchResponseTopicPartition
	fetchSource = source[fetched]
)

// fetching is one Fetch request.
type fetching struct {
	conn     *conn
	call     *backend.Call
	sources  sources[fetched]
	until    time.Time // is when the request is answered without records
	limit    int       // is the number of bytes that the client accepts
	failed   bool      // is true if a partition has an error
	unpacked int       // is the size of the bodies that were decompressed so far
	passes   map[string]*quota.Pass
	// throttled is the shortest wait that a quota imposes on a topic of the request, or 0.
	throttled time.Duration
	output    []byte // is the free memory for the converted records
}

// fetch answers when the partitions have fetch.min.bytes of records, as they are stored. It creates no fetch session, so
// clients name all their partitions in each request.
func (c *conn) fetch(ctx context.Context, call *backend.Call, req *kmsg.FetchRequest, resp *kmsg.FetchResponse) {
	if req.SessionID != 0 && req.SessionEpoch > 0 { // Other epochs begin or end a session.
		resp.ErrorCode = kerr.FetchSessionIDNotFound.Code
		return
	}
	f := fetching{conn: c, call: call, limit: max(int(req.MaxBytes), 1)}
	f.until = time.Now().Add(min(time.Duration(req.MaxWaitMillis)*time.Millisecond, multiread.MaxWait))
	resp.Topics = make([]kmsg.FetchResponseTopic, len(req.Topics))
	for i := range req.Topics {
		resp.Topics[i] = f.addTopic(ctx, &req.Topics[i])
	}
	growthPause := max(time.Until(f.until)/growthChecks, time.Millisecond)
	if f.throttled > 0 {
		f.until = time.Now().Add(min(time.Until(f.until), f.throttled))
	}
	memory := c.metered.Fetch()
	defer memory.Release()
	defer f.drop()
	for round := 0; ; round++ {
		limit := 0 // Without memory, the response has only the bounds of the partitions.
		if memory.Reserve(ctx, 0, f.until) == nil {
			limit = min(memory.Limit(), f.limit, maxReadBytes)
		}
		size, hasNews := f.read(limit)
		isOver := f.failed || !time.Now().Before(f.until) || ctx.Err() != nil
		if hasNews && (isOver || !f.mayGrowTo(int(req.MinBytes))) {
			memory.Received(size)
			f.borrowOutput(size)
			break
		}
		f.drop()
		memory.Release()
		if hasNews {
			sleep.For(ctx, min(time.Until(f.until), growthPause))
			continue
		}
		if isOver || round > 1 && !sleep.For(ctx, fruitlessPause) || !f.await(ctx) {
			break
		}
	}
	for _, s := range f.sources {
		f.answer(ctx, s)
	}
}

// addTopic adds the partitions of a topic to the sources, and returns their answers, which are completed later.
func (f *fetching) addTopic(ctx context.Context, asked *kmsg.FetchRequestTopic) kmsg.FetchResponseTopic {
	t, err := numbered(ctx, f.call, asked.Topic, auth.Sub, asked.Partitions, func(p *kmsg.FetchRequestTopicPartition) int32 { return p.Partition })
	throttled := err == nil && f.isThrottled(t.Name)
	answers := make([]kmsg.FetchResponseTopicPartition, len(asked.Partitions))
	for i := range asked.Partitions {
		p, answer := &asked.Partitions[i], &answers[i]
		answer.Default()
		answer.Partition, answer.HighWatermark, answer.RecordBatches = p.Partition, -1, []byte{}
		at := multiread.Queue{Offset: p.FetchOffset, MaxBytes: max(p.PartitionMaxBytes, 1)}
		if throttled {
			at.MaxBytes = 0
		}
		failure := err
		if err == nil {
			failure = f.sources.add(t, p.Partition, at, answer)
		}
		answer.ErrorCode = f.call.Code(failure, kerr.NotLeaderForPartition)
		f.failed = f.failed || failure != nil
	}
	return kmsg.FetchResponseTopic{Topic: asked.Topic, Partitions: answers}
}

// isThrottled reports whether a quota forbids the client to read a topic now.
func (f *fetching) isThrottled(topic string) bool {
	if !f.call.Quotas.Active() {
		return false
	}
	pass := f.call.Quota(topic)
	if f.passes == nil {
		f.passes = map[string]*quota.Pass{}
	}
	f.passes[topic] = &pass
	exceeded, ok := errors.AsType[*quota.Exceeded](pass.Read(time.Now()))
	if ok && (f.throttled == 0 || exceeded.Wait < f.throttled) {
		f.throttled = max(exceeded.Wait, time.Millisecond)
	}
	return ok
}

// read reads all sources without a wait. hasNews is true if a partition has an error or has moved on.
func (f *fetching) read(limit int) (size int, hasNews bool) {
	share := 0
	if limit > 0 {
		share = max(limit/max(len(f.sources), 1), 1)
	}
	// The read also runs for a server that stops, because its response must have the bounds of the partitions.
	parallel.Each(backend.Parallel, f.sources, func(_ int, s *fetchSource) { s.read(f.conn.server.stopped, f.call, share) })
	for _, s := range f.sources {
		size += s.bytes
		hasNews = hasNews || s.err != nil
		for i, r := range s.results {
			hasNews = hasNews || r.Status != multiread.OK || r.Next != s.queues[i].Offset
		}
	}
	return size, hasNews
}

// mayGrowTo reports whether the records that were read have less than minBytes, and only new messages can add to them.
func (f *fetching) mayGrowTo(minBytes int) bool {
	size := 0
	for _, s := range f.sources {
		if s.err != nil {
			return false
		}
		for _, r := range s.results {
			if r.Status != multiread.OK || r.Next < r.Max {
				return false
			}
			size += len(r.Records)
		}
	}
	return size > 0 && size < minBytes
}

// borrowOutput gets the memory for converting some bytes of messages. They are smaller as records, unless they are compressed.
func (f *fetching) borrowOutput(size int) {
	c := f.conn
	f.output, c.release = remoting.Borrow(size)
	used := c.memory.Used() + cap(f.output)
	for _, s := range f.sources {
		used += max(s.buffer-s.bytes, 0) // The messages themselves are counted already.
	}
	c.memory.Set(used)
}

// drop returns the memory of the messages that were read.
func (f *fetching) drop() {
	for _, s := range f.sources {
		s.drop()
	}
}

// wait is a request that a master answers when one of some queues has a message. It cannot be canceled. So the next fetch
// of the connection takes it over, if that fetch has the same offsets at this master.
type wait struct {
	body  []byte
	ended chan struct{}
}

func (w *wait) isUnderWay() bool {
	select {
	case <-w.ended:
		return false
	default:
		return true
	}
}

// await blocks until a partition may have a record, and then returns true. It returns false at the end of the wait.
func (f *fetching) await(request context.Context) bool {
	ctx, cancel := context.WithDeadline(request, f.until)
	defer cancel()
	for _, s := range f.sources {
		w := f.waitAt(s)
		if w == nil {
			continue
		}
		go func() {
			select {
			case <-w.ended:
				cancel()
			case <-ctx.Done():
			}
		}()
	}
	<-ctx.Done()
	return time.Now().Before(f.until) && request.Err() == nil
}

// waitAt returns the wait for the queues of a source, and starts it if necessary. It returns nil if no queue may be read.
func (f *fetching) waitAt(s *fetchSource) *wait {
	queues := s.queues
	if f.throttled > 0 {
		queues = slices.DeleteFunc(slices.Clone(queues), func(q multiread.Queue) bool { return q.MaxBytes == 0 })
	}
	if len(queues) == 0 {
		return nil
	}
	c, body := f.conn, multiread.AppendQueues(nil, queues)
	if w := c.waits[s.group]; w != nil && w.isUnderWay() && bytes.Equal(w.body, body) {
		return w
	}
	w := &wait{body: body, ended: make(chan struct{})}
	if c.waits == nil {
		c.waits = map[string]*wait{}
	}
	c.waits[s.group] = w
	// The wait outlasts this fetch, so that the next fetches of an idle consumer can use it.
	req, cluster, group := readQueues(multiread.Header{WaitMillis: int32(multiread.MaxWait.Milliseconds())}, body), f.call.Cluster, s.group
	c.server.start(func(ctx context.Context) {
		defer close(w.ended)
		ctx, cancel := context.WithTimeout(ctx, multiread.MaxWait+backend.Timeout)
		defer cancel()
		_, _ = cluster.Ask(ctx, group, req) // The read after the wait finds the same fault.
	})
	return w
}

// answer completes the answers for the partitions of a source.
func (f *fetching) answer(ctx context.Context, s *fetchSource) {
	for i, answer := range s.answers {
		err := s.errorAt(f.call.Cluster, i)
		if s.err == nil {
			r := &s.results[i]
			answer.HighWatermark, answer.LastStableOffset, answer.LogStartOffset = r.Max, r.Max, r.Min
			if err == nil && r.Next > s.queues[i].Offset {
				answer.RecordBatches, err = f.convert(ctx, &s.queues[i], r)
			}
		}
		answer.ErrorCode = f.call.Code(err, kerr.NotLeaderForPartition)
	}
}

// convert turns the stored messages of a queue into record batches. It may leave out the last messages, if they are too
// large after decompression. The consumer asks for them again.
func (f *fetching) convert(ctx context.Context, q *multiread.Queue, r *multiread.Result) ([]byte, error) {
	var (
		m      message.Record
		record records.Record
	)
	w := records.NewWriter(f.output)
	next, count := r.Next, 0
	for rest := r.Records; len(rest) > 0; count++ {
		size, err := message.DecodeRecord(rest, &m, false)
		if err != nil {
			return []byte{}, err
		}
		rest = rest[size:]
		body, err := f.unpack(ctx, &m)
		if errors.Is(err, errFull) || errors.Is(err, budget.ErrNoMemory) {
			next = max(m.QueueOffset, q.Offset)
			break
		}
		record.FromMessage(&m, body)
		if err != nil { // The consumer could never get past a message that is refused.
			record.Headers = append(record.Headers, kmsg.Header{Key: "__DECOMPRESSION_FAILED", Value: []byte(err.Error())})
		}
		w.Add(m.QueueOffset, &record)
	}
	if next == q.Offset {
		return []byte{}, nil
	}
	f.conn.server.metrics.fetched.Add(float64(count))
	f.call.Actor.Add(activity.Read, []byte(q.Topic), count)
	if pass := f.passes[q.Topic]; pass != nil && pass.LimitsReads() {
		pass.Delivered(w.Len(), time.Now())
	}
	batches := w.Finish(next)
	f.output = batches[len(batches):]
	return batches, nil
}

var errFull = errors.New("the response is full")

// unpack returns the body of a message after decompression. After an error, it returns the stored body.
func (f *fetching) unpack(ctx context.Context, m *message.Record) (body []byte, err error) {
	if m.SysFlag&message.FlagCompressed == 0 {
		return m.Body, nil
	}
	if f.unpacked >= min(f.limit, waveBytes) {
		return nil, errFull
	}
	ctx, cancel := context.WithTimeout(ctx, backend.Timeout)
	defer cancel()
	noMemory := f.conn.memory.Expand(ctx, len(m.Body), message.DefaultMaxDecompressed, func(limit int) (used int, fits bool) {
		body, err = message.Decompress(m.Body, m.SysFlag, limit)
		return len(body), !errors.Is(err, message.ErrTooLarge)
	})
	f.unpacked += len(body)
	switch {
	case noMemory != nil:
		return nil, noMemory
	case err != nil:
		return m.Body, err
	}
	return body, nil
}
