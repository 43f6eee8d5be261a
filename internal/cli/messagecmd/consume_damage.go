// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxFruitless limits the searches that find no damage, because a compacted topic can lack every other offset.
const maxFruitless = 10

// damageWatch reports the damaged messages that brokers have skipped for a reader. The response to a pull does not say
// why offsets are missing, so damageWatch asks with a search.
type damageWatch struct {
	flags  *consumeFlags
	cmd    *cobra.Command
	topic  string
	reader *client.Reader
	// next has the offset that should come next in each queue. It is nil until the reader has started.
	next      map[client.Queue]int64
	fruitless int // is the number of searches that have failed or found no damage
}

// poll is like client.Reader.Poll. It notes where the reader starts.
func (w *damageWatch) poll(ctx context.Context) ([]*client.Received, error) {
	if w.next == nil {
		queues, err := w.reader.Queues(ctx)
		if err != nil {
			return nil, err
		}
		w.next = map[client.Queue]int64{}
		for _, q := range queues {
			w.next[q], _ = w.reader.Position(q)
		}
	}
	return w.reader.Poll(ctx)
}

// received reports the damage directly before a message.
func (w *damageWatch) received(m *client.Received) {
	w.check(m.Queue, m.Offset)
	w.next[m.Queue] = m.Offset + 1
}

// finish reports the damage behind the last message of each queue.
func (w *damageWatch) finish() {
	for q := range w.next {
		if end, ok := w.reader.Position(q); ok {
			w.check(q, end)
		}
	}
}

// check reports the damage from the expected offset of a queue up to end. With a filter it does nothing, because most
// offsets may then be missing.
func (w *damageWatch) check(q client.Queue, end int64) {
	from, known := w.next[q]
	if !known || from >= end || w.flags.filter+w.flags.sql != "" || w.fruitless >= maxFruitless {
		return
	}
	for _, gap := range w.search(q, from, end) {
		if gap.Reason == protocol.GapDamaged {
			w.cmd.PrintErrf("goddard: skipped %s from %s on: damaged or lost\n", render.Counted(gap.Count, "message"), gap.First)
			return
		}
	}
	w.fruitless++
}

// search returns the gaps in a range of offsets. It returns none if the search fails, which must not end the command.
func (w *damageWatch) search(q client.Queue, from, end int64) []messagesearch.Gap {
	search, err := messagesearch.New(messagesearch.Query{
		Topic:       w.topic,
		Queues:      []string{fmt.Sprintf("%s:%d", q.Broker, q.ID)},
		FromOffset:  from,
		UntilOffset: &end,
	})
	if err != nil {
		return nil
	}
	a, err := w.flags.AdminAsUser()
	if err != nil {
		return nil
	}
	defer func() { _ = a.Close() }()
	_ = search.Run(w.cmd.Context(), a, admin.AllClusters, func(*messageadmin.Stored) error { return nil })
	return search.Report().Gaps
}
