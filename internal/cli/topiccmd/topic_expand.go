// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// queuesFlags holds the flags of topic expand and topic shrink.
type queuesFlags struct {
	command.ClusterFlags
	queues int32
	dryRun bool
}

func (f *queuesFlags) addTo(cmd *cobra.Command, usage string) {
	f.ClusterFlags.AddTo(cmd)
	cmd.Flags().Int32VarP(&f.queues, "queues", "q", 0, usage)
	command.DryRunFlag(cmd, &f.dryRun)
}

// report prints the changes.
func (f *queuesFlags) report(cmd *cobra.Command, done, topic string, changes []topicadmin.QueueChange) error {
	for _, c := range changes {
		if err := command.ReportDone(cmd, f.Output.Value, done, topic, []admin.Broker{c.Broker}, fmt.Sprintf(": %s instead of %d", render.Counted(int64(c.To), "queue"), c.From)); err != nil {
			return err
		}
	}
	return nil
}

func newTopicExpand() *cobra.Command {
	var f queuesFlags
	cmd := &cobra.Command{
		Use:   "expand TOPIC",
		Short: "Add queues to a topic, also at new brokers",
		Long: "Increase the number of queues that a topic has at each broker. Brokers of the cluster that do not\n" +
			"have the topic get it.\n\n" +
			"Every consumer group gets an offset in the new queues before producers can write to them, so no\n" +
			"group misses a message. Ordered messages with the same key may go to another queue afterwards.\n\n" +
			"A topic with a deduplication window stays on its broker groups if --queues is given without\n" +
			"--broker.",
		Example: "  goddard topic expand orders --queues 16\n" +
			"  goddard topic expand orders                # at new brokers only",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			changes, warnings, err := clusteradmin.PlanExpand(cmd.Context(), a, f.Target, args[0], f.queues)
			if err != nil {
				return f.Explain(err)
			}
			warnings.Notify(a)
			if f.dryRun {
				if err := clusteradmin.CheckQueueLimit(cmd.Context(), a, args[0], changes); err != nil {
					return f.Explain(err)
				}
				return f.report(cmd, "would be expanded", args[0], changes)
			}
			if _, err := clusteradmin.Expand(cmd.Context(), a, args[0], changes); err != nil {
				return f.Explain(err)
			}
			return f.report(cmd, "expanded", args[0], changes)
		},
	}
	f.addTo(cmd, "new number of queues per broker (default: the highest that the topic has at any broker)")
	return cmd
}
