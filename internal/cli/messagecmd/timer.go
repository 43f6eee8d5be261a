// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func NewTimer() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "timer",
		Short: "List, count, cancel and deliver timed messages",
		Long: "A timed message is delivered at the time that its sender has set, for example with\n" +
			"'goddard produce --deliver-at'. Messages with a delay level (--delay-level) are not timed messages\n" +
			"and cannot be cancelled or delivered early.",
	}
	cmd.AddCommand(newTimerList(), newTimerCount(), newTimerCancel(), newTimerDeliver())
	return cmd
}

// timerChoice holds the flags that select timed messages.
type timerChoice struct{ topic, from, until string }

func (c *timerChoice) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVarP(&c.topic, "topic", "t", "", "only messages of this topic")
	flags.StringVar(&c.from, "from", "", "only messages due since a time (2026-01-31T08:00:00, @SECONDS, @MILLISECONDS) or duration from now (10m)")
	flags.StringVar(&c.until, "until", "", "only messages due until this time")
}

func (c *timerChoice) query(now time.Time) (q messageadmin.TimerQuery, err error) {
	q.Topic = c.topic
	q.From, q.Until, err = command.ParseBounds(c.from, c.until, textvalue.Clock{Now: now, Ahead: true})
	return q, err
}

func newTimerList() *cobra.Command {
	var f command.ClusterFlags
	var choice timerChoice
	limit := 0
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List timed messages that are not delivered yet, in the order of delivery",
		Example: "  goddard timer list --topic reminders --until 1h\n" +
			"  goddard timer list --from 2026-01-31 --until 2026-02-01 -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q, err := choice.query(time.Now())
			if err != nil {
				return err
			}
			if q.Max = limit; limit < 0 {
				return fmt.Errorf("--limit=%d: must be at least 0", limit)
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			q.Namespace = command.NamespaceOf(cmd)
			found, err := messageadmin.Timers(cmd.Context(), a, f.Target, q)
			if len(found) == 0 && err == nil {
				render.ReportNone(cmd, f.Output.Value, "pending timed messages")
			}
			return errors.Join(printTimers(cmd, f.Output.Value, found), f.Explain(err))
		},
	}
	f.AddTo(cmd)
	choice.addTo(cmd)
	cmd.Flags().IntVarP(&limit, "limit", "m", 1000, "maximum number of messages; 0 means no limit")
	return cmd
}

// TimerLine is the JSON form of a timed message.
type TimerLine struct {
	ID           string   `json:"id"`
	Topic        string   `json:"topic"`
	Keys         []string `json:"keys,omitempty"`
	Broker       string   `json:"broker"`
	DeliverAt    string   `json:"deliverAt"`
	StoredAt     string   `json:"storedAt"`
	RecallHandle string   `json:"recallHandle"`
}

func printTimers(cmd *cobra.Command, format string, found []messageadmin.Timer) error {
	rows := render.Table{Head: []string{"DELIVERED AT", "TOPIC", "ID", "KEYS", "BROKER"}}
	for _, t := range found {
		if format == "json" {
			line := TimerLine{t.UniqueID, t.Topic, message.SplitKeys(t.Keys, ""), t.Broker.Name, render.MillisJSON(t.DeliverAt), render.MillisJSON(t.StoreTimestamp), t.RecallHandle}
			if err := render.PrintJSON(cmd.OutOrStdout(), line); err != nil {
				return err
			}
			continue
		}
		rows.Add(render.MillisText(t.DeliverAt), t.Topic, t.UniqueID, t.Keys, t.Broker.Name)
	}
	return rows.Print(cmd.OutOrStdout())
}

func newTimerCount() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "count",
		Short: "Count timed messages that are not delivered yet, per topic",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			counts, err := messageadmin.TimerCounts(cmd.Context(), a, f.Target, command.NamespaceOf(cmd))
			if len(counts) == 0 && err == nil {
				render.ReportNone(cmd, f.Output.Value, "pending timed messages")
			}
			return errors.Join(printTimerCounts(cmd, f.Output.Value, counts), f.Explain(err))
		},
	}
	f.AddTo(cmd)
	return cmd
}

func printTimerCounts(cmd *cobra.Command, format string, counts map[string]int64) error {
	rows := render.Table{Head: []string{"TOPIC", "COUNT"}}
	for _, topic := range slices.Sorted(maps.Keys(counts)) {
		if format == "json" {
			line := struct {
				Topic string `json:"topic"`
				Count int64  `json:"count"`
			}{topic, counts[topic]}
			if err := render.PrintJSON(cmd.OutOrStdout(), line); err != nil {
				return err
			}
			continue
		}
		rows.Add(topic, strconv.FormatInt(counts[topic], 10))
	}
	return rows.Print(cmd.OutOrStdout())
}
