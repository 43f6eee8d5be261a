// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/bench/verify"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

const benchVerifyHelp = `Send and consume numbered messages on temporary topics, while you restart servers or cut connections.
Some transactions are rolled back, and some are left to the broker's check. At the end, read the topics
again, which finds messages that disappeared after their delivery, and delete them. This also works with
RocketMQ's brokers.

Ctrl-C ends the sending, and the check goes on. A second Ctrl-C leaves the topics and groups behind.

The result has a row for each kind of message. A star marks the columns that fail the run:
  ACKNOWLEDGED     successful sends, and committed transactions
  FAILED           sends that were refused, or whose outcome is unknown
  LOST *           acknowledged messages that were not delivered, or are no longer stored
  REPEATED         further deliveries of a message
  REORDERED *      acknowledged ordered messages that first arrived after a later one
  EARLY *          timed messages that came before their delay of 5 s; fails beyond --early-tolerance
  UNEXPECTED *     damaged or foreign messages, and those of uncommitted transactions
  SEND PAUSE       the longest time between two acknowledgements in one queue
  DELIVERY PAUSE   the longest time between two new messages from one queue

The pauses are those of the Go client with its defaults. Other clients can wait longer. --output json adds
the queue and the time of each pause.

A message counts as not delivered only after all queues of its topic have worked for --wait. The result is
"inconclusive" if a queue stays down for that time or cannot be read from its beginning, or if faults split
the numbers of one kind into 250,000 ranges. The exit code is 0 only if the result is "passed" and the
cleanup has succeeded.

For a valid result:
  - Keep --duration shorter than the retention time.
  - Keep --wait longer than transactionTimeOut plus transactionCheckInterval.
  - Give a high --rate more --queues, because each queue has one send at a time.
  - Drain no broker group during the run.
  - With RocketMQ 5, keep --early-tolerance at timerPrecisionMs or above.
  - With RocketMQ 4, keep delay level 2 at 5 s.

The user needs the rights Create, Get, Pub, Sub and Delete on Topic:goddard-verify-* and
Group:goddard-verify-*. A user who is confined to a namespace needs the role admin for the cleanup.`

func newBenchVerify() *cobra.Command {
	c := verify.DefaultConfig()
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check that no message is lost while servers fail",
		Long:  benchVerifyHelp,
		Example: "  goddard bench verify\n" +
			"  goddard bench verify --duration 24h --progress 1m --output json\n" +
			"  goddard bench verify --kinds plain,ordered --rate 2000 --queues 8",
		RunE: func(cmd *cobra.Command, _ []string) error { return runBenchVerify(cmd, &f, c) },
	}
	f.AddWithoutBroker(cmd, "text", "json")
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.DurationVar(&c.Duration, "duration", c.Duration, "how long to send; 0 means until interrupted")
	flags.StringSliceVar(&c.Kinds, "kinds", c.Kinds, "kinds of messages to check")
	flags.IntVar(&c.Rate, "rate", c.Rate, "maximum number of messages per second of each kind")
	flags.IntVar(&c.Queues, "queues", c.Queues, "number of queues of each topic per broker group")
	flags.DurationVar(&c.Wait, "wait", c.Wait, "how long to wait for the cluster to work, and then for missing messages")
	flags.DurationVar(&c.EarlyTolerance, "early-tolerance", c.EarlyTolerance, "how early a timed message may arrive")
	flags.DurationVar(&c.Progress, "progress", c.Progress, "interval between progress lines; 0 turns them off")
	flags.BoolVar(&c.Keep, "keep", c.Keep, "do not delete the topics and groups")
	command.AddNamespace(cmd)
	return cmd
}

func runBenchVerify(cmd *cobra.Command, f *command.ClusterFlags, c verify.Config) error {
	if err := c.Validate(); err != nil {
		return err
	}
	c.Namespace = command.NamespaceOf(cmd)
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()
	cluster := verify.Cluster{Admin: a, Target: f.Target, Option: f.Option()}
	report, err := verify.Run(cmd.Context(), c, cluster, cmd.ErrOrStderr())
	err = command.WithRights(err, "Create, Get, Pub, Sub and Delete on the topics and groups goddard-verify-*")
	switch {
	case report == nil:
		return f.Explain(err)
	case f.Output.Value == "json":
		return errors.Join(err, render.PrintJSON(cmd.OutOrStdout(), report))
	}
	return errors.Join(err, report.WriteText(cmd.OutOrStdout()))
}
