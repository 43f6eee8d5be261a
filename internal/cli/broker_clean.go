// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
)

func newBrokerClean() *cobra.Command {
	var f clusterFlags
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "clean BROKER",
		Short: "Delete expired files of a broker now",
		Long: "Delete log files whose messages are all older than fileReservedTime, queue files without messages, and the queues of deleted topics,\n" +
			"now instead of at the hour in deleteWhen. The log files are deleted one after the other during the next seconds.\n\n" +
			"To free more space, keep messages for a shorter time. 'goddard group list --long' shows which groups would lose messages that they\n" +
			"have not consumed.",
		Example: "  goddard cluster describe\n  goddard config set fileReservedTime=24 --broker broker-a\n  goddard broker clean broker-a",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, closeAll, err := f.open()
			if err != nil {
				return err
			}
			defer closeAll()
			t := admin.Target{Cluster: f.target.Cluster, Broker: args[0]}
			brokers, err := a.Masters(cmd.Context(), t)
			if err != nil {
				return f.explain(err)
			}
			does, done := "deletes", "cleaned"
			if dryRun {
				does, done = "would delete", "would be cleaned"
			} else {
				for _, task := range []clusteradmin.Cleaning{clusteradmin.CleanUnusedTopics, clusteradmin.CleanExpiredQueues, clusteradmin.CleanExpiredLog} {
					if _, err := clusteradmin.Clean(cmd.Context(), a, t, task); err != nil {
						return f.explain(err)
					}
				}
			}
			settings, err := a.BrokerSettings(cmd.Context(), t)
			if err != nil {
				return f.explain(err)
			}
			infos, err := clusteradmin.NodeInfos(cmd.Context(), a, t)
			if err != nil {
				return f.explain(err)
			}
			if f.output.value == "json" {
				return reportDone(cmd, "json", done, brokers[0].Name, brokers, "")
			}
			oldest := moment(infos[0].Number("earliestMessageTimeStamp"))
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s log files without messages of the last %s hours (oldest message: %s, disk usage: %.0f%%)\n",
				brokers[0], does, settings[0].Values["fileReservedTime"], oldest, 100*infos[0].Number("commitLogDiskRatio"))
			return err
		},
	}
	f.addWithoutBroker(cmd, "text", "json")
	dryRunFlag(cmd, &dryRun)
	return cmd
}
