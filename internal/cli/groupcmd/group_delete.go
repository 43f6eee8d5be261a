// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

func newGroupDelete() *cobra.Command {
	var f command.ClusterFlags
	var confirm command.Confirmation
	var keepOffsets, dryRun, drain bool
	cmd := &cobra.Command{
		Use:   "delete GROUP...",
		Short: "Delete consumer groups with their offsets and retry topics",
		Long: "Delete consumer groups from all brokers of a cluster, with their offsets and retry topics. Dead\n" +
			"letters remain; use 'goddard topic delete %DLQ%GROUP' to delete them.\n\n" +
			"If a member is still connected, the group is auto-created again at its next heartbeat\n" +
			"(autoCreateSubscriptionGroup). On a terminal, the command asks for confirmation if the group has\n" +
			"members, or would lose unread messages or retries. Without a terminal, such a loss needs --yes.\n\n" +
			"The unread messages and retries of a lane go to its base group. If the base cannot take them, or a\n" +
			"broker group is down, the deletion is refused. With --drain, the lane gets no new messages, and the\n" +
			"command deletes it when it has finished the others. You can interrupt and repeat that command.\n" +
			"A lane keeps no offsets, and is not auto-created again. A group that has lanes cannot be deleted.",
		RunE: func(cmd *cobra.Command, groups []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			var errs []error
			for _, group := range groups {
				if drain && !dryRun {
					if err := groupadmin.DrainLane(cmd.Context(), a, f.Target, group); err != nil {
						errs = append(errs, f.Explain(err))
						continue
					}
					confirm.Yes = true // The lane has nothing left to lose.
				}
				deletion := &change.DeleteGroup{Group: group, Offsets: !keepOffsets}
				errs = append(errs, f.Explain(deleteGroup(cmd, a, &f, &confirm, deletion, dryRun)))
			}
			return command.WithRights(errors.Join(errs...), DeleteRights)
		},
	}
	f.AddTo(cmd)
	confirm.AddForLoss(cmd)
	command.DryRunFlag(cmd, &dryRun)
	cmd.Flags().BoolVar(&keepOffsets, "keep-offsets", false, "keep the offsets: a new group of the same name continues there")
	cmd.Flags().BoolVar(&drain, "drain", false, "give a lane no new messages, and delete it when it has finished")
	return cmd
}

func deleteGroup(
	cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, c *command.Confirmation, deletion *change.DeleteGroup, dryRun bool,
) error {
	plan, err := c.Plan(cmd, a, f.Target, deletion)
	if err != nil {
		return err
	}
	if dryRun {
		return previewGroupDelete(cmd, f, plan, deletion.Group)
	}
	unseen, err := c.Settle(cmd, plan, "Delete group "+deletion.Group+"?")
	if err != nil {
		return err
	}
	if !c.Yes {
		unseen.Notify(a)
	}
	brokers, err := plan.Apply(cmd.Context())
	return errors.Join(command.ReportDone(cmd, f.Output.Value, "deleted", deletion.Group, brokers, ""), err)
}

// previewGroupDelete prints where a group would be deleted, and what that costs.
func previewGroupDelete(cmd *cobra.Command, f *command.ClusterFlags, plan *change.Plan, group string) error {
	configs, err := groupadmin.Group(cmd.Context(), plan.Admin, f.Target, group)
	if err != nil {
		return err
	}
	masters, err := plan.Admin.Masters(cmd.Context(), f.Target)
	if err != nil {
		return err
	}
	masters = slices.DeleteFunc(masters, func(b admin.Broker) bool { return configs[b.Name] == nil })
	return command.ReportPlanAt(cmd, f.Output.Value, "would be deleted", group, masters, plan)
}
