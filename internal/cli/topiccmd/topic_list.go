// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newTopicList() *cobra.Command {
	var f command.ClusterFlags
	var all, long bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List topics",
		Long:  "List the topics of the cluster, one per line. --all includes retry, dead-letter and system topics.",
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
			topics = slices.DeleteFunc(topics, func(topic string) bool { return !command.InNamespace(cmd, topic) })
			return f.Explain(printTopics(cmd, a, &f, topics, long))
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	broker := cmd.Flags().VarPF(ignoredFlag{cmd, "--broker is deprecated and has no effect: name servers list the topics of all brokers"}, "broker", "b", "")
	broker.Hidden = true
	cmd.Flags().BoolVar(&all, "all", false, "include retry, dead-letter and system topics")
	cmd.Flags().BoolVarP(&long, "long", "l", false, "show brokers, queues and permissions")
	return cmd
}

// ignoredFlag is a flag whose value an earlier release accepted and ignored. Cobra would print its own notice to standard output.
type ignoredFlag struct {
	cmd    *cobra.Command
	notice string
}

func (ignoredFlag) Type() string { return "string" }

func (ignoredFlag) String() string { return "" }

func (f ignoredFlag) Set(string) error {
	f.cmd.PrintErrln("goddard:", f.notice)
	return nil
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
}

func printTopics(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, topics []string, long bool) error {
	out := cmd.OutOrStdout()
	rows := render.Table{Head: []string{"TOPIC", "BROKER", "READ", "WRITE", "PERM"}}
	for _, topic := range topics {
		lines := []topicLine{{Topic: topic}}
		if long {
			data, err := a.TopicRoute(cmd.Context(), topic)
			if err != nil {
				return err
			}
			lines = topicLines(topic, data)
		}
		for _, line := range lines {
			var err error
			switch {
			case f.Output.Value == "json":
				err = render.PrintJSON(out, line)
			case long:
				rows.Add(line.Topic, line.Broker, strconv.Itoa(int(line.ReadQueues)), strconv.Itoa(int(line.WriteQueues)), line.Perm)
			default:
				_, err = fmt.Fprintln(out, line.Topic)
			}
			if err != nil {
				return err
			}
		}
	}
	return rows.Print(out)
}

func topicLines(topic string, data *protocol.TopicRouteData) []topicLine {
	var lines []topicLine
	for _, q := range data.QueueDatas {
		lines = append(lines, topicLine{
			Topic: topic, Broker: q.BrokerName, ReadQueues: q.ReadQueueNums, WriteQueues: q.WriteQueueNums,
			Perm: strings.ToLower(protocol.PermText(q.Perm)),
		})
	}
	return lines
}
