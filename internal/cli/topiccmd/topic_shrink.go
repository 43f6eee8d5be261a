// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

func newTopicShrink() *cobra.Command {
	var f queuesFlags
	var settle command.Settling
	cmd := &cobra.Command{
		Use:   "shrink TOPIC --queues NUMBER",
		Short: "Remove queues from a topic when they are consumed",
		Long: "Reduce the number of queues that a topic has at each broker, in two phases. First, producers stop\n" +
			"writing to the queues with the highest numbers. The command waits until every consumer group has\n" +
			"consumed them, and then removes them.\n\n" +
			"After Ctrl-C, the queues remain readable. Run the command again to continue. If a group is no longer\n" +
			"used, delete it, or let it skip the messages with 'goddard offset skip'.\n\n" +
			"The keys of an ordered topic go to other queues. That needs your consent, unless it is idle and consumed.\n" +
			"So does the loss of tiered messages, and of those within the topic's own retention time.",
		Example: "  goddard topic shrink orders --queues 4",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := clusteradmin.CheckQueuesLeft(args[0], f.queues); err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			ctx, topic := cmd.Context(), args[0]
			shrink := &change.Shrink{Topic: topic, Queues: f.queues}
			plan, err := f.accept(cmd, a, shrink, "Remove the queues from topic "+topic+"?")
			if err != nil {
				return err
			}
			changes := shrink.Steps
			if f.dryRun {
				return f.report(cmd, "would be shrunk", topic, changes)
			}
			if _, err := plan.Apply(ctx); err != nil {
				return f.Explain(err)
			}
			stopped := time.Now()
			err = command.WaitWhile(cmd, "waiting, because ", func() error {
				if time.Since(stopped) < settle.Time { // their sends to a removed queue would fail
					return command.WaitFor(errors.New("producers may not know the change yet"))
				}
				err := clusteradmin.RemoveQueues(ctx, a, topic, changes, settle.Time)
				if notYet, ok := errors.AsType[*clusteradmin.NotEmptyError](err); ok {
					return command.WaitFor(notYet)
				}
				return err
			})
			if errors.Is(err, context.Canceled) {
				return errors.New("interrupted: producers no longer write to the queues, which remain readable; to continue, run the command again")
			}
			if _, partial := errors.AsType[*admin.PartialError](err); partial {
				return fmt.Errorf("%w\nProducers no longer write to the queues. To complete their removal, run the command again", f.Explain(err))
			}
			if err != nil {
				return f.Explain(err)
			}
			return f.report(cmd, "shrunk", topic, changes)
		},
	}
	f.addTo(cmd, "new number of queues per broker")
	settle.AddTo(cmd)
	return cmd
}
