// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

func newMirrorUnfence() *cobra.Command {
	var f command.ClusterFlags
	sure := command.Confirmation{ReadsPipe: true}
	var nameServers []string
	cmd := &cobra.Command{
		Use:   "unfence",
		Short: "Make the source of a lost mirror store messages again",
		Long: "Make a site store messages again after 'goddard mirror promote', because its mirror is lost. -n\n" +
			"names the old source. It lacks the messages that the mirror has stored since its promotion. While\n" +
			"the mirror runs, use 'goddard mirror promote --undo' instead.",
		Example: "  goddard mirror unfence -n ns1:9876",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			if len(nameServers) == 0 {
				if nameServers, err = clusteradmin.AllNameServers(cmd.Context(), a); err != nil {
					return f.Explain(err)
				}
			}
			question := "If the mirror still leads, both sites will store messages. Is it stopped for good?"
			if err := sure.Confirm(cmd, change.Known{Asks: change.AskAlways}, question); err != nil {
				return err
			}
			if err := clusteradmin.Unfence(cmd.Context(), a, nameServers); err != nil {
				return f.Explain(err)
			}
			return reportSite(cmd, f.Output.Value, promotionLine{Result: "unfenced"}, "this site stores messages again, and its name servers name its own brokers")
		},
	}
	f.AddForSite(cmd, &nameServers)
	cmd.Flags().BoolVarP(&sure.Yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}
