// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// resendRights names the rights that dlq resend needs.
const resendRights = "Sub on the group and on Group:" + protocol.GroupTools +
	"; also Sub on the topic and List on Group:* for --to-group, or Pub on the topic for --to-topic"

// resendFlags holds the flags of the command dlq resend.
type resendFlags struct {
	command.ClusterFlags
	choice           ChoiceFlags
	all              bool
	toTopic, toGroup bool
	rate             float64
	dryRun           bool
	again            bool
}

func newDLQResend() *cobra.Command {
	var f resendFlags
	cmd := &cobra.Command{
		Use:   "resend GROUP (--all | --id ID | --key KEY | --offset PLACE | --from FROM) (--to-group | --to-topic)",
		Short: "Send dead letters of a group again",
		Long: "Send copies of a consumer group's dead letters, and print the position of each copy.\n\n" +
			"With --to-group, only this group receives the copies, through its retry topic. With --to-topic, the\n" +
			"copies go to the original topic, and every group receives them. The number of attempts starts again\n" +
			"at 0. A copy has the same body, tag, keys, flag, application properties and unique id;\n" +
			"DLQ_ORIGIN_TOPIC and DLQ_ORIGIN_MESSAGE_ID contain its origin.\n\n" +
			"Dead letters are not deleted, but Goddard's brokers store which ones were resent. The command leaves\n" +
			"those out, unless --again is given. Messages that become dead letters while the command runs are not\n" +
			"resent. Java brokers store nothing: there, select newer dead letters with the --from option that the\n" +
			"command prints at its end.\n\n" +
			"If a broker refuses a copy, for example because the topic was deleted, the command reports this and\n" +
			"continues. If a broker does not respond, or after Ctrl-C, the command stops and prints how to\n" +
			"continue. If a broker group is down, the command resends the dead letters of the others, and then\n" +
			"fails. It is refused while another command or a console is resending any of the same dead letters.",
		Example: "  goddard dlq resend billing --key order-4711 --to-group\n" +
			"  goddard dlq resend billing --all --to-group --rate 50\n" +
			"  goddard dlq resend billing --id 7F0000010EBB18B4AAC216E8B7B10000 --to-topic\n" +
			"  goddard dlq resend billing --from 2h --to-group --dry-run",
		RunE: func(cmd *cobra.Command, args []string) error {
			sel, err := f.check(time.Now())
			if err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			return command.WithRights(f.run(cmd, a, args[0], sel), resendRights)
		},
	}
	f.AddTo(cmd)
	f.choice.addTo(cmd)
	flags := cmd.Flags()
	flags.BoolVar(&f.all, "all", false, "resend all dead letters")
	flags.BoolVar(&f.toGroup, "to-group", false, "send to this group only")
	flags.BoolVar(&f.toTopic, "to-topic", false, "send to the original topics, for all groups")
	flags.Float64Var(&f.rate, "rate", 0, "maximum number of messages per second (default: no limit)")
	flags.BoolVar(&f.again, "again", false, "also send dead letters that were resent before")
	flags.BoolVar(&f.dryRun, "dry-run", false, "print what would be sent, without sending")
	return cmd
}

func (f *resendFlags) check(now time.Time) (*messageadmin.Selection, error) {
	sel, err := f.choice.Selection(now)
	chosen := sel.ID != "" || sel.Key != "" || len(sel.Only) > 0 || len(sel.From) > 0 || !sel.Since.IsZero() || !sel.Until.IsZero()
	switch {
	case err != nil:
		return nil, err
	case !chosen && !f.all:
		return nil, errors.New("no dead letters selected: use --id, --key, --offset, --from, --until or --all")
	case chosen && f.all:
		return nil, errors.New("--all cannot be used together with --id, --key, --offset, --from or --until")
	case f.toTopic == f.toGroup:
		return nil, errors.New("use either --to-group (this group only) or --to-topic (all groups of the topic)")
	case f.rate < 0 || math.IsNaN(f.rate):
		return nil, fmt.Errorf("--rate=%g: must be above 0", f.rate)
	}
	return &sel, nil
}

