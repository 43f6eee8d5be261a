// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/client"
)

// maxTail limits --tail, because the messages are sorted in memory.
const maxTail = 100_000

// tail collects the newest messages of a topic.
//
// Filters and compaction make it impossible to compute where these messages begin. So tail reads a window at the end of
// each queue, and widens the window for as long as the queue may have more of the newest messages.
type tail struct {
	count    int
	messages []*client.Received
	queues   map[client.Queue]*tailQueue
}

// tailQueue is what a tail knows about one queue.
type tailQueue struct {
	first, end int64            // are the offsets of the queue when the command started
	start      int64            // is the first offset of the current window
	known      int64            // is the first offset of the previous window
	oldest     *client.Received // is the oldest message that was read, or nil
}

// newTail asks for the offsets of the queues that r reads.
func newTail(ctx context.Context, r *client.Reader, count int) (*tail, error) {
	queues, err := r.Queues(ctx)
	if err != nil {
		return nil, err
	}
	t := &tail{count: count, queues: map[client.Queue]*tailQueue{}}
	for _, q := range queues {
		first, end, err := r.Range(ctx, q)
		if err != nil {
			return nil, err
		}
		t.queues[q] = &tailQueue{first: first, end: end, start: end}
	}
	return t, nil
}

// widen moves r back in the queues that may have more of the newest messages. It reports whether there is such a queue.
// If there is none, t.messages holds the result, the oldest message first.
func (t *tail) widen(ctx context.Context, r *client.Reader) (more bool, err error) {
	t.trim()
	for queue, q := range t.queues {
		enough := len(t.messages) == t.count && q.oldest != nil && compareAge(q.oldest, t.messages[0]) <= 0
		if t.count == 0 || enough || q.start <= q.first {
			continue
		}
		window := max(4*(q.end-q.start), int64(t.count/len(t.queues)+2))
		q.known = q.start
		q.start = max(q.end-window, q.first)
		if err := r.Seek(ctx, queue, client.AtOffset(q.start)); err != nil {
			return false, err
		}
		more = true
	}
	return more, nil
}

// add takes a message of the current window. It has the signature of printer.print.
func (t *tail) add(m *client.Received) (more bool, err error) {
	q := t.queues[m.Queue]
	if q == nil || m.Offset < q.start || m.Offset >= q.known {
		return true, nil
	}
	if q.oldest == nil || m.Offset < q.oldest.Offset {
		q.oldest = m
	}
	t.messages = append(t.messages, m)
	if len(t.messages) >= 2*t.count {
		t.trim()
	}
	return true, nil
}

// trim sorts the messages, and keeps the newest.
func (t *tail) trim() {
	slices.SortFunc(t.messages, compareAge)
	t.messages = slices.Delete(t.messages, 0, max(len(t.messages)-t.count, 0))
}

// compareAge orders messages by store time. Within one millisecond, the offset id gives the order in a broker's log.
func compareAge(a, b *client.Received) int {
	if order := a.StoredAt.Compare(b.StoredAt); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(a.OffsetID(), b.OffsetID()), cmp.Compare(a.Offset, b.Offset))
}

// seekEnd moves r to the first messages that were stored after the tail.
func (t *tail) seekEnd(ctx context.Context, r *client.Reader) error {
	for queue, q := range t.queues {
		if err := r.Seek(ctx, queue, client.AtOffset(q.end)); err != nil {
			return err
		}
	}
	return nil
}

// printTail prints the newest messages of the queues that r reads. With --follow, it then moves r behind them. The
// result more is false if the command is done.
func (f *consumeFlags) printTail(
	cmd *cobra.Command, topic string, r *client.Reader, options []client.ReaderOption, p *printer,
) (more bool, err error) {
	ctx := cmd.Context()
	t, err := newTail(ctx, r, f.tail)
	if err != nil {
		return false, err
	}
	// This reader starts after newTail, so it reads each queue at least up to the end that t knows.
	windows, err := client.NewReader(topic, append(options, client.UntilEnd())...)
	if err != nil {
		return false, err
	}
	defer func() { _ = windows.Close() }()
	var skipped error
	for {
		wider, err := t.widen(ctx, windows)
		if err != nil {
			return false, err
		}
		if !wider {
			break
		}
		err = f.poll(cmd, windows, p, t.add)
		if errors.Is(err, errSkipped) {
			skipped = err
		} else if err != nil || ctx.Err() != nil {
			return false, err
		}
	}
	for _, m := range t.messages {
		if more, err := p.print(m); err != nil || !more {
			return false, err
		}
	}
	if !f.follow {
		return false, skipped
	}
	return true, errors.Join(p.out.Flush(), t.seekEnd(ctx, r))
}
