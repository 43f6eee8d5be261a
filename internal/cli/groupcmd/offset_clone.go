// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
)

func newOffsetClone() *cobra.Command {
	var f offsetFlags
	var topics []string
	cmd := &cobra.Command{
		Use:   "clone GROUP TARGET-GROUP",
		Short: "Let a group continue where another group is",
		Long: "Copy the offsets of a group to another group, which must exist. Without --topic, the offsets in all\n" +
			"topics of the group are copied, except those of its retry topic.",
		Example: "  goddard group create billing-v2\n  goddard offset clone billing billing-v2",
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.run(cmd, &change.Move{Group: args[1], Source: args[0], Topics: topics})
		},
	}
	f.addTo(cmd)
	cmd.Flags().StringArrayVarP(&topics, "topic", "t", nil, "only this topic; can be repeated")
	return cmd
}
