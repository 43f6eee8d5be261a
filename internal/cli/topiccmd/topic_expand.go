// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// queuesFlags holds the flags of topic expand and topic shrink.
type queuesFlags struct {
	command.ClusterFlags
	queues  int32
	dryRun  bool
	confirm command.Confirmation
}

func (f *queuesFlags) addTo(cmd *cobra.Command, usage string) {
	f.ClusterFlags.AddTo(cmd)
	cmd.Flags().Int32VarP(&f.queues, "queues", "q", 0, usage)
	command.DryRunFlag(cmd, &f.dryRun)
	f.confirm.AddForcing(cmd, "make the change even if it can put an ordered topic out of order, or hides a topic's history")
}

// accept returns the plan of a change if it may be applied. A dry run asks nobody, and fails where a script would.
func (f *queuesFlags) accept(cmd *cobra.Command, a *admin.Conn, what change.Change, question string) (*change.Plan, error) {
	plan, err := f.confirm.Plan(cmd, a, f.Target, what)
	if err != nil {
		return nil, f.Explain(err)
	}
	unseen := plan.Costs()
	if f.dryRun {
		err = command.Unasked(cmd, plan)
	} else {
		unseen, err = f.confirm.Settle(cmd, plan, question)
	}
	if err != nil {
		return nil, f.Explain(err)
	}
	unseen.Notify(a)
	return plan, nil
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
	var settle time.Duration
	cmd := &cobra.Command{
		Use:   "expand TOPIC",
		Short: "Add queues to a topic, also at new brokers",
		Long: "Increase the number of queues that a topic has at each broker. A topic with fewer broker groups than\n" +
			"--groups gets further ones, which are chosen as by 'goddard topic create'. Without --queues and\n" +
			"--groups, it gets all broker groups of the cluster.\n\n" +
			"Every consumer group gets an offset in the new queues before producers can write to them, so no\n" +
			"group misses a message.\n\n" +
			"An ordered topic on one broker group keeps its order for orderly groups if --queues is a multiple\n" +
			"of its queues. The new queues take messages after --settle. The command waits only for an earlier\n" +
			"growth. Other changes of an ordered topic need your consent, unless it is idle and consumed. A topic\n" +
			"that a group reads in order counts as ordered. A compacted topic with values always needs consent.\n\n" +
			"An ordered topic, and one with a deduplication window, stays on its broker groups if --queues is\n" +
			"given without --broker.",
		Example: "  goddard topic expand orders --queues 16\n" +
			"  goddard topic expand orders --groups 6\n" +
			"  goddard topic expand orders                # at all brokers that lack it",
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := protocol.ParseSettle(settle.String()); err != nil {
				return command.Usagef("--settle: %v", err)
			}
			if err := clusteradmin.CheckQueueCount(f.queues); err != nil {
				return err
			}
			if err := checkGroupsFlag(cmd, &f.ClusterFlags); err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			if !f.dryRun && f.queues > 0 {
				if err := awaitGrowth(cmd, a, f.Target, args[0], f.queues); err != nil {
					return err
				}
			}
			expand := &change.Expand{Topic: args[0], Queues: f.queues, Settle: settle}
			plan, err := f.accept(cmd, a, expand, "Add the queues to topic "+args[0]+"?")
			if err != nil {
				return err
			}
			if plan.Warnings.First(safety.Growth) != nil && settle <= protocol.DefaultSettle/2 {
				a.Notice("a producer that takes longer than %s to refresh its route can break the order; clients take 30s by default", settle)
			}
			if f.Target.TopicGroups > 0 {
				masters, err := a.Masters(cmd.Context(), f.Target)
				if err != nil {
					return f.Explain(err)
				}
				noticeFewerGroups(a, &f.ClusterFlags, args[0], len(masters))
			}
			changes := expand.Steps
			if f.dryRun {
				if err := clusteradmin.CheckQueueLimit(cmd.Context(), a, args[0], changes); err != nil {
					return f.Explain(err)
				}
				return f.report(cmd, "would be expanded", args[0], changes)
			}
			if _, err := plan.Apply(cmd.Context()); err != nil {
				return f.Explain(err)
			}
			return f.report(cmd, "expanded", args[0], changes)
		},
	}
	f.addTo(cmd, "new number of queues per broker (default: the highest that the topic has at any broker)")
	addGroupsFlag(cmd, &f.ClusterFlags, "new `number` of broker groups of the topic (default: at least 3 with --queues, otherwise all)")
	cmd.Flags().DurationVar(&settle, "settle", protocol.DefaultSettle,
		"how long the old queues of an ordered topic take all messages; must exceed the producers' pollNameServerInterval")
	return cmd
}
