// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// deleteRights is what the command needs under access control.
const deleteRights = "the role admin, or Get and Delete on the topic; " +
	"counting unread messages, which --yes skips, also needs Get on the topic's groups"

func newTopicDelete() *cobra.Command {
	var f command.ClusterFlags
	var confirm command.Confirmation
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "delete TOPIC...",
		Short: "Delete topics and their messages",
		Long: "Delete topics and their messages from all brokers of a cluster, and from the name servers.\n\n" +
			"If a producer still sends to the topic, the topic is auto-created again at its next send\n" +
			"(autoCreateTopicEnable). On a terminal, the command asks for confirmation if the topic has unread\n" +
			"messages. Without a terminal, it only warns.",
		RunE: func(cmd *cobra.Command, topics []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			var errs []error
			for _, topic := range topics {
				if dryRun {
					errs = append(errs, f.ExplainRemoval(previewTopicDelete(cmd, a, &f, topic)))
					continue
				}
				if err := confirmTopic(cmd, a, &f, &confirm, topic); err != nil {
					errs = append(errs, f.ExplainRemoval(err))
					continue
				}
				brokers, err := topicadmin.DeleteTopic(cmd.Context(), a, f.Target, topic)
				errs = append(errs, command.ReportDone(cmd, f.Output.Value, "deleted", topic, brokers, ""))
				errs = append(errs, f.ExplainRemoval(err))
			}
			err = errors.Join(errs...)
			return command.WithRights(err, deleteRights)
		},
	}
	f.AddTo(cmd)
	confirm.AddTo(cmd)
	command.DryRunFlag(cmd, &dryRun)
	return cmd
}

// previewTopicDelete prints where a topic would be deleted, and how many messages no group has consumed.
func previewTopicDelete(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, topic string) error {
	unread, err := groupadmin.Unread(cmd.Context(), a, f.Target, topic)
	if err != nil {
		return err
	}
	masters, err := a.Masters(cmd.Context(), f.Target)
	if err != nil {
		return err
	}
	configs, err := topicadmin.TopicConfigs(cmd.Context(), a, f.Target, topic)
	if err != nil {
		return err
	}
	for _, b := range masters {
		if configs[b.Name] == nil {
			continue
		}
		total := int64(0)
		for q, n := range unread {
			if q.BrokerName == b.Name {
				total += n
			}
		}
		if err := command.ReportDone(cmd, f.Output.Value, "would be deleted", topic, []admin.Broker{b}, ": "+render.Counted(total, "unread message")); err != nil {
			return err
		}
	}
	return nil
}

// confirmTopic requires a confirmation before unread messages are deleted. Without a terminal, it only warns.
func confirmTopic(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, c *command.Confirmation, topic string) error {
	if c.Yes {
		return nil
	}
	warnings, err := safety.TopicDeletion(cmd.Context(), a, f.Target, topic)
	if !c.Needed(cmd) { // A failed check must not stop a script.
		command.WarnWithoutTerminal(cmd, warnings)
		return nil
	}
	if err != nil {
		return err
	}
	return c.AskDespite(cmd, warnings, "Delete it?")
}
