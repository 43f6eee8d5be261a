// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/bench"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func newBench() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure the speed of brokers, or check them during failures",
		Long: "Send or read messages as fast as possible, and measure throughput and latency. This works with every\n" +
			"broker that speaks the RocketMQ protocol. The progress goes to standard error, one line per second,\n" +
			"and the result to standard output. Ctrl-C ends the run early; the result then covers the time until\n" +
			"Ctrl-C.\n\n" +
			"'produce' and 'consume' use the masters of the start, and do not look for new ones. To see\n" +
			"what clients notice when a master changes, use 'goddard bench verify'.",
	}
	cmd.AddCommand(newBenchProduce(), newBenchConsume(), newBenchVerify())
	return cmd
}

func newBenchProduce() *cobra.Command {
	c := bench.DefaultProduceConfig()
	var to command.Connection
	var output render.Format
	cmd := &cobra.Command{
		Use:   "produce [TOPIC]",
		Short: "Send messages as fast as possible, or at a fixed rate",
		Long: "Send messages to a topic. The topic is created if it does not exist.\n\n" +
			"Without --rate, each connection has --depth requests in flight and sends the next one after each\n" +
			"response. With --rate, messages are sent on a schedule, and latency is measured from the scheduled\n" +
			"time. It therefore includes the time that a message waits because the broker is slow.\n\n" +
			"With --transactions, latency includes the send and the commit. RocketMQ's own clients do not wait\n" +
			"for the response to the commit; this command always does, so that results are comparable.",
		Example: "  goddard bench produce\n" +
			"  goddard bench produce orders --connections 8 --depth 64 --size 512 --duration 1m\n" +
			"  goddard bench produce --rate 20000 --warm-up 5s --output json\n" +
			"  goddard bench produce --transactions\n" +
			"  goddard bench produce --delay 1h --delay-spread 48h\n" +
			"  goddard bench produce --broker 127.0.0.1:10911 --batch 16",
		RunE: func(cmd *cobra.Command, args []string) error {
			topicArg(&c.Target, args)
			c.NameServers, c.TLS, c.Credentials = to.NameServers, to.TLS, to.Credentials
			if err := c.Validate(); err != nil {
				return err
			}
			command.BeginWork(cmd)
			r, err := bench.RunProduce(cmd.Context(), c, cmd.ErrOrStderr())
			return printBench(cmd, &output, &r, to.Explain(err))
		},
	}
	benchFlags(cmd, &to, &c.Target)
	flags := cmd.Flags()
	flags.IntVar(&c.Depth, "depth", c.Depth, "requests in flight per connection")
	flags.IntVar(&c.Size, "size", c.Size, "size of a message body in bytes")
	flags.IntVar(&c.Batch, "batch", c.Batch, "messages per request")
	flags.Float64Var(&c.Rate, "rate", c.Rate, "messages per second over all connections (default: as many as possible)")
	flags.IntVar(&c.Keys, "keys", c.Keys, "number of different keys; with 0, messages have no key")
	flags.IntVar(&c.Tags, "tags", c.Tags, "number of different tags; with 0, messages have no tag")
	flags.IntVar(&c.Properties, "properties", c.Properties, "number of additional properties per message")
	flags.BoolVar(&c.NoWait, "no-wait", c.NoWait, "request a response before the message is on disk and on replicas")
	flags.BoolVar(&c.Transactions, "transactions", c.Transactions, "send each message as a half message and commit it; this counts as one message")
	flags.DurationVar(&c.Delay, "delay", c.Delay, "deliver the messages after this time")
	flags.DurationVar(&c.DelaySpread, "delay-spread", c.DelaySpread, "distribute the delivery times evenly over this time after --delay")
	flags.StringVar(&c.Group, "group", c.Group, "producer group")
	output.AddTo(cmd, "text", "json")
	return cmd
}

func newBenchConsume() *cobra.Command {
	c := bench.DefaultConsumeConfig()
	var to command.Connection
	var output render.Format
	cmd := &cobra.Command{
		Use:   "consume [TOPIC]",
		Short: "Read messages as fast as possible",
		Long: "Read all queues of a topic, with one pull request per queue in flight. Reading starts at the first\n" +
			"message, or at the end with --follow. The latency, measured only with --follow, is the time from the\n" +
			"creation of a message to its arrival, by the clocks of the two machines. No offsets are committed.",
		Example: "  goddard bench consume --until-end\n" +
			"  goddard bench consume orders --follow --duration 1m --output json",
		RunE: func(cmd *cobra.Command, args []string) error {
			topicArg(&c.Target, args)
			c.NameServers, c.TLS, c.Credentials = to.NameServers, to.TLS, to.Credentials
			if err := c.Validate(); err != nil {
				return err
			}
			command.BeginWork(cmd)
			r, err := bench.RunConsume(cmd.Context(), c, cmd.ErrOrStderr())
			return printBench(cmd, &output, &r, to.Explain(err))
		},
	}
	benchFlags(cmd, &to, &c.Target)
	flags := cmd.Flags()
	flags.BoolVar(&c.Follow, "follow", c.Follow, "start at the end of each queue and wait for new messages")
	flags.BoolVar(&c.UntilEnd, "until-end", c.UntilEnd, "stop after the messages that exist at the start")
	flags.IntVar(&c.Max, "max", c.Max, "maximum number of messages per pull")
	flags.DurationVar(&c.Hold, "hold", c.Hold, "how long the broker holds a pull that finds no message")
	flags.StringVar(&c.Group, "group", c.Group, "consumer group")
	output.AddTo(cmd, "text", "json")
	return cmd
}

// benchFlags holds the flags of bench produce and bench consume.
func benchFlags(cmd *cobra.Command, to *command.Connection, t *bench.Target) {
	to.AddTo(cmd)
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&t.Broker, "broker", "b", t.Broker, "use only the broker at `HOST:PORT`, without a name server")
	flags.IntVar(&t.Queues, "queues", t.Queues, "number of queues per broker if the topic is created")
	flags.IntVar(&t.Connections, "connections", t.Connections, "number of connections, distributed among the brokers")
	flags.DurationVar(&t.Duration, "duration", t.Duration, "how long to measure; 0 means until interrupted")
	flags.DurationVar(&t.WarmUp, "warm-up", t.WarmUp, "how long to run before measuring")
	flags.DurationVar(&t.Progress, "progress", t.Progress, "interval between progress lines; 0 turns them off")
	flags.BoolVar(&t.Binary, "binary", t.Binary, "send binary request headers instead of JSON headers")
}

func topicArg(t *bench.Target, args []string) {
	if len(args) > 0 {
		t.Topic = args[0]
	}
}

// printBench prints the result, even if the run failed. It returns an error if any message has failed.
func printBench(cmd *cobra.Command, output *render.Format, r *bench.Result, err error) error {
	if r.Kind == "" {
		return err
	}
	write := func() error { return r.WriteText(cmd.OutOrStdout()) }
	if output.Value == "json" {
		write = func() error { return render.PrintJSON(cmd.OutOrStdout(), r) }
	}
	if werr := write(); err == nil && werr != nil {
		return fmt.Errorf("print the result: %w", werr)
	}
	switch {
	case err != nil:
		return err
	case r.Messages == 0 && r.FirstFailure != "":
		return fmt.Errorf("no message succeeded: %s", r.FirstFailure)
	case len(r.Failed) > 0 || r.Lost > 0:
		return fmt.Errorf("not all messages succeeded: %s", cmp.Or(r.FirstFailure, "some got no response"))
	}
	return nil
}