func (f *resendFlags) run(cmd *cobra.Command, a *admin.Conn, group string, sel *messageadmin.Selection) error {
	ctx := cmd.Context()
	d, err := groupadmin.ReadDeadLetters(ctx, a, f.Target, group)
	missed, err := messageadmin.Unreached(ctx, a, f.Target, protocol.DeadLetterTopic(group), d.Spans, err)
	if err != nil {
		return f.Explain(err)
	}
	err = f.resend(cmd, a, d, sel)
	named := len(sel.Only) > 0 || len(sel.From) > 0 || sel.ID != ""
	if missed == nil || (named && err == nil) {
		return err
	}
	return errors.Join(err, fmt.Errorf("the resend is incomplete, so repeat it later with --broker "+
		"for each broker group that it has not reached: %w", missed))
}

// resend sends the selected dead letters of the brokers that have answered.
func (f *resendFlags) resend(
	cmd *cobra.Command, a *admin.Conn, d *groupadmin.DeadLetters, sel *messageadmin.Selection,
) error {
	ctx := cmd.Context()
	group := d.Group
	spans, err := messageadmin.Narrow(ctx, a, d, sel)
	if err != nil {
		return f.Explain(err)
	}
	if sel.ID != "" {
		if spans, err = f.newest(cmd, a, group, spans, sel); err != nil {
			return f.Explain(err)
		}
	}
	job := &messageadmin.ResendJob{Group: group, Spans: spans, Choice: *sel, ToTopic: f.toTopic, Rate: f.rate, DryRun: f.dryRun, Again: f.again}
	summary, err := messageadmin.Resend(ctx, a, job, func(r messageadmin.Resent) error { return f.report(cmd, &r) })
	if err == nil && sel.Key != "" && summary.Sent+summary.Failed+summary.Skipped == 0 {
		return fmt.Errorf("group %s has no selected dead letter with the key %s", group, sel.Key)
	}
	return f.outcome(cmd, job, summary, err)
}

// newest selects the newest dead letter with the id. There are several if a message was resent and failed again.
func (f *resendFlags) newest(cmd *cobra.Command, a *admin.Conn, group string, spans []topicadmin.QueueSpan, sel *messageadmin.Selection) ([]topicadmin.QueueSpan, error) {
	var span *topicadmin.QueueSpan
	var found *messageadmin.Stored
	count := 0
	for i := range spans {
		for m, err := range sel.Messages(cmd.Context(), a, spans[i:i+1], nil) {
			if err != nil {
				return nil, err
			}
			count++
			if found == nil || m.StoreTimestamp >= found.StoreTimestamp {
				span, found = &spans[i], m
			}
		}
	}
	if found == nil {
		return nil, fmt.Errorf("group %s has no selected dead letter with the id %s", group, sel.ID)
	}
	if count > 1 && f.Output.Value == "text" {
		if _, err := render.Fprintf(cmd.OutOrStdout(), "%s became a dead letter %d times; only the last one is used:\n", sel.ID, count); err != nil {
			return nil, err
		}
	}
	one := *span
	one.First, one.End = found.QueueOffset, found.QueueOffset+1
	return []topicadmin.QueueSpan{one}, nil
}

// resentLine is the JSON form of the result for one dead letter.
type resentLine struct {
	Broker   string `json:"broker"`
	Queue    int32  `json:"queue"`
	Offset   int64  `json:"offset"`
	ID       string `json:"id"`
	Topic    string `json:"topic"`
	Done     string `json:"done"` // resent, failed, would be resent
	ToBroker string `json:"toBroker,omitempty"`
	ToQueue  *int32 `json:"toQueue,omitempty"`
	ToOffset *int64 `json:"toOffset,omitempty"`
	Warning  string `json:"warning,omitempty"`
	Error    string `json:"error,omitempty"`
}

