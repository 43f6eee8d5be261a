// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func NewBrokerDrain() *cobra.Command {
	var f command.ClusterFlags
	var undo, force bool
	var settle command.Settling
	cmd := &cobra.Command{
		Use:   "drain [BROKER]",
		Short: "Empty a broker before it is stopped for good",
		Long: "Stop producers from writing to a broker, and wait until consumers have consumed everything that the\n" +
			"broker stores: messages, retries, delayed and timed messages, and pending transactions. Then the\n" +
			"broker can be removed without losing a message.\n\n" +
			"The broker keeps this state after a restart (brokerPermission=4). --undo ends it. After Ctrl-C, the\n" +
			"broker stays read-only. Run the command again to continue waiting. Dead letters are not counted: see\n" +
			"'goddard dlq list'.\n\n" +
			"The command is refused while an ordered topic of the broker is in use, unless --force is given.\n" +
			"The same holds for a topic that a group reads in order, and for a compacted topic with values.\n\n" +
			"With --undo, " + command.OptionalBroker,
		Example: "  goddard broker drain broker-b\n  goddard broker drain broker-b --undo",
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := f.Broker(cmd.Context(), args)
			if err != nil {
				return err
			}
			if !slices.Contains(args, name) && !undo {
				return command.Usagef("%s is the only broker group, so all sends would fail: give its name to drain it anyway", name)
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			masters, err := a.Masters(cmd.Context(), admin.Target{Cluster: f.Target.Cluster, Broker: name})
			if err != nil {
				return f.Explain(err)
			}
			if keyed, _ := clusteradmin.KeyedTopicsAt(cmd.Context(), a, masters[0]); len(keyed) > 0 { // the user may lack the right
				cmd.PrintErrf("keys of these topics go to other queues: %s\n", admin.FirstOf(keyed))
			}
			if !undo {
				warnOfHistory(cmd.Context(), a, masters[0])
			}
			err = clusteradmin.SetBrokerWritable(admin.Force(cmd.Context(), force), a, masters[0], undo)
			if err == nil && undo {
				return reportBroker(cmd, f.Output.Value, masters[0], "writable", "producers can write to it again")
			}
			if err == nil {
				err = drain(cmd, a, masters[0], settle.Time)
			}
			if errors.Is(err, context.Canceled) && !undo {
				return errors.New("interrupted: the broker remains without producers; run the command again to continue, or with --undo")
			}
			if err != nil {
				return f.Explain(err)
			}
			return reportBroker(cmd, f.Output.Value, masters[0], "drained", "it has nothing to deliver and can be stopped")
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	settle.AddTo(cmd)
	cmd.Flags().BoolVar(&undo, "undo", false, "let producers write to the broker again")
	cmd.Flags().BoolVar(&force, "force", false, "drain the broker even if that can put the messages of an ordered topic out of order")
	return cmd
}

// reportBroker prints that a broker has a new state.
func reportBroker(cmd *cobra.Command, format string, b admin.Broker, state, text string) error {
	if format == "json" {
		return command.ReportDone(cmd, "json", state, b.Name, []admin.Broker{b}, "")
	}
	_, err := render.Fprintf(cmd.OutOrStdout(), "%s: %s\n", b, text)
	return err
}

// drain waits until a broker has nothing to deliver and has stored nothing for the time quiet.
func drain(cmd *cobra.Command, a *admin.Conn, b admin.Broker, quiet time.Duration) error {
	var d draining
	return command.WaitWhile(cmd, "waiting for ", func() error { return d.check(cmd.Context(), a, b, quiet) })
}

// draining is what a broker had stored at the last check, and since when.
type draining struct {
	stored int64
	since  time.Time
}

// check returns a waiting error until the broker is drained.
func (d *draining) check(ctx context.Context, a *admin.Conn, b admin.Broker, quiet time.Duration) error {
	r, err := clusteradmin.ReadRemaining(ctx, a, b)
	if err != nil {
		return err
	}
	if n := r.Other[protocol.PendingCompacted]; n > 0 {
		return fmt.Errorf("%s has %d %s, which never expire, and remains without producers (see --undo): copy these topics with 'goddard topic export --latest', "+
			"delete them with 'goddard topic delete --broker %s', and run the command again", b, n, protocol.PendingCompacted, b.Name)
	}
	if r.Stored != d.stored || d.since.IsZero() {
		d.stored, d.since = r.Stored, time.Now()
	}
	switch {
	case !r.Empty():
		return command.WaitFor(errors.New(remainingText(r)))
	case time.Since(d.since) < quiet:
		return command.WaitFor(errors.New("producers to use other brokers"))
	}
	return nil
}

func remainingText(r *clusteradmin.Remaining) string {
	var parts []string
	for _, g := range slices.Sorted(maps.Keys(r.Unread)) {
		u, note := r.Unread[g], ""
		if u.Members == 0 {
			note = ", but no members"
		}
		parts = append(parts, fmt.Sprintf("group %s (%s to consume%s)", g, render.Counted(u.Messages, "message"), note))
	}
	for _, p := range []struct {
		n    int64
		what string
	}{{r.Delayed, "delayed message"}, {r.Timers, "timed message"}, {r.Transactions, "pending transaction"}} {
		if p.n > 0 {
			parts = append(parts, render.Counted(p.n, p.what))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Other)) {
		parts = append(parts, fmt.Sprintf("%d %s", r.Other[name], name))
	}
	return strings.Join(parts, ", ")
}
