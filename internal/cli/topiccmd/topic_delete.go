// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

// deleteRights is what the command needs under access control.
const deleteRights = "the role admin, or Get and Delete on the topic; without --yes, also Get on the topic's groups"

func newTopicDelete() *cobra.Command {
	var f command.ClusterFlags
	var confirm command.Confirmation
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "delete TOPIC...",
		Short: "Delete topics and their messages",
		Long: "Delete topics and their messages from all brokers of a cluster, and from the name servers.\n\n" +
			"If a producer still sends to the topic, the topic is auto-created again at its next send\n" +
			"(autoCreateTopicEnable). The command asks for confirmation if unread messages, retries, timed\n" +
			"messages or undecided transactions would be lost. Without a terminal, it then needs --yes.",
		RunE: func(cmd *cobra.Command, topics []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			var errs []error
			for _, topic := range topics {
				errs = append(errs, f.ExplainRemoval(deleteTopic(cmd, a, &f, &confirm, topic, dryRun)))
			}
			err = errors.Join(errs...)
			return command.WithRights(err, deleteRights)
		},
	}
	f.AddTo(cmd)
	confirm.AddForLoss(cmd)
	command.DryRunFlag(cmd, &dryRun)
	return cmd
}

func deleteTopic(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, c *command.Confirmation, topic string, dryRun bool) error {
	plan, err := c.Plan(cmd, a, f.Target, &change.DeleteTopic{Topic: topic, Unseen: c.Yes && !dryRun})
	if err != nil {
		return err
	}
	if dryRun {
		masters, err := a.MastersOfTopic(cmd.Context(), f.Target, topic)
		if err != nil {
			return err
		}
		return command.ReportPlanAt(cmd, f.Output.Value, "would be deleted", topic, masters, plan)
	}
	if _, err := c.Settle(cmd, plan, "Delete topic "+topic+"?"); err != nil {
		return err
	}
	brokers, err := plan.Apply(cmd.Context())
	return errors.Join(command.ReportDone(cmd, f.Output.Value, "deleted", topic, brokers, ""), err)
}
