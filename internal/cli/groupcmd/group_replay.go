// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/replay"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// replayFlags holds the flags of the command group replay.
type replayFlags struct {
	command.ClusterFlags
	confirm           command.Confirmation
	from, until, next string
	dryRun            bool
	replay            replay.Replay
}

func newGroupReplay() *cobra.Command {
	var f replayFlags
	cmd := &cobra.Command{
		Use:   "replay GROUP --from TIME",
		Short: "Send a group again what it has consumed in some time",
		Long: "Send a consumer group copies of all messages that it has consumed between two times, however long they had\n" +
			"waited before. Retries are included, and the group's filter applies. The copies go through the group's retry\n" +
			"topic, so new messages keep flowing, and other groups receive nothing. A copy has the id of its original.\n\n" +
			"The brokers know the times to about 15 s for the last day, and less exactly before. So the replay may also\n" +
			"include messages from shortly before and after. If history or messages are missing, the plan says so, and\n" +
			"needs confirmation. After Ctrl-C or a failure, the command prints how to continue.\n\n" +
			"Orderly groups, Kafka's groups, lite pull consumers and broadcasting groups cannot take copies. The command\n" +
			"refuses them, and prints an 'offset reset' that goes back far enough, if there is one.",
		Example: "  goddard group replay billing --from \"2027-01-05 10:52\" --until \"2027-01-05 10:56\"\n" +
			"  goddard group replay billing --from 30m --topic orders --rate 200 --dry-run",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(args[0], time.Now()); err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			return f.run(cmd, a)
		},
	}
	f.AddTo(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "", "first time of consumption: a time (2027-01-05T10:52:00, @MILLISECONDS) or a duration before now (10m)")
	flags.StringVar(&f.until, "until", "", "last time of consumption, like --from (default: now)")
	flags.StringVar(&f.replay.Topic, "topic", "", "only the messages of this topic, with their retries")
	flags.Float64Var(&f.replay.Rate, "rate", 0, "maximum number of messages per second (default: no limit)")
	flags.StringVar(&f.next, "continue", "", "the place at which an interrupted replay has stopped, as it was printed")
	flags.BoolVarP(&f.confirm.Yes, "yes", "y", false,
		"do not ask for confirmation; without a terminal, this is needed if the replay would be incomplete")
	command.DryRunFlag(cmd, &f.dryRun)
	return cmd
}

// check completes f.replay from the flags.
func (f *replayFlags) check(group string, now time.Time) (err error) {
	r := &f.replay
	r.Group = group
	if r.From, r.Until, err = command.ParseBounds(f.from, f.until, textvalue.Clock{Now: now}); err != nil {
		return err
	}
	if r.Until.IsZero() || r.Until.After(now) { // A continued replay must not get newer messages.
		r.Until = now
	}
	switch {
	case r.From.IsZero():
		return errors.New("no time selected: use --from")
	case r.From.After(now):
		return fmt.Errorf("--from %s: %s is in the future", f.from, r.From.Local().Format(time.RFC3339))
	case r.Rate < 0 || math.IsNaN(r.Rate):
		return fmt.Errorf("--rate=%g: must be above 0", r.Rate)
	}
	r.Next, err = replay.ParseCursor(f.next)
	return err
}

// replayLine is the JSON form of the result.
type replayLine struct {
	Group    string    `json:"group"`
	From     time.Time `json:"from"`
	Until    time.Time `json:"until"`
	Selected int64     `json:"selected"` // is counted without the group's filter
	Sent     int       `json:"sent"`
	Failed   int       `json:"failed"`
	Continue string    `json:"continue,omitempty"` // the value for --continue
	DryRun   bool      `json:"dryRun"`
}

func (f *replayFlags) run(cmd *cobra.Command, a *admin.Conn) error {
	r := &f.replay
	explain := func(err error) error { return command.WithRights(f.Explain(err), ReplayRights) }
	plan, err := f.confirm.Plan(cmd, a, f.Target, r)
	if err != nil {
		return explain(err)
	}
	show := func() error { return command.Preview(cmd, f.Output.Value, plan) }
	if f.dryRun {
		if err := show(); err != nil {
			return err
		}
		return f.printResult(cmd, messageadmin.ResendSummary{})
	}
	if err := f.confirm.SettleOrShow(cmd, plan, "Replay these messages?", show); err != nil {
		return explain(err)
	}
	if _, err := plan.Apply(cmd.Context()); err != nil {
		return explain(err)
	}
	summary, err := f.send(cmd, a)
	printErr := f.printResult(cmd, summary)
	switch {
	case err != nil:
		return f.stopped(explain(err), summary)
	case summary.Failed > 0:
		return fmt.Errorf("%s could not be replayed", render.Counted(int64(summary.Failed), "message"))
	}
	return printErr
}

// send sends the copies, and shows its progress and the messages that fail.
func (f *replayFlags) send(cmd *cobra.Command, a *admin.Conn) (messageadmin.ResendSummary, error) {
	var done atomic.Int64
	bar := render.StartProgress(cmd, "replaying")
	defer bar.Stop()
	bar.SetText(func() string { return fmt.Sprintf("replaying: %d of at most %d messages", done.Load(), f.replay.Total) })
	return f.replay.Send(cmd.Context(), a, nil, func(m messageadmin.Resent) error {
		done.Add(1)
		if m.Err == nil {
			return nil
		}
		return bar.Above(func() error {
			_, err := render.Fprintf(cmd.ErrOrStderr(), "goddard: message %s was NOT replayed: %v\n", m.ID(), m.Err)
			return err
		})
	})
}

func (f *replayFlags) printResult(cmd *cobra.Command, s messageadmin.ResendSummary) (err error) {
	r := &f.replay
	out := cmd.OutOrStdout()
	switch {
	case f.Output.Value == "json":
		line := replayLine{Group: r.Group, From: r.From, Until: r.Until, Selected: r.Total, Sent: s.Sent, Failed: s.Failed, DryRun: f.dryRun}
		if len(s.Next) > 0 {
			line.Continue = r.Next.String()
		}
		return render.PrintJSON(out, line)
	case r.Total == 0:
		_, err = render.Fprintf(out, "Group %s: %s\n", r.Group, r.Nothing())
	case f.dryRun:
		_, err = render.Fprintln(out, "dry run: nothing was sent")
	default:
		_, err = render.Fprintf(out, "Group %s: %s replayed\n", r.Group, render.Counted(int64(s.Sent), "message"))
	}
	return err
}

// stopped returns the error of an incomplete replay, with the command that continues it.
func (f *replayFlags) stopped(cause error, s messageadmin.ResendSummary) error {
	r := &f.replay
	what := cause.Error()
	if errors.Is(cause, context.Canceled) {
		what = "interrupted"
	}
	if s.Unknown {
		what += fmt.Sprintf("; %s may then arrive twice", render.Counted(int64(s.InDoubt), "message"))
	}
	next := fmt.Sprintf("goddard group replay %s --from @%d --until @%d", admin.ShellWord(r.Group), r.From.UnixMilli(), r.Until.UnixMilli())
	for _, flag := range [][2]string{{"topic", r.Topic}, {"cluster", f.Target.Cluster}, {"broker", f.Target.Broker}} {
		if flag[1] != "" {
			next += " --" + flag[0] + " " + admin.ShellWord(flag[1])
		}
	}
	if r.Rate > 0 {
		next += fmt.Sprintf(" --rate %g", r.Rate)
	}
	return fmt.Errorf("%s; to continue: %s --continue %s", what, next, admin.ShellWord(r.Next.String()))
}
