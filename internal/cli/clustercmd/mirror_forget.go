// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

func newMirrorForget() *cobra.Command {
	var f command.ClusterFlags
	var sure command.Confirmation
	cmd := &cobra.Command{
		Use:   "forget BROKER",
		Short: "Stop copying a broker group that was removed from the source",
		Long: "Stop copying a broker group that was removed from the source. A mirror cannot tell such a group from\n" +
			"one that is down, so it reports the group and refuses a planned cut-over. The servers keep the\n" +
			"stores of the group, and continue if the source lists it again.",
		Example: "  goddard mirror forget broker-c -n standby:9876",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			site, err := clusteradmin.ReadMirrorSite(cmd.Context(), a)
			if err != nil {
				return f.Explain(err)
			}
			g, copied := site.Group(args[0])
			if !copied {
				return fmt.Errorf("the mirror copies no broker group %.200q: see 'goddard mirror status'", args[0])
			}
			if err := sure.Insist(cmd, fmt.Sprintf("A promotion will leave out the messages of %s. Was the group removed for good?", g.Name)); err != nil {
				return err
			}
			if err := site.Forget(cmd.Context(), g.Name); err != nil {
				return f.Explain(err)
			}
			return reportSite(cmd, f.Output.Value, promotionLine{Result: "forgotten"}, fmt.Sprintf("the mirror no longer copies %s. Each server logs which store can be deleted", g.Name))
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	_ = cmd.Flags().MarkHidden("cluster") // a mirror is one cluster
	cmd.Flags().BoolVarP(&sure.Yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}
