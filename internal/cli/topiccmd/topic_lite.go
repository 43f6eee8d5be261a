// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newTopicLite() *cobra.Command {
	var f command.ClusterFlags
	var q protocol.ListLiteTopicsHeader
	cmd := &cobra.Command{
		Use:   "lite TOPIC",
		Short: "List the lite topics of a topic",
		Long: "List the lite topics of a topic with message.type=LITE, those with the highest lag first. Without\n" +
			"--group, each row shows the highest lag of any consumer group.",
		Example: "  goddard topic lite chats\n  goddard topic lite chats --group readers --prefix room-7",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			q.Topic = args[0]
			topics, total, err := groupadmin.LiteTopics(cmd.Context(), a, f.Target, q)
			if total == 0 && err == nil {
				render.ReportNone(cmd, f.Output.Value, "lite topics")
			} else if total > int64(len(topics)) {
				cmd.PrintErrf("%d of %d lite topics are shown: use --prefix or a higher --limit\n", len(topics), total)
			}
			return errors.Join(printLiteTopics(cmd.OutOrStdout(), f.Output.Value, topics), f.Explain(err))
		},
	}
	f.AddTo(cmd)
	cmd.Flags().StringVarP(&q.Group, "group", "g", "", "show the lag and the subscribers of this consumer group")
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", "only lite topics whose names begin with this")
	cmd.Flags().Int32VarP(&q.Max, "limit", "m", 100, "maximum number of lite topics, up to 10000")
	return cmd
}

// liteTopicLine is the JSON form of a lite topic.
type liteTopicLine struct {
	groupadmin.ListedLiteTopic
	LastStored render.Moment `json:"lastStored,omitzero"`
}

func printLiteTopics(out io.Writer, format string, topics []groupadmin.ListedLiteTopic) error {
	rows := render.Table{Head: []string{"LITE TOPIC", "BROKER", "MESSAGES", "UNREAD", "IN FLIGHT", "SUBSCRIBERS", "LAST STORED AT"}}
	for _, t := range topics {
		if format != "json" {
			rows.Add(t.Name, t.Broker, fmt.Sprint(t.Messages), fmt.Sprint(t.Unread), fmt.Sprint(t.InFlight), fmt.Sprint(t.Subscribers), render.Moment(t.LastStored).String())
		} else if err := render.PrintJSON(out, liteTopicLine{t, render.Moment(t.LastStored)}); err != nil {
			return err
		}
	}
	return rows.Print(out)
}
