// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newTopicCreate() *cobra.Command {
	var f command.ClusterFlags
	var s topicSettings
	var ifNotExists bool
	cmd := &cobra.Command{
		Use:   "create TOPIC...",
		Short: "Create topics",
		Long: "Create topics. Each gets three broker groups, or as many as --groups says: the least used ones\n" +
			"whose masters are in different racks. It gets all groups if the cluster has no more than that.\n" +
			"Without controllers, and until the upgrade from 1.5 is finished, the default is all groups.\n\n" +
			"If this fails at some brokers, repeat it: a topic with the same settings that never had a message is\n" +
			"created where it is missing, with a notice. So is one that has fewer groups than this command asks for.\n" +
			"For a topic with messages, use 'goddard topic expand'.\n\n" +
			"An ordered topic (--order, or the type FIFO) is created on the broker group with the fewest queues,\n" +
			"or on that of --broker. There it can grow without losing its order. Without --queues, it gets 8\n" +
			"queues for each broker group that another topic would get.\n\n" +
			"A topic with --dedup-window is created on one broker group, which --broker can name: Java producers\n" +
			"repeat a send at another group if the topic has one, and each group has its own window.",
		Example: "  goddard topic create orders --queues 16 --retention 7d\n" +
			"  goddard topic create clicks --groups 6\n" +
			"  goddard topic create payments --dedup-window 10m --dedup-by key\n" +
			"  goddard topic create prices --attribute cleanup.policy=COMPACTION\n" +
			"  goddard topic create jobs --attribute message.type=FIFO --cluster DefaultCluster",
		RunE: func(cmd *cobra.Command, topics []string) error {
			if err := checkGroupsFlag(cmd, &f); err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			var errs []error
			for _, topic := range topics {
				errs = append(errs, f.Explain(createTopic(cmd, a, &f, &s, topic, ifNotExists)))
			}
			return errors.Join(errs...)
		},
	}
	f.AddTo(cmd)
	s.addTo(cmd.Flags())
	addGroupsFlag(cmd, &f, "`number` of broker groups that get the topic (default 3)")
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed if the topic exists already")
	return cmd
}

func createTopic(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, s *topicSettings, topic string, ifNotExists bool) error {
	cfg := protocol.NewTopicConfig(topic)
	if err := s.apply(cmd.Flags(), cfg, true); err != nil {
		return err
	}
	if !slices.ContainsFunc([]string{"queues", "read-queues", "write-queues"}, cmd.Flags().Changed) {
		if err := topicadmin.ScaleDefaultQueues(cmd.Context(), a, f.Target, cfg); err != nil {
			return err
		}
	}
	warnings := safety.TopicCreation(cmd.Context(), a, f.Target, cfg)
	if warnings.First(safety.Unreadable) != nil {
		return command.RefuseLoss(warnings)
	}
	made, err := topicadmin.CreateTopic(cmd.Context(), a, f.Target, cfg)
	exists, ok := errors.AsType[*topicadmin.ExistsError](err)
	switch {
	case !ok:
		if len(made.Added) > 0 {
			warnings.Notify(a)
			if len(made.Existed) > 0 {
				a.Notice("topic %s existed already at %s, with these settings and without messages: it now has %s instead of %d",
					topic, admin.FirstOf(made.Existed), render.Counted(int64(made.Groups()), "broker group"), len(made.Existed))
			}
		}
		if err == nil {
			noticeFewerGroups(a, f, topic, made.Groups())
		}
		return errors.Join(command.ReportDone(cmd, f.Output.Value, "created", topic, made.Added, ": "+topicText(cfg, nil)), err)
	case ifNotExists:
		if len(exists.Missing) > 0 {
			a.Notice("topic %s exists, but not at %s: 'goddard topic expand %[1]s' adds it there",
				topic, strings.Join(exists.Missing, ", "))
		}
		return nil
	case len(exists.Missing) > 0:
		return fmt.Errorf("%w: use 'goddard topic update' to change it, or 'goddard topic expand' to add it to %s", err, strings.Join(exists.Missing, ", "))
	}
	return fmt.Errorf("%w: use 'goddard topic update' to change it", err)
}
