// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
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
			"members or lag. Without a terminal, it prints a warning and deletes the group.\n\n" +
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
				if dryRun {
					errs = append(errs, f.Explain(previewGroupDelete(cmd, a, &f, group)))
					continue
				}
				if drain {
					err = groupadmin.DrainLane(cmd.Context(), a, f.Target, group)
				} else {
					err = confirmGroup(cmd, a, &f, &confirm, group)
				}
				if err != nil {
					errs = append(errs, f.Explain(err))
					continue
				}
				brokers, err := groupadmin.DeleteGroup(cmd.Context(), a, f.Target, group, !keepOffsets)
				errs = append(errs, command.ReportDone(cmd, f.Output.Value, "deleted", group, brokers, ""), f.Explain(err))
			}
			return command.WithRights(errors.Join(errs...), DeleteRights)
		},
	}
	f.AddTo(cmd)
	confirm.AddTo(cmd)
	command.DryRunFlag(cmd, &dryRun)
	cmd.Flags().BoolVar(&keepOffsets, "keep-offsets", false, "keep the offsets: a new group of the same name continues there")
	cmd.Flags().BoolVar(&drain, "drain", false, "give a lane no new messages, and delete it when it has finished")
	return cmd
}

// previewGroupDelete prints where a group would be deleted, and who uses it.
func previewGroupDelete(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, group string) error {
	configs, err := groupadmin.Group(cmd.Context(), a, f.Target, group)
	if err != nil {
		return err
	}
	masters, err := a.Masters(cmd.Context(), f.Target)
	if err != nil {
		return err
	}
	members, behind, err := safety.GroupUse(cmd.Context(), a, f.Target, group)
	if err != nil {
		return err
	}
	masters = slices.DeleteFunc(masters, func(b admin.Broker) bool { return configs[b.Name] == nil })
	return command.ReportDone(cmd, f.Output.Value, "would be deleted", group, masters,
		fmt.Sprintf("; the group has %s connected and %s to consume", render.Counted(members, "member"), render.Counted(behind, "message")))
}

// confirmGroup requires a confirmation before a group in use is deleted. Without a terminal, it only warns.
func confirmGroup(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, c *command.Confirmation, group string) error {
	if c.Yes {
		return nil
	}
	if !c.Needed(cmd) {
		warnings, _ := safety.GroupDeletion(cmd.Context(), a, f.Target, group) // A failed check must not stop a script.
		command.WarnWithoutTerminal(cmd, warnings)
		return nil
	}
	if _, err := groupadmin.Group(cmd.Context(), a, f.Target, group); err != nil {
		return err
	}
	warnings, err := safety.GroupDeletion(cmd.Context(), a, f.Target, group)
	if err != nil {
		return err
	}
	return c.AskDespite(cmd, warnings, "Delete it?")
}
