// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

// Lines are sent in batches, one batch after another. Concurrent sends would be faster, but a
// retry could then put a line behind later ones. Lines with keys never change their queue, so the batches of
// different queues are sent at the same time.

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// singlesFirst is the number of sends that must succeed in a row before batches are used. Lines with keys begin
	// after keyedSinglesFirst, because batches do not change their queues.
	singlesFirst      = 100
	keyedSinglesFirst = 8
	batchLines        = 256
	parallelQueues    = 16 // queues to which batches are sent at the same time
	// batchedBytes limits a line in a batch, and also what the flags add to it. Larger bodies are sent compressed.
	batchedBytes = 4 << 10
	// lineOverhead is about what a message in a batch has besides its body and its key.
	lineOverhead = 100
	// quotaPause and quotaPatience control the wait for a quota. At one message a second, a batch uses 256 seconds.
	quotaPause    = 100 * time.Millisecond
	quotaPatience = 5 * time.Minute
)

// lineSender sends lines, and reports their results in the order of the input.
type lineSender struct {
	flags    *produceFlags
	producer *client.Producer
	template client.Message
	queue    *client.Queue
	out      io.Writer
	failures failureReport
	mayBatch func() bool

	pending      []*client.Message // read, but not sent yet
	sent, failed int
	unconfirmed  int       // those of the failed messages that may be stored
	singles      int       // the sends that must still succeed before batches are used
	stopped      bool      // true if further sends would fail
	patientUntil time.Time // the end of the time in which sends wait for a quota
	keyedBytes   int       // the size up to which more than batchLines lines with keys are sent together
}

// mayBatch reports whether brokers treat the messages alike in a batch.
func (f *produceFlags) mayBatch(ctx context.Context, m client.Message) bool {
	if f.delayLevel > 0 || f.delay > 0 || f.deliverAt != "" || strings.HasPrefix(m.Topic, "%") {
		return false
	}
	size := len(m.Tag) + len(m.ShardingKey) + len(strings.Join(m.Keys, " "))
	for name, value := range m.Properties {
		if strings.HasPrefix(name, "_") || message.IsReserved(name) { // such as a priority or a lite topic
			return false
		}
		size += len(name) + len(value)
	}
	return size < batchedBytes/2 && f.isPlainTopic(ctx, m.Topic)
}

// isPlainTopic reports whether a topic is known to have no deduplication, no compaction and no batch queues.
func (f *produceFlags) isPlainTopic(ctx context.Context, topic string) bool {
	quiet := f.Connection
	quiet.ErrOut = nil
	a, err := quiet.Admin(f.timeout)
	if err != nil {
		return false
	}
	defer func() { _ = a.Close() }()
	configs, err := topicadmin.TopicConfigs(ctx, a, admin.Target{}, topic)
	for _, c := range configs {
		set := c.Attributes
		if protocol.DedupOf(set).On() || protocol.IsCompacted(set) || set["queue.type"] == "BatchCQ" {
			return false
		}
	}
	return err == nil
}

// send sends lines that were read together.
func (s *lineSender) send(ctx context.Context, texts []string) {
	for _, text := range texts {
		if !s.stopped {
			s.add(ctx, text)
		}
	}
	s.flush(ctx)
}

// add sends a line, or keeps it for a batch.
func (s *lineSender) add(ctx context.Context, text string) {
	m, err := s.flags.messageOf(s.template, text)
	if err == nil && len(text) < batchedBytes && s.singles <= 0 && s.mayBatch() {
		s.pending = append(s.pending, &m)
		return
	}
	s.flush(ctx)
	if err != nil {
		s.count(ctx, err)
		return
	}
	s.sendAlone(ctx, &m)
}

// flush sends the pending lines. The producer takes the queues in turn, so a round of equal batches fills them evenly.
func (s *lineSender) flush(ctx context.Context) {
	rest := s.pending
	s.pending = nil
	for len(rest) > 0 && !s.stopped {
		batches := s.roundSize(ctx)
		lines := min(len(rest)/batches, batchLines)
		if lines < 2 || s.singles > 0 {
			s.sendAlone(ctx, rest[0])
			rest = rest[1:]
			continue
		}
		if s.flags.shardByKey {
			rest = rest[s.sendKeyed(ctx, rest):]
			continue
		}
		for i := 0; i < batches && s.singles <= 0 && !s.stopped; i++ {
			s.sendBatch(ctx, rest[:lines])
			rest = rest[lines:]
		}
	}
}

// sendKeyed sends the first of some lines with keys, at most batchLines to each queue, and returns their number. All
// share one timeout, so their size grows only while they need a small part of it.
func (s *lineSender) sendKeyed(ctx context.Context, lines []*client.Message) (n int) {
	queues, _ := s.producer.Queues(ctx, s.template.Topic) // The send reports the error.
	counts := make([]int, max(len(queues), 1))
	bytes := 0
	for _, m := range lines {
		q := message.QueueOfKey(m.ShardingKey, len(counts))
		if counts[q] == batchLines || (n >= batchLines && bytes >= s.keyedBytes) {
			break
		}
		counts[q]++
		bytes += len(m.Body) + len(m.ShardingKey) + lineOverhead
		n++
	}
	began := time.Now()
	s.sendBatch(ctx, lines[:n])
	s.keyedBytes = bytes / 2
	if time.Since(began) < s.flags.timeout/8 {
		s.keyedBytes = 2 * bytes
	}
	return n
}

