// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newClusterUpgrade() *cobra.Command {
	cmd := &cobra.Command{Use: "upgrade", Short: "Finish an upgrade"}
	cmd.AddCommand(newClusterUpgradeFinish())
	return cmd
}

func newClusterUpgradeFinish() *cobra.Command {
	var f command.ClusterFlags
	var confirm command.Confirmation
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "finish",
		Short: "Use the newest data format, and give up the way back to the previous version",
		Long: "Switch to the newest data format. After that, you cannot go back to the previous version. All\n" +
			"servers and mirrors must run the new version.\n\n" +
			"Until then the previous version can run again on the same data, and 'goddard cluster describe' shows\n" +
			"that the upgrade is not finished. Without this command, an upgrade finishes after seven days\n" +
			"(upgradeFinishDelaySeconds).",
		Example: "  goddard cluster upgrade finish --dry-run\n  goddard cluster upgrade finish",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			masters, status, err := clusteradmin.CheckUpgrade(cmd.Context(), a, f.Target)
			if err != nil {
				return f.Explain(err)
			}
			format := fmt.Sprintf("data format %d", status.Newest)
			if dryRun {
				return command.ReportDone(cmd, f.Output.Value, "would be used", format, masters, "")
			}
			question := "Earlier versions and Java slaves cannot use " + format + ". Finish the upgrade?"
			if err := confirm.Confirm(cmd, change.Known{Asks: change.AskPerson}, question); err != nil {
				return err
			}
			finished, err := clusteradmin.FinishUpgrade(cmd.Context(), a, masters)
			return errors.Join(command.ReportDone(cmd, f.Output.Value, "is in use", format, finished, ""), f.Explain(err))
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	confirm.AddTo(cmd)
	command.DryRunFlag(cmd, &dryRun)
	return cmd
}

// upgradeLines returns the lines of 'cluster describe' about an unfinished upgrade, or "". infos has the master of each group first.
func upgradeLines(ctx context.Context, a *admin.Conn, infos []clusteradmin.NodeInfo) string {
	var waiting []admin.Broker
	for _, n := range infos {
		finished := n.Number(protocol.FinishedFormatKey)
		if finished > 0 && finished < n.Number(protocol.FormatKey) && !slices.ContainsFunc(waiting, func(b admin.Broker) bool { return b.Name == n.Name }) {
			waiting = append(waiting, n.Broker)
		}
	}
	if len(waiting) == 0 {
		return ""
	}
	status, err := clusteradmin.UpgradeOf(ctx, a, waiting)
	if err != nil {
		return "Upgrade:      not finished; see 'goddard cluster upgrade finish --dry-run'\n"
	}
	return upgradeText(status)
}

func upgradeText(s protocol.UpgradeStatus) string {
	next := "run 'goddard cluster upgrade finish'"
	switch left := time.Duration(s.SecondsLeft) * time.Second; {
	case s.Finished >= s.Newest:
		return ""
	case len(s.Blockers) > 0:
		next = dataformat.Blockers(s.Blockers).String() + "; then " + next
	case s.Mirror:
		next += " at the source of this mirror"
	case s.Automatic && left >= 48*time.Hour:
		next += fmt.Sprintf(", or wait %.0f days", left.Hours()/24)
	case s.Automatic:
		next += ", or wait " + left.String()
	}
	return fmt.Sprintf("Upgrade:      not finished, so the previous version can run again. The features of data format %d wait.\n"+
		"              To finish, %s\n", s.Newest, next)
}
