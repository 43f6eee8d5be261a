// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

// NewBrokerForget returns the command 'goddard broker forget'.
func NewBrokerForget() *cobra.Command {
	var f command.ClusterFlags
	var sure command.Confirmation
	cmd := &cobra.Command{
		Use:   "forget [BROKER]",
		Short: "Tell the name servers that a stopped broker group will not return",
		Long: "Tell the name servers that a stopped broker group will not return. Until then, backups and changes\n" +
			"of the whole cluster fail, because they cannot reach the group. Give all name servers with -n.\n\n" +
			"No data is deleted. If the group starts again, it lacks the changes that were made meanwhile.\n\n" +
			"In a cluster that was started with --join, use 'goddard cluster remove-group' instead.\n\n" + command.OptionalBroker,
		Example: "  goddard broker forget broker-b -n 'ns1:9876;ns2:9876'",
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := f.Broker(cmd.Context(), args)
			if err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			question := fmt.Sprintf("Leave %s out of all further backups and changes?", name)
			if err := sure.Confirm(cmd, change.Known{Asks: change.AskPerson}, question); err != nil {
				return err
			}
			if err := clusteradmin.ForgetGroup(cmd.Context(), a, name); errors.Is(err, admin.ErrUnknownName) {
				return f.ExplainBroker(cmd.Context(), name, err)
			} else if err != nil {
				return f.Explain(err)
			}
			return reportBroker(cmd, f.Output.Value, admin.Broker{Name: name}, "forgotten", "forgotten")
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	_ = cmd.Flags().MarkHidden("cluster") // The name of a group is unique among all clusters.
	sure.AddTo(cmd)
	return cmd
}
