// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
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
	confirm.AddForcing(cmd, "make the change even if it loses unread messages, or cannot be checked")
	return cmd
}

// updateTopic changes the settings that each broker has, because they may differ.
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
	configs, err := topicadmin.TopicConfigsToChange(cmd.Context(), a, f.Target, topic)
	errs := []error{err}
	before := maps.Clone(configs)
	changes := map[string]map[string]string{}
	attributes := map[string]map[string]string{}
	texts := map[string]string{}
	for broker, old := range configs {
		cfg := old.Clone()
		if err := s.apply(flags, cfg, false); err != nil {
			return err
		}
		configs[broker], texts[broker] = cfg, topicText(cfg, old.Attributes)
		changes[broker] = cfg.Attributes
		attributes[broker] = old.Attributes
	}
	topicadmin.DropFinishedRemovals(changes, attributes)
	warnings := safety.TopicUpdate(cmd.Context(), a, f.Target, topic, configs)
	if err := command.RefuseLoss(warnings); err != nil && !confirm.Yes {
		return err
	}
	warnings = warnings.Without(safety.Unreadable, safety.Unread, safety.LastValues) // --force has accepted these
	ctx := cmd.Context()
	if confirm.Yes || dryRun { // Otherwise the change itself reports the queues that stay.
		warnings = append(warnings, safety.RemovedQueues(ctx, a, f.Target, topic, before, configs, confirm.Yes)...)
	}
	if !dryRun {
		if ctx, warnings, err = confirm.Approve(cmd, warnings); err != nil {
			return err
		}
	}
	warnings.Notify(a)
	for _, cfg := range configs {
		cfg.TopicFilterType = cmp.Or(cfg.TopicFilterType, protocol.SingleTag)
	}
	brokers, done, err := command.UpdateAt(ctx, a, configs, dryRun, func() ([]admin.Broker, error) {
		return topicadmin.UpdateTopic(ctx, a, f.Target, configs)
	})
	for _, b := range brokers {
		errs = append(errs, command.ReportDone(cmd, f.Output.Value, done, topic, []admin.Broker{b}, ": "+texts[b.Name]))
	}
	return errors.Join(append(errs, err)...)
}