func (f *resendFlags) report(cmd *cobra.Command, r *messageadmin.Resent) error {
	line := resentLine{Broker: r.Broker, Queue: r.QueueID, Offset: r.QueueOffset, ID: r.ID(), Topic: r.Topic, Done: "resent"}
	text := fmt.Sprintf("%s  %s  resent to %s", r.Place(), r.ID(), r.Topic)
	if f.toGroup {
		text += " for this group only"
	}
	switch {
	case r.Err != nil:
		line.Done, line.Error = "failed", r.Err.Error()
		text = fmt.Sprintf("%s  %s  NOT resent: %v", r.Place(), r.ID(), r.Err)
	case f.dryRun:
		line.Done = "would be resent"
		text = strings.Replace(text, "resent to", "would be resent to", 1)
	default:
		line.ToBroker, line.ToQueue, line.ToOffset = r.To.Broker, &r.To.QueueID, &r.To.Offset
		text += "  " + r.To.String()
	}
	if r.Code != protocol.Success {
		line.Warning = protocol.ResponseName(r.Code)
		text += "  stored, but " + line.Warning
	}
	if f.Output.Value == "json" {
		return render.PrintJSON(cmd.OutOrStdout(), line)
	}
	_, err := render.Fprintln(cmd.OutOrStdout(), text)
	return err
}

// outcome prints a summary and the command that continues an incomplete job.
func (f *resendFlags) outcome(cmd *cobra.Command, job *messageadmin.ResendJob, s messageadmin.ResendSummary, err error) error {
	verb := "resent"
	if f.dryRun {
		verb = "would be resent"
	}
	if f.Output.Value == "text" {
		if _, failed := render.Fprintf(cmd.OutOrStdout(), "%s %s; the originals remain until retention removes them\n",
			render.Counted(int64(s.Sent), "dead letter"), verb); failed != nil {
			err = errors.Join(err, failed)
		}
	}
	if s.Skipped > 0 {
		_, _ = render.Fprintf(cmd.ErrOrStderr(), "goddard: %s left out as resent before; --again sends all\n", render.Counted(int64(s.Skipped), "dead letter"))
	}
	if err == nil && f.Output.Value == "text" && !f.dryRun && !single(job) && job.Choice.Key == "" && s.Sent > 0 {
		if _, err := render.Fprintf(cmd.OutOrStdout(), "to select only later ones:%s\n", fromFlags("--from", s.Behind)); err != nil {
			return err
		}
	}
	if err == nil && s.Failed > 0 {
		return fmt.Errorf("%s could not be resent", render.Counted(int64(s.Failed), "dead letter"))
	}
	if err == nil {
		return nil
	}
	what := command.WithRights(f.Explain(err), resendRights).Error()
	if errors.Is(err, context.Canceled) {
		what = "interrupted"
	}
	if s.InDoubt > 1 {
		what += fmt.Sprintf("; it is unknown whether the %d from %s on were resent", s.InDoubt, s.Next[0])
	} else if s.Unknown {
		what += "; it is unknown whether the one at " + s.Next[0].String() + " was resent"
	}
	if len(s.Next) == 0 || s.Sent == 0 && errors.Is(err, admin.ErrInvalid) { // the same command would be refused again
		return errors.New(what)
	}
	next := goOn(job, s.Next)
	if f.again {
		next += " --again"
	}
	return fmt.Errorf("%s; to continue: %s", what, next)
}

// single reports whether single dead letters were selected.
func single(job *messageadmin.ResendJob) bool { return len(job.Choice.Only) > 0 || job.Choice.ID != "" }

// fromFlags returns one flag for each place.
func fromFlags(flag string, places []topicadmin.Place) string {
	text := ""
	for _, p := range places {
		text += " " + flag + " " + p.String()
	}
	return text
}

// goOn returns the command that sends the rest.
func goOn(job *messageadmin.ResendJob, next []topicadmin.Place) string {
	flag := "--from"
	if single(job) {
		flag = "--offset"
	}
	text := "goddard dlq resend " + job.Group + fromFlags(flag, next)
	if key := job.Choice.Key; key != "" {
		text += " --key " + key
	}
	if until := job.Choice.Until; !until.IsZero() {
		text += fmt.Sprintf(" --until @%d", until.UnixMilli())
	}
	if job.ToTopic {
		text += " --to-topic"
	} else {
		text += " --to-group"
	}
	if job.Rate > 0 {
		text += fmt.Sprintf(" --rate %g", job.Rate)
	}
	return text
}
