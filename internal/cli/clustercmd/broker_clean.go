// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func NewBrokerClean() *cobra.Command {
	var f command.ClusterFlags
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "clean [BROKER]",
		Short: "Delete expired files of a broker now",
		Long: "Delete log files whose messages are all older than fileReservedTime, queue files without messages,\n" +
			"and the queues of deleted topics, now instead of at the hour in deleteWhen. The log files are\n" +
			"deleted one after the other during the next seconds. Unread messages stay while\n" +
			"unreadReservedTime holds them.\n\n" +
			"To free more space, keep messages for a shorter time. 'goddard group list --long' shows which groups\n" +
			"would lose messages that they have not consumed.\n\n" + command.OptionalBroker,
		Example: "  goddard cluster describe\n  goddard config set fileReservedTime=24\n  goddard broker clean",
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := f.Broker(cmd.Context(), args)
			if err != nil {
				return err
			}
			a, closeAll, err := f.Open()
			if err != nil {
				return err
			}
			defer closeAll()
			t := admin.Target{Cluster: f.Target.Cluster, Broker: name}
			brokers, err := a.Masters(cmd.Context(), t)
			if err != nil {
				return f.Explain(err)
			}
			does, done := "deletes", "cleaned"
			if dryRun {
				does, done = "would delete", "would be cleaned"
			} else {
				for _, task := range []clusteradmin.Cleaning{clusteradmin.CleanUnusedTopics, clusteradmin.CleanExpiredQueues, clusteradmin.CleanExpiredLog} {
					if _, err := clusteradmin.Clean(cmd.Context(), a, t, task); err != nil {
						return f.Explain(err)
					}
				}
			}
			settings, err := a.BrokerSettings(cmd.Context(), t)
			if err != nil {
				return f.Explain(err)
			}
			infos, err := clusteradmin.NodeInfos(cmd.Context(), a, t)
			if err != nil {
				return f.Explain(err)
			}
			if f.Output.Value == "json" {
				return command.ReportDone(cmd, "json", done, brokers[0].Name, brokers, "")
			}
			oldest := render.Moment(infos[0].Number("earliestMessageTimeStamp"))
			_, err = render.Fprintf(cmd.OutOrStdout(), "%s: %s log files without messages of the last %s hours (oldest message: %s, disk usage: %.0f%%)\n",
				brokers[0], does, settings[0].Values["fileReservedTime"], oldest, 100*infos[0].Number("commitLogDiskRatio"))
			return err
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	command.DryRunFlag(cmd, &dryRun)
	return cmd
}
