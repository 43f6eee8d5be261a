// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// searchFlags holds the flags of the command message search.
type searchFlags struct {
	command.ClusterFlags
	query       messagesearch.Query
	from, until string
	bodies      bodyDisplay
}

func newMessageSearch() *cobra.Command {
	var f searchFlags
	cmd := &cobra.Command{
		Use:   "search TOPIC",
		Short: "Search a topic by body, JSON field, tag or properties",
		Long: "Print the messages of a topic that meet all given conditions. The brokers scan the topic, including its\n" +
			"tiered history. The dead letters of a group are in the topic %DLQ%GROUP.\n\n" +
			"Messages are printed as they are found, queue by queue, the oldest first. Ctrl-C stops the search.\n" +
			"At the end, standard error shows how far the search has looked, and what it could not read.\n\n" +
			"The exit code is 1 if the search was interrupted or could not read some messages. A search without a\n" +
			"match is no failure.",
		Example: "  goddard message search orders --field order.id=4711\n" +
			"  goddard message search orders --body 'Jane Doe' --from 2h --max 1\n" +
			"  goddard message search %DLQ%billing --tag paid --sql \"region = 'eu'\" --output json",
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args[0]) },
	}
	f.AddWith(cmd, "text", "json", "body")
	f.bodies.addTo(cmd)
	q := &f.query
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&q.Body, "body", "", "only messages whose body contains this text, also with JSON escapes or in GBK")
	flags.StringArrayVar(&q.Fields, "field", nil,
		"only messages whose JSON body has this `PATH=VALUE`, such as order.id=4711; can be repeated")
	flags.StringVar(&q.Tags, "tag", "", filterUsage)
	flags.StringVar(&q.Tags, "filter", "", "the same as --tag")
	flags.StringVar(&q.SQL, "sql", "", "only messages whose properties match: \"price > 3\"")
	flags.StringVarP(&q.Key, "key", "k", "", "only messages with this key or unique id")
	flags.StringVar(&q.LiteTopic, "lite-topic", "", "only messages of this lite topic")
	flags.StringArrayVar(&q.Queues, "queue", nil, queueUsage)
	flags.StringVar(&f.from, "from", "beginning",
		"start at an OFFSET, a time (2026-01-31T08:00:00, @SECONDS), or a duration before now (10m)")
	flags.StringVar(&f.until, "until", "latest", "stop before this offset or time")
	flags.Int64VarP(&q.Max, "max", "m", 0, "stop after this number of matches (default: no limit)")
	flags.StringVar(&q.Cursor, "cursor", "", "continue where an earlier search with the same conditions has stopped")
	flags.DurationVar(&q.Patience, "retry", 20*time.Second,
		"how long to retry a broker that fails, before its messages are left out")
	return cmd
}

// parseBounds sets the offsets and the times of the query from --from and --until.
func (f *searchFlags) parseBounds(now time.Time) (err error) {
	var since, until string
	if offset, err := textvalue.Int(f.from, 64); err == nil {
		f.query.FromOffset = offset
	} else if f.from != "beginning" {
		since = f.from
	}
	if offset, err := textvalue.Int(f.until, 64); err == nil {
		f.query.UntilOffset = &offset
	} else if f.until != "latest" {
		until = f.until
	}
	f.query.Since, f.query.Until, err = command.ParseBounds(since, until, textvalue.Clock{Now: now})
	return err
}

func (f *searchFlags) run(cmd *cobra.Command, topic string) error {
	f.query.Topic = topic
	if err := f.parseBounds(time.Now()); err != nil {
		return command.AsUsage(err)
	}
	queues, err := f.Queues(cmd.Context(), topic, f.query.Queues...)
	if err != nil {
		return err
	}
	for i, q := range queues {
		f.query.Queues[i] = fmt.Sprintf("%s:%d", q.Broker, q.ID)
	}
	search, err := messagesearch.New(f.query)
	if err != nil {
		return command.AsUsage(err)
	}
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()

	bar := render.StartProgress(cmd, "searching")
	bar.SetText(func() string { return searchProgress(search.Report()) })
	err = search.Run(cmd.Context(), a, f.Target, func(m *messageadmin.Stored) error {
		return bar.Above(func() error { return f.bodies.printStored(cmd.OutOrStdout(), f.Output.Value, m) })
	})
	bar.Stop()

	report := search.Report()
	if err == nil || report.Searched+report.Remaining > 0 {
		printSearchReport(cmd, report)
		for _, hint := range search.Hints(fmt.Sprintf) {
			cmd.PrintErrln(hint)
		}
	}
	switch {
	case err != nil && cmd.Context().Err() != nil:
		return errors.New("the search was interrupted")
	case err == nil && len(report.Gaps) > 0:
		return errors.New("the search is incomplete: some messages could not be read")
	}
	return f.Explain(err)
}

func searchProgress(r messagesearch.Report) string {
	total := r.Searched + r.Remaining
	return fmt.Sprintf("searching %3d%%  %s of %s messages, %s found",
		100*r.Searched/max(total, 1), humanize.Comma(r.Searched), humanize.Comma(total), humanize.Comma(r.Matches))
}

// printSearchReport prints to standard error how far a search has looked.
func printSearchReport(cmd *cobra.Command, r messagesearch.Report) {
	cmd.PrintErrf("Found %d among %s", r.Matches, render.Counted(r.Searched, "message"))
	if r.Searched > 0 {
		cmd.PrintErrf(", stored from %s to %s", render.MomentText(r.Oldest), render.MomentText(r.Newest))
	}
	cmd.PrintErrln(".")
	for _, note := range r.Notes {
		cmd.PrintErrln(note.Text(fmt.Sprintf))
	}
	for _, gap := range r.Gaps {
		cmd.PrintErrln(gap.Text(fmt.Sprintf))
	}
	if r.Cursor != "" {
		cmd.PrintErrf("Not searched yet: %s. To continue, add --cursor %s\n",
			render.Counted(r.Remaining, "message"), r.Cursor)
	}
}
