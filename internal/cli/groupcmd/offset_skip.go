// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func newOffsetSkip() *cobra.Command {
	var f offsetFlags
	var queue string
	var count, offset int64
	var deadLetter bool
	cmd := &cobra.Command{
		Use:   "skip GROUP TOPIC",
		Short: "Let a group skip the messages that wait for it",
		Long: "Let a group skip all messages of a topic that it has not consumed yet, or with --count only the next\n" +
			"ones of a queue. The messages remain in the topic; 'goddard offset reset' returns to them.\n" +
			"The retries of messages that a pull consumer has already failed are not skipped.\n\n" +
			"--offset names the message to skip, as 'goddard group check' shows it. Repeating the command then\n" +
			"skips no further message. With --count or --offset, the messages that a POP or gRPC group has\n" +
			"acknowledged stay acknowledged.",
		Example: "  goddard offset skip billing orders\n" +
			"  goddard offset skip billing orders --queue 3 --count 1\n" +
			"  goddard offset skip billing orders --queue 3 --offset 157 --dead-letter",
		RunE: func(cmd *cobra.Command, args []string) error {
			given := cmd.Flags().Changed("count")
			var first *int64
			if cmd.Flags().Changed("offset") {
				first = &offset
			}
			switch {
			case first != nil && (queue == "" || offset < 0):
				return command.Usagef("--offset needs --queue, and a number of 0 or more")
			case deadLetter && (count > 1 || !given && first == nil):
				return command.Usagef("--dead-letter is for one message: use --offset, or --count 1")
			case given && queue == "":
				return errors.New("--count needs --queue")
			case given && count < 1:
				return fmt.Errorf("--count=%d: want at least 1", count)
			}
			q, err := f.queueRef(cmd, args[1], queue)
			if err != nil {
				return err
			}
			move := &change.Move{Group: args[0], Topic: args[1], Queue: q, SkipAll: !given && first == nil}
			if !move.SkipAll {
				move.Skip = &groupadmin.Skip{
					Group: args[0], Topic: args[1], Queue: *q, Offset: first, Count: max(count, 1), DeadLetter: deadLetter,
				}
			}
			return f.run(cmd, move)
		},
	}
	f.addTo(cmd)
	cmd.Flags().StringVar(&queue, "queue", "", "only this queue: "+command.QueueSyntax)
	cmd.Flags().Int64Var(&count, "count", 0, "number of messages to skip (default: all, or one with --offset)")
	cmd.Flags().Int64Var(&offset, "offset", 0, "offset of the message to skip (default: the group's next one)")
	cmd.Flags().BoolVar(&deadLetter, "dead-letter", false, "make the message a dead letter of the group, which 'goddard dlq resend' can deliver later")
	return cmd
}

// noteSkipOutcome tells the user where an applied plan does more or less than it has shown. planned is the number of messages that it was to skip.
func noteSkipOutcome(cmd *cobra.Command, p *groupadmin.OffsetPlan, planned int64) {
	for i := range p.Changes {
		planned -= p.Changes[i].Skipped()
		if p.Changes[i].DeadLetter() && p.Changes[i].Skipped() > 0 {
			cmd.PrintErrf("goddard: the message is now a dead letter, see 'goddard dlq show %s'\n", p.Group)
		}
		if client := p.Changes[i].Holder(); client != "" {
			cmd.PrintErrf("goddard: push consumer %s still retries the message from its memory: restart it, so that the later messages that it has received continue\n", render.Readable(client))
		}
		if client := p.Changes[i].Busy; client != "" {
			cmd.PrintErrf("goddard: a skip does not end the running handler of member %s: if that hangs, the member needs a restart\n",
				render.Readable(client))
		}
	}
	if planned > 0 {
		cmd.PrintErrf("goddard: finished meanwhile, and so not skipped: %s\n", render.Counted(planned, "message"))
	}
}