// roundSize returns the number of queues that the producer takes in turn.
func (s *lineSender) roundSize(ctx context.Context) int {
	if s.queue != nil || s.flags.shardByKey || s.template.ShardingKey != "" {
		return 1
	}
	queues, _ := s.producer.Queues(ctx, s.template.Topic) // The next send reports the error.
	return max(len(queues), 1)
}

func (s *lineSender) sendAlone(ctx context.Context, m *client.Message) {
	if s.stopped {
		return
	}
	for {
		err := s.flags.sendOne(ctx, s.out, s.producer, *m, s.queue)
		if !s.awaitQuota(ctx, err) {
			s.count(ctx, err)
			return
		}
	}
}

// sendBatch sends lines together. Those that were refused are sent again alone, so that only the bad ones fail. That
// keeps the order, because a queue stores either all or none of its lines.
func (s *lineSender) sendBatch(ctx context.Context, batch []*client.Message) {
	results, errs := s.sendWithinQuota(ctx, batch)
	for i, m := range batch {
		failure, _ := errors.AsType[*client.Error](errs[i])
		switch {
		case results[i].Stored(), failure != nil && failure.MaybeStored:
			s.count(ctx, s.flags.report(ctx, s.out, results[i], time.Time{}, errs[i]))
		default:
			s.sendAlone(ctx, m)
		}
	}
}

// sendWithinQuota returns the result and the error of each message. It waits while a quota refuses messages, because
// batches can exceed a quota that single sends would not reach.
func (s *lineSender) sendWithinQuota(ctx context.Context, batch []*client.Message) ([]client.SendResult, []error) {
	results := make([]client.SendResult, len(batch))
	errs := make([]error, len(batch))
	s.patientUntil = time.Now().Add(quotaPatience)
	for parts := s.splitByQueue(ctx, batch); ; {
		deadline := time.Now().Add(s.flags.timeout)
		parallel.Each(parallelQueues, parts, func(_ int, part []int) {
			if time.Now().Before(deadline) { // Otherwise the lines are sent alone.
				s.sendPart(ctx, batch, part, results, errs)
			}
		})
		var refused [][]int
		for _, part := range parts {
			lines := len(part)
			if part = slices.DeleteFunc(part, func(i int) bool { return results[i].Stored() }); len(part) < lines {
				s.patientUntil = time.Now().Add(quotaPatience)
			}
			if len(part) > 0 && exceedsQuota(errs[part[0]]) {
				refused = append(refused, part)
			}
		}
		if parts = refused; len(parts) == 0 || !s.awaitQuota(ctx, errs[parts[0][0]]) {
			return results, errs
		}
	}
}

// splitByQueue returns the indexes of the lines for each queue. One call of SendBatch would return one error for all
// queues, and a timeout at one would hide that another has refused its lines.
func (s *lineSender) splitByQueue(ctx context.Context, batch []*client.Message) [][]int {
	var queues []client.Queue
	if s.flags.shardByKey {
		queues, _ = s.producer.Queues(ctx, s.template.Topic) // The send reports the error.
	}
	parts := make([][]int, max(len(queues), 1))
	for i, m := range batch {
		q := message.QueueOfKey(m.ShardingKey, len(parts))
		parts[q] = append(parts[q], i)
	}
	return slices.DeleteFunc(parts, func(part []int) bool { return len(part) == 0 })
}

// sendPart sends the lines of a batch that have the indexes in part, and sets their results and errors.
func (s *lineSender) sendPart(ctx context.Context, batch []*client.Message, part []int, results []client.SendResult, errs []error) {
	lines := make([]*client.Message, len(part))
	for n, i := range part {
		lines[n] = batch[i]
	}
	got, err := s.producer.SendBatch(ctx, lines)
	for n, i := range part {
		errs[i] = err
		if n < len(got) && got[n].Stored() {
			results[i] = got[n]
			if !errors.Is(err, client.ErrNotDurable) {
				errs[i] = nil
			}
		}
	}
}

// exceedsQuota reports whether a quota has refused a send.
func exceedsQuota(err error) bool {
	refusal, ok := errors.AsType[*client.Error](err)
	return ok && !refusal.MaybeStored && errors.Is(refusal, protocol.ErrQuota)
}

// awaitQuota reports whether a failed send should be repeated, and pauses if so. That is the case if a recent batch may
// have used up the quota.
func (s *lineSender) awaitQuota(ctx context.Context, err error) bool {
	return exceedsQuota(err) && time.Now().Before(s.patientUntil) && sleep.For(ctx, quotaPause)
}

// count records the outcome of the next line.
func (s *lineSender) count(ctx context.Context, err error) {
	switch {
	case err == nil:
		s.sent++
		s.singles--
		s.failures.flush()
	case s.stopped, ctx.Err() != nil:
		s.stopped = true
	default:
		s.failed++
		if failure, ok := errors.AsType[*client.Error](err); ok && failure.MaybeStored {
			s.unconfirmed++
		}
		s.singles = singlesFirst
		s.failures.add(s.sent+s.failed, err)
		s.stopped = isPermanent(err)
	}
}
