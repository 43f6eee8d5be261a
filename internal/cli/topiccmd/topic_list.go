// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newTopicList() *cobra.Command {
	var f command.ClusterFlags
	var all, long bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List topics",
		Long: "List the topics of the cluster, one per line. --all includes retry, dead-letter and system topics.\n\n" +
			"--long prints a line for each topic and broker. SIZE estimates the space on the disk of one replica, and\n" +
			"TIERED is the space in the tiered store. A dash means that the broker has not reported the value.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			topics, err := listTopics(cmd.Context(), a, f.Target.Cluster, all)
			if err != nil {
				return f.Explain(err)
			}
			namespace := command.NamespaceOf(cmd)
			topics = accessadmin.TopicsIn(cmd.Context(), a, f.Target, namespace, topics)
			if len(topics) == 0 && namespace != "" {
				render.ReportNone(cmd, f.Output.Value, "topics of the namespace "+namespace)
			}
			return f.Explain(printTopics(cmd, a, &f, topics, long))
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	cmd.Flags().BoolVar(&all, "all", false, "include retry, dead-letter and system topics")
	cmd.Flags().BoolVarP(&long, "long", "l", false, "show brokers, queues, permissions, message counts and sizes")
	return cmd
}

func listTopics(ctx context.Context, a *admin.Conn, cluster string, all bool) ([]string, error) {
	switch {
	case !all:
		return topicadmin.OwnTopics(ctx, a, cluster)
	case cluster == "":
		return topicadmin.Topics(ctx, a)
	}
	if _, err := a.Masters(ctx, admin.Target{Cluster: cluster}); err != nil { // a name server has no topics for an unknown cluster
		return nil, err
	}
	return topicadmin.TopicsOf(ctx, a, cluster)
}

// topicLine is the JSON form of a topic at one broker.
type topicLine struct {
	Topic       string `json:"topic"`
	Broker      string `json:"broker,omitempty"`
	ReadQueues  int32  `json:"readQueues,omitempty"`
	WriteQueues int32  `json:"writeQueues,omitempty"`
	Perm        string `json:"perm,omitempty"`

	// Messages and Size are nil if the broker has not reported them.
	Messages *int64              `json:"messages,omitempty"`
	Size     *protocol.TopicSize `json:"size,omitempty"`
}

func printTopics(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, topics []string, long bool) error {
	lines, err := readTopicLines(cmd.Context(), a, f.Target.Cluster, topics, long)
	if err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	rows := render.Table{Head: []string{"TOPIC", "BROKER", "READ", "WRITE", "PERM", "MESSAGES", "SIZE", "TIERED"}}
	for _, line := range lines {
		switch {
		case f.Output.Value == "json":
			err = render.PrintJSON(out, line)
		case long:
			rows.Add(line.cells()...)
		default:
			_, err = render.Fprintln(out, line.Topic)
		}
		if err != nil {
			return err
		}
	}
	return rows.Print(out)
}

// cells returns the columns of --long.
func (l *topicLine) cells() []string {
	messages, local, tiered := "-", "-", "-"
	if l.Messages != nil {
		messages = strconv.FormatInt(*l.Messages, 10)
	}
	if l.Size != nil {
		local = textvalue.FormatBytes(l.Size.LocalBytes)
		tiered = textvalue.FormatBytes(l.Size.TieredBytes)
	}
	read, write := strconv.Itoa(int(l.ReadQueues)), strconv.Itoa(int(l.WriteQueues))
	return []string{l.Topic, l.Broker, read, write, l.Perm, messages, local, tiered}
}

// readTopicLines returns a line with the name of each topic. With long, it returns a full line for each topic and broker.
func readTopicLines(ctx context.Context, a *admin.Conn, cluster string, topics []string, long bool) ([]topicLine, error) {
	var lines []topicLine
	if !long || len(topics) == 0 {
		for _, topic := range topics {
			lines = append(lines, topicLine{Topic: topic})
		}
		return lines, ctx.Err()
	}
	queues, err := topicadmin.RoutedQueues(ctx, a, cluster, topics)
	if err != nil {
		return nil, err
	}
	for _, topic := range topics {
		lines = append(lines, topicLines(topic, queues[topic])...)
	}
	if err := addContents(ctx, a, lines); err != nil { // the list of topics is complete nevertheless
		a.Notice("some counts and sizes are missing: %v", err)
	}
	return lines, ctx.Err()
}

// addContents asks the brokers for the message counts and sizes in lines.
func addContents(ctx context.Context, a *admin.Conn, lines []topicLine) error {
	brokers, err := a.Readable(ctx, admin.AllClusters)
	if err != nil {
		return err
	}
	_, err = admin.Each("ask for the topics", brokers, func(b admin.Broker) (struct{}, error) {
		var own []*topicLine
		var topics []string
		for i := range lines {
			if line := &lines[i]; line.Broker == b.Name {
				own = append(own, line)
				topics = append(topics, line.Topic)
			}
		}
		contents, err := topicadmin.ContentsAt(ctx, a, b, topics, protocol.TopicContentsHeader{Sizes: true})
		for _, line := range own {
			if content, found := contents[line.Topic]; found {
				line.Messages = new(content.Messages())
				line.Size = content.Size
			}
		}
		return struct{}{}, err
	})
	return err
}

func topicLines(topic string, queues []protocol.QueueData) []topicLine {
	var lines []topicLine
	for _, q := range queues {
		lines = append(lines, topicLine{
			Topic: topic, Broker: q.BrokerName, ReadQueues: q.ReadQueueNums, WriteQueues: q.WriteQueueNums,
			Perm: strings.ToLower(protocol.PermText(q.Perm)),
		})
	}
	return lines
}
