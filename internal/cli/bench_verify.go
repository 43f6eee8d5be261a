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

func newBenchVerify() *cobra.Command {
	c := verify.DefaultConfig()
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check that no message is lost while servers fail",
		Long: "Send and consume numbered messages on temporary topics, while you restart servers or cut connections.\n" +
			"At the end, read the topics again, and delete them. The result shows lost, repeated, reordered and early\n" +
			"messages, and the longest pauses. This also works with RocketMQ's brokers.\n\n" +
			"Ctrl-C ends the sending, and the check goes on. A second Ctrl-C leaves the topics and groups behind.\n\n" +
			"The exit code is 1 after a lost, reordered, unexpected or too early message, and if the topics cannot\n" +
			"be read or deleted at the end. Failed sends and repeated messages do not change the exit code.",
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
