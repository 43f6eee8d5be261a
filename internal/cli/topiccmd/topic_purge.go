// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

type purgeFlags struct {
	command.ClusterFlags
	confirm command.Confirmation
	before  string
	resume  []string
	dryRun  bool
}

func newTopicPurge() *cobra.Command {
	var f purgeFlags
	cmd := &cobra.Command{
		Use:   "purge TOPIC",
		Short: "Remove all messages of a topic, or those before a time",
		Long: "Remove all messages of a topic, or those that were stored before a time. This cannot be undone.\n\n" +
			"The topic, its settings and its consumer groups stay, and the offsets continue. Dead letters,\n" +
			"retries of pull consumers, timed messages that are not due, and open transactions also stay.\n\n" +
			"The command counts the messages and asks for confirmation. Messages that arrive after the count\n" +
			"are kept. A script needs --yes.",
		Example: "  goddard topic purge orders\n  goddard topic purge orders --before 2d --dry-run",
		RunE: func(cmd *cobra.Command, args []string) error {
			err := f.run(cmd, args[0])
			return command.WithRights(err, "the role admin, or the right Delete on the topic")
		},
	}
	f.AddTo(cmd)
	cmd.Flags().StringVar(&f.before, "before", "",
		"remove only the messages stored before this time, or older than a duration such as 2d")
	cmd.Flags().StringArrayVar(&f.resume, "resume", nil,
		"finish a failed purge at the cut-off that it has printed; can be repeated")
	cmd.Flags().BoolVarP(&f.confirm.Yes, "yes", "y", false, "do not ask for confirmation")
	command.DryRunFlag(cmd, &f.dryRun)
	return cmd
}

func (f *purgeFlags) run(cmd *cobra.Command, topic string) error {
	var before *time.Time
	if cmd.Flags().Changed("before") { // An empty value, as from an unset variable, must not select all messages.
		at, err := command.ParseTime(f.before, time.Now())
		if err != nil {
			return command.Usagef("--before %s: %w", f.before, err)
		}
		before = &at
	}
	cutOffs, err := f.cutOffs()
	if err != nil {
		return err
	}
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()
	purge := &change.Purge{Topic: topic, Before: before, Resume: cutOffs, Asks: change.AskAlways}
	plan, err := f.confirm.Plan(cmd, a, f.Target, purge)
	if errors.Is(err, admin.ErrInvalid) {
		return command.AsUsage(err)
	}
	if err != nil {
		return f.Explain(err)
	}
	show := func() error {
		plan.Costs().Notify(a)
		for _, item := range plan.Stays {
			if item.Kind != change.Stored {
				a.Notice("%s", item.Sentence())
			}
		}
		return nil
	}
	if f.dryRun {
		return errors.Join(show(), f.report(cmd, topic, "would be purged", purge.Parts))
	}
	removed, _ := purge.Parts.Count()
	question := fmt.Sprintf("Remove %s from topic %s?", render.Counted(removed, "message"), topic)
	if err := f.confirm.SettleOrShow(cmd, plan, question, show); err != nil {
		return f.Explain(err)
	}
	_, err = plan.Apply(cmd.Context())
	return errors.Join(f.report(cmd, topic, "purged", purge.Parts), f.Explain(err))
}

// cutOffs returns the values of --resume.
func (f *purgeFlags) cutOffs() (all []topicadmin.PurgeCutOff, err error) {
	if len(f.resume) > 0 && (f.before != "" || f.Target.Broker != "") {
		return nil, command.Usagef("--resume selects the brokers and the messages: leave out --before and --broker")
	}
	for _, text := range f.resume {
		c, err := topicadmin.ParsePurgeCutOff(text)
		if err != nil {
			return nil, command.Usagef("--resume %s: %w", text, err)
		}
		all = append(all, c)
	}
	return all, nil
}

// report prints one line for each broker group.
func (f *purgeFlags) report(cmd *cobra.Command, topic, what string, parts topicadmin.Purges) (err error) {
	for _, p := range parts {
		removed, kept := p.Plan.Count()
		if f.Output.Value == "json" {
			err = render.PrintJSON(cmd.OutOrStdout(), map[string]any{
				"name":    topic,
				"done":    what,
				"cluster": p.Cluster,
				"broker":  p.Name,
				"addr":    p.Addr,
				"removed": removed,
				"kept":    kept,
			})
		} else {
			_, err = render.Fprintf(cmd.OutOrStdout(), "%s %s at %s: %d of %s\n",
				topic, what, p.Broker, removed, render.Counted(removed+kept, "message"))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
