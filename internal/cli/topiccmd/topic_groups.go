// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// addGroupsFlag adds --groups, which is the number of broker groups of a topic.
func addGroupsFlag(cmd *cobra.Command, f *command.ClusterFlags, usage string) {
	cmd.Flags().IntVar(&f.Target.TopicGroups, "groups", 0, usage)
}

// checkGroupsFlag returns an error if --groups is invalid.
func checkGroupsFlag(cmd *cobra.Command, f *command.ClusterFlags) error {
	switch {
	case !cmd.Flags().Changed("groups"):
		return nil
	case f.Target.TopicGroups < 1:
		return command.Usagef("--groups %d: want at least 1", f.Target.TopicGroups)
	case !f.Target.IsWhole():
		return command.Usagef("--groups excludes --broker")
	}
	return nil
}

// noticeFewerGroups prints a notice if a topic gets fewer broker groups than --groups asks for.
func noticeFewerGroups(a *admin.Conn, f *command.ClusterFlags, topic string, groups int) {
	if groups < f.Target.TopicGroups {
		a.Notice("topic %s gets %s instead of %d, because no more are available",
			topic, render.Counted(int64(groups), "broker group"), f.Target.TopicGroups)
	}
}
