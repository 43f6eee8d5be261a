// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func NewOffset() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "offset",
		Short: "Reset, skip, copy and delete offsets of consumer groups",
		Long: "Change where a consumer group continues. Running members continue at the new offsets; there is no\n" +
			"need to stop them. Each command first shows how many messages are consumed again or skipped, and on\n" +
			"a terminal asks for confirmation. Messages that arrive meanwhile are not skipped. Without a terminal,\n" +
			"a command that skips unread messages needs --yes. 'goddard group describe' shows the current offsets.",
	}
	cmd.AddCommand(newOffsetReset(), newOffsetSkip(), newOffsetClone(), newOffsetDelete(), newOffsetRelease())
	return cmd
}

// offsetFlags holds the flags that all changes of offsets have.
type offsetFlags struct {
	command.ClusterFlags
	confirm command.Confirmation
	dryRun  bool
}

func (f *offsetFlags) addTo(cmd *cobra.Command) {
	f.ClusterFlags.AddTo(cmd)
	f.confirm.AddForLoss(cmd)
	command.DryRunFlag(cmd, &f.dryRun)
}

// run shows the plan of a move, and applies it.
func (f *offsetFlags) run(cmd *cobra.Command, move *change.Move) error {
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()
	ctx := cmd.Context()
	plan, err := f.confirm.Plan(cmd, a, f.Target, move)
	if err != nil {
		return command.WithRights(f.Explain(err), OffsetRights)
	}
	if move.To != nil || move.SkipAll {
		groupadmin.NoteNewTopic(ctx, a, f.Target, move.Offsets, move.Topic)
	}
	if move.ToEnd() {
		groupadmin.NoteRemainingRetries(ctx, a, f.Target, move.Offsets, move.Topic)
	}
	text := f.Output.Value == "text"
	if text {
		if err := printOffsets(cmd, move.Offsets); err != nil {
			return err
		}
	}
	if !f.dryRun {
		return f.apply(cmd, plan, move)
	}
	if !text {
		return f.printJSON(cmd, move.Offsets)
	}
	if err := f.printEffect(cmd, move.Offsets); err != nil {
		return err
	}
	_, err = render.Fprintln(cmd.OutOrStdout(), "dry run: nothing was changed")
	return err
}

// apply asks the user if that is needed, moves the offsets, and prints the effect.
func (f *offsetFlags) apply(cmd *cobra.Command, plan *change.Plan, move *change.Move) error {
	if _, err := f.confirm.Settle(cmd, plan, "Change the offsets?"); err != nil {
		return command.WithRights(f.Explain(err), OffsetRights)
	}
	p := move.Offsets
	_, skipped := effectOf(p)
	brokers, err := plan.Apply(cmd.Context())
	if err != nil {
		return command.WithRights(f.Explain(err), OffsetRights)
	}
	if err := f.printEffect(cmd, p); err != nil {
		return err
	}
	noteSkipOutcome(cmd, p, skipped)
	if f.Output.Value == "text" {
		return command.ReportDone(cmd, "text", "changed", "offsets of group "+p.Group, brokers, "")
	}
	return f.printJSON(cmd, p)
}

// effectOf returns the numbers of messages that a plan repeats and skips.
func effectOf(p *groupadmin.OffsetPlan) (again, skipped int64) {
	for i := range p.Changes {
		again, skipped = again+p.Changes[i].Again(), skipped+p.Changes[i].Skipped()
	}
	return again, skipped
}

func (f *offsetFlags) printEffect(cmd *cobra.Command, p *groupadmin.OffsetPlan) error {
	if f.Output.Value != "text" {
		return nil
	}
	again, skipped := effectOf(p)
	_, err := render.Fprintf(cmd.OutOrStdout(), "Group %s: %s consumed again, %s skipped\n", p.Group, render.Counted(again, "message"), render.Counted(skipped, "message"))
	return err
}

// offsetLine is the JSON form of a changed offset.
type offsetLine struct {
	Group   string `json:"group"`
	Topic   string `json:"topic"`
	Broker  string `json:"broker"`
	Queue   int32  `json:"queue"`
	From    int64  `json:"from"`
	To      int64  `json:"to"`
	Again   int64  `json:"again"`   // messages that are consumed again
	Skipped int64  `json:"skipped"` // messages that are not consumed
	Changed bool   `json:"changed"` // false with --dry-run
}

func (f *offsetFlags) printJSON(cmd *cobra.Command, p *groupadmin.OffsetPlan) error {
	if f.Output.Value != "json" {
		return nil
	}
	for i := range p.Changes {
		c := &p.Changes[i]
		if err := render.PrintJSON(cmd.OutOrStdout(), offsetLine{
			p.Group, c.Topic, c.Broker.Name, c.QueueID, c.From, c.To, c.Again(), c.Skipped(), !f.dryRun,
		}); err != nil {
			return err
		}
	}
	return nil
}

func printOffsets(cmd *cobra.Command, p *groupadmin.OffsetPlan) error {
	rows := render.Table{Head: []string{"TOPIC", "QUEUE", "OFFSET", "NEW OFFSET", "AGAIN", "SKIPPED"}}
	for i := range p.Changes {
		c := &p.Changes[i]
		rows.Add(c.Topic, c.Broker.Name+":"+groupadmin.QueueText(c.QueueID), strconv.FormatInt(c.From, 10), strconv.FormatInt(c.To, 10),
			strconv.FormatInt(c.Again(), 10), strconv.FormatInt(c.Skipped(), 10))
	}
	return rows.Print(cmd.OutOrStdout())
}

// queueRef returns the queue in the value of --queue, or nil for "".
func (f *offsetFlags) queueRef(cmd *cobra.Command, topic, text string) (*groupadmin.QueueRef, error) {
	if text == "" {
		return nil, nil
	}
	queues, err := f.Queues(cmd.Context(), topic, text)
	if err != nil {
		return nil, err
	}
	return &groupadmin.QueueRef{Broker: queues[0].Broker, ID: int32(queues[0].ID)}, nil
}
