// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/wire/match"
)

// maxTail limits --tail, because the messages are sorted in memory.
const maxTail = 100_000

// printTail prints the newest messages of a topic. It finds them with a search, which needs no right on a consumer
// group. With --follow, it then moves r behind them. The result more is false if the command is done.
func (f *consumeFlags) printTail(
	cmd *cobra.Command, topic string, r *client.Reader, p *printer,
) (more bool, err error) {
	search, err := messagesearch.New(messagesearch.Query{
		Conditions: match.Conditions{Tags: f.filter, SQL: f.sql},
		Topic:      topic,
		Queues:     f.queues,
		Patience:   tierPatience,
	})
	if err != nil {
		return false, command.AsUsage(err)
	}
	a, err := f.AdminAsUser()
	if err != nil {
		return false, err
	}
	defer func() { _ = a.Close() }()
	ctx := cmd.Context()
	tail, spans, err := search.Tail(ctx, a, admin.AllClusters, f.tail)
	if ctx.Err() != nil {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	var faults []error
	for _, gap := range search.Report().Gaps {
		faults = append(faults, errors.New(gap.Text(fmt.Sprintf)))
	}
	for _, m := range tail {
		line := StoredLineOf(m)
		if line.Fault != "" {
			faults = append(faults, fmt.Errorf("skipped %s", line.Fault))
			continue
		}
		if more, err := p.printLine(line.ReceivedLine, m.StoredAt()); err != nil || !more {
			return false, errors.Join(append(faults, err)...)
		}
	}
	if !f.follow {
		return false, errors.Join(faults...)
	}
	for _, fault := range faults {
		cmd.PrintErrf("goddard: %v\n", fault)
	}
	return true, errors.Join(p.out.Flush(), seekBehind(ctx, r, spans))
}

// seekBehind moves r to the first messages that were stored after the tail.
func seekBehind(ctx context.Context, r *client.Reader, spans []topicadmin.QueueSpan) error {
	queues, err := r.Queues(ctx)
	if err != nil {
		return err
	}
	for _, q := range queues {
		isQueue := func(s topicadmin.QueueSpan) bool { return s.Broker.Name == q.Broker && int(s.QueueID) == q.ID }
		if i := slices.IndexFunc(spans, isQueue); i >= 0 {
			if err := r.Seek(ctx, q, client.AtOffset(spans[i].End)); err != nil {
				return err
			}
		}
	}
	return nil
}
