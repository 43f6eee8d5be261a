// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

func newMirrorForget() *cobra.Command {
	var f command.ClusterFlags
	sure := command.Confirmation{ReadsPipe: true}
	cmd := &cobra.Command{
		Use:   "forget [BROKER]",
		Short: "Stop copying a broker group that was removed from the source",
		Long: "Stop copying a broker group that was removed from the source. A mirror cannot tell such a group from\n" +
			"one that is down, so it reports the group and refuses a planned cut-over. The servers keep the\n" +
			"stores of the group, and continue if the source lists it again.\n\n" + command.OptionalBroker,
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
			var copied []string
			for _, g := range site.Groups {
				copied = append(copied, g.Name)
			}
			name, err := command.ChooseBroker("", strings.Join(args, ""), copied)
			if err != nil {
				return err
			}
			question := fmt.Sprintf("A promotion will leave out the messages of %s. Was the group removed for good?", name)
			if err := sure.Confirm(cmd, change.Known{Asks: change.AskAlways}, question); err != nil {
				return err
			}
			if err := site.Forget(cmd.Context(), name); err != nil {
				return f.Explain(err)
			}
			return reportSite(cmd, f.Output.Value, promotionLine{Result: "forgotten"}, fmt.Sprintf("the mirror no longer copies %s. Each server logs which store can be deleted", name))
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	_ = cmd.Flags().MarkHidden("cluster") // a mirror is one cluster
	cmd.Flags().BoolVarP(&sure.Yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}
