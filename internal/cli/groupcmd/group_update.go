// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newGroupUpdate() *cobra.Command {
	var f command.ClusterFlags
	var s groupSettings
	var dryRun bool
	cmd := &cobra.Command{
		Use:     "update GROUP",
		Short:   "Change settings of a consumer group",
		Long:    "Change settings of a consumer group at every broker that has it. Settings without a flag stay unchanged.",
		Example: "  goddard group update billing --enable=false",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := s.lane.check(cmd.Flags()); err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			return command.WithRights(f.Explain(updateGroup(cmd, a, &f, &s, args[0], dryRun)), ChangeRights)
		},
	}
	f.AddTo(cmd)
	s.addTo(cmd.Flags())
	s.confirm.AddForcing(cmd, forceUsage)
	command.DryRunFlag(cmd, &dryRun)
	return cmd
}

func updateGroup(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, s *groupSettings, group string, dryRun bool) error {
	flags := cmd.Flags()
	if !slices.ContainsFunc(groupSettingFlags, flags.Changed) {
		return errors.New("nothing to change: use at least one of --" + strings.Join(groupSettingFlags, ", --"))
	}
	edit := &change.EditGroup{Group: group}
	edit.Edit = func(cfg *protocol.SubscriptionGroupConfig) (*protocol.SubscriptionGroupConfig, error) {
		return cfg, s.apply(flags, cfg)
	}
	plan, err := s.confirm.Plan(cmd, a, f.Target, edit)
	if err != nil {
		return err
	}
	unseen := plan.Costs()
	if !dryRun {
		if unseen, err = s.confirm.Settle(cmd, plan, "Change group "+group+"?"); err != nil {
			return err
		}
	}
	unseen.Notify(a)
	brokers, done, err := command.Update(cmd.Context(), plan, edit.Updates, dryRun)
	errs := []error{err}
	for _, b := range brokers {
		errs = append(errs, command.ReportDone(cmd, f.Output.Value, done, group, []admin.Broker{b}, ": "+groupText(edit.Updates[b.Name])))
	}
	if len(brokers) > 0 {
		retryWarnings(cmd, a, f.Target, edit.Updates[brokers[0].Name]).Notify(a)
	}
	return errors.Join(errs...)
}

const forceUsage = "set member.expiry even if members lose unread messages, or if it is below a minute"

// retryWarnings returns the exceptions to the limit of retries that the command prints.
func retryWarnings(cmd *cobra.Command, a *admin.Conn, t admin.Target, cfg *protocol.SubscriptionGroupConfig) safety.Warnings {
	if cmd.Flags().Changed("retry-max") {
		return safety.SettingRetryLimit(cmd.Context(), a, t, cfg)
	}
	return safety.ShowingRetryLimit(cmd.Context(), a, t, cfg)
}
