// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newTopicLite() *cobra.Command {
	var f clusterFlags
	var q protocol.ListLiteTopicsHeader
	cmd := &cobra.Command{
		Use:   "lite TOPIC",
		Short: "List the lite topics of a topic",
		Long: "List the lite topics of a topic with message.type=LITE, those with the most unread messages first.\n" +
			"Without --group, each row counts the unread messages of the group that is furthest behind.",
		Example: "  goddard topic lite chats\n  goddard topic lite chats --group readers --prefix room-7",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.open()
			if err != nil {
				return err
			}
			defer done()
			q.Topic = args[0]
			topics, total, err := groupadmin.LiteTopics(cmd.Context(), a, f.target, q)
			if total == 0 && err == nil {
				reportNone(cmd, f.output.value, "lite topics")
			} else if total > int64(len(topics)) {
				cmd.PrintErrf("%d of %d lite topics are shown: use --prefix or a higher --limit\n", len(topics), total)
			}
			return errors.Join(printLiteTopics(cmd.OutOrStdout(), f.output.value, topics), f.explain(err))
		},
	}
	f.addTo(cmd)
	cmd.Flags().StringVarP(&q.Group, "group", "g", "", "count the unread messages and subscribers of this group")
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", "only lite topics whose names begin with this")
	cmd.Flags().Int32VarP(&q.Max, "limit", "m", 100, "maximum number of lite topics, up to 10000")
	return cmd
}

// liteTopicLine is the JSON form of a lite topic.
type liteTopicLine struct {
	groupadmin.ListedLiteTopic
	LastStored moment `json:"lastStored,omitzero"`
}

func printLiteTopics(out io.Writer, format string, topics []groupadmin.ListedLiteTopic) error {
	rows := table{head: []string{"LITE TOPIC", "BROKER", "MESSAGES", "UNREAD", "IN FLIGHT", "SUBSCRIBERS", "LAST STORED AT"}}
	for _, t := range topics {
		if format != "json" {
			rows.add(t.Name, t.Broker, fmt.Sprint(t.Messages), fmt.Sprint(t.Unread), fmt.Sprint(t.InFlight), fmt.Sprint(t.Subscribers), moment(t.LastStored).String())
		} else if err := printJSON(out, liteTopicLine{t, moment(t.LastStored)}); err != nil {
			return err
		}
	}
	return rows.print(out)
}
