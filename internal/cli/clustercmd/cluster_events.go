// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/events/sentence"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func newClusterEvents() *cobra.Command {
	var f command.ClusterFlags
	var q diagnosis.Query
	var since, until string
	var kind render.Format
	for _, k := range events.Kinds {
		kind.Allowed = append(kind.Allowed, string(k))
	}
	cmd := &cobra.Command{
		Use:   "events [TEXT]",
		Short: "Show what has happened: elections, restarts, impaired servers, early deletions",
		Long: "Show the newest events of all servers, the oldest first. With TEXT, only events that contain it are\n" +
			"shown.\n\n" +
			"Each server keeps its own events, also over restarts. A warning names the servers that do not\n" +
			"answer.",
		Example: "  goddard cluster events --from 12h\n  goddard cluster events --kind election",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if q.Limit < 1 || q.Limit > diagnosis.MaxEvents {
				return command.Usagef("--max %d: want 1 to %d", q.Limit, diagnosis.MaxEvents)
			}
			if q.Since, q.Until, err = command.ParseBounds(since, until, textvalue.Clock{Now: time.Now()}); err != nil {
				return command.AsUsage(err)
			}
			q.Text, q.Kind, q.Cluster = strings.Join(args, ""), kind.Value, f.Target.Cluster
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			timeline, err := diagnosis.Events(cmd.Context(), a, q)
			if err != nil {
				return f.Explain(err)
			}
			return printTimeline(cmd, f.Output.Value, timeline)
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	flags := cmd.Flags()
	flags.Var(&kind, "kind", "only events of this `kind`: "+strings.Join(kind.Allowed, ", "))
	flags.StringVar(&since, "from", "", "only events from this `time` on, or of the last duration, such as 12h")
	flags.StringVar(&until, "until", "", "only events before this `time`")
	flags.IntVar(&q.Limit, "max", 100, "maximum number of events")
	return cmd
}

func printTimeline(cmd *cobra.Command, format string, t *diagnosis.Timeline) error {
	rows := render.Table{Head: []string{"TIME", "SERVER", "KIND", "LEVEL", "EVENT"}}
	for _, e := range slices.Backward(t.Events) {
		if format != "json" {
			text := sentence.Of(e, sentence.English)
			rows.Add(render.Moment(e.Time.UnixMilli()).String(), e.Server, string(e.Kind), e.Level, text)
		} else if err := render.PrintJSON(cmd.OutOrStdout(), e); err != nil {
			return err
		}
	}
	err := rows.Print(cmd.OutOrStdout())
	if len(t.Events) == 0 {
		render.ReportNone(cmd, format, "events")
	}
	if t.More {
		cmd.PrintErrln("goddard: there are older events: use --max or --until")
	}
	if missing := diagnosis.Missing(t.Servers); missing != nil {
		cmd.PrintErrln("warning: the events of some servers are missing: " + render.Readable(missing.Error()))
	}
	return err
}
