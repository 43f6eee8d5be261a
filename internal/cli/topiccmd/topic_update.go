// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newTopicUpdate() *cobra.Command {
	var f command.ClusterFlags
	var s topicSettings
	var confirm command.Confirmation
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "update TOPIC",
		Short: "Change settings of a topic",
		Long: "Change settings of a topic at every broker that has it. Settings without a flag stay unchanged.\n" +
			"--attribute=-NAME removes an attribute.\n\n" +
			"To change the number of queues of a topic in use, prefer 'goddard topic expand' and\n" +
			"'goddard topic shrink', which lose no messages. This command does not remove queues with unread\n" +
			"messages, unless --force is given.\n\n" +
			"A shorter retention time needs --force if it removes unread messages. On a\n" +
			"terminal, the command asks for confirmation instead.",
		Example: "  goddard topic update orders --queues 32\n  goddard topic update orders --perm r\n" +
			"  goddard topic update orders --retention 7d",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			return f.Explain(updateTopic(cmd, a, &f, &s, args[0], &confirm, dryRun))
		},
	}
	f.AddTo(cmd)
	s.addTo(cmd.Flags())
	command.DryRunFlag(cmd, &dryRun)
	confirm.AddForcing(cmd, "make the change even if it loses unread messages or their order, or cannot be checked")
	return cmd
}

func updateTopic(
	cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, s *topicSettings, topic string,
	confirm *command.Confirmation, dryRun bool,
) error {
	flags := cmd.Flags()
	settingFlags := []string{
		"queues", "read-queues", "write-queues", "perm", "order", "retention", "attribute", "dedup-window", "dedup-by",
	}
	if !slices.ContainsFunc(settingFlags, flags.Changed) {
		return errors.New("nothing to change: use --queues, --read-queues, --write-queues, --perm, --order, " +
			"--retention, --attribute, --dedup-window or --dedup-by")
	}
	edit := &change.EditTopic{Topic: topic, Edit: func(cfg *protocol.TopicConfig) (*protocol.TopicConfig, error) {
		return cfg, s.apply(flags, cfg, false)
	}}
	plan, err := confirm.Plan(cmd, a, f.Target, edit)
	if err != nil {
		return err
	}
	if err := command.RefuseLoss(plan.Warnings); err != nil && !confirm.Yes {
		return err
	}
	plan.Warnings = plan.Warnings.Without(safety.Unreadable, safety.Unread, safety.LastValues, safety.History) // --force has accepted these
	ctx := cmd.Context()
	unseen := plan.Costs()
	if !dryRun {
		if unseen, err = confirm.Settle(cmd, plan, "Change topic "+topic+"?"); err != nil {
			return err
		}
	}
	if confirm.Yes || dryRun { // Otherwise the change itself reports the queues that stay.
		unseen = append(unseen, safety.RemovedQueues(ctx, a, f.Target, topic, edit.Before, edit.Updates, confirm.Yes)...)
	}
	unseen.Notify(a)
	brokers, done, err := command.Update(ctx, plan, edit.Updates, dryRun)
	errs := []error{err}
	for _, b := range brokers {
		text := topicText(edit.Updates[b.Name], edit.Before[b.Name].Attributes)
		errs = append(errs, command.ReportDone(cmd, f.Output.Value, done, topic, []admin.Broker{b}, ": "+text))
	}
	return errors.Join(errs...)
}
