// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/parallel"
)

func newDLQList() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "list [GROUP]",
		Short: "List the groups that have dead letters, and how many",
		Long: "List the consumer groups that have dead letters: one line per queue with the number of dead letters,\n" +
			"the times of the oldest and the newest, and how many were resent. A resent dead letter stays in its\n" +
			"queue. RocketMQ's brokers do not record resends.",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			var all []groupadmin.DeadLetters
			if len(args) == 0 {
				all, err = groupadmin.AllDeadLetters(cmd.Context(), a, f.Target)
			} else if one, failed := groupadmin.ReadDeadLetters(cmd.Context(), a, f.Target, args[0]); failed != nil {
				err = failed
			} else {
				all = append(all, *one)
			}
			all = slices.DeleteFunc(all, func(d groupadmin.DeadLetters) bool { return !command.InNamespace(cmd, d.Group) })
			resends, resendsErr := readResends(cmd.Context(), a, all)
			return errors.Join(printDeadLetters(cmd, f.Output.Value, all, resends), f.Explain(cmp.Or(err, resendsErr)))
		},
	}
	f.AddTo(cmd)
	return cmd
}

// resendReaders is the number of groups whose resends are read at the same time.
const resendReaders = 16

// readResends returns which dead letters of each group were resent, and the first error. A result lacks the brokers that failed.
func readResends(ctx context.Context, a *admin.Conn, all []groupadmin.DeadLetters) ([]messageadmin.Resends, error) {
	resends := make([]messageadmin.Resends, len(all))
	errs := make([]error, len(all))
	parallel.For(resendReaders, len(all), func(i int) { resends[i], errs[i] = messageadmin.ReadResends(ctx, a, all[i].Spans) })
	return resends, cmp.Or(errs...)
}

// deadLettersLine is the JSON form of a group's dead letters.
type deadLettersLine struct {
	Group  string          `json:"group"`
	Count  int64           `json:"count"`
	Queues []deadQueueLine `json:"queues"`
	Resent int64           `json:"resent"`
}

type deadQueueLine struct {
	Broker string `json:"broker"`
	Queue  int32  `json:"queue"`
	Count  int64  `json:"count"`
	First  int64  `json:"first"` // offsets
	Next   int64  `json:"next"`
	Oldest string `json:"oldest,omitempty"`
	Newest string `json:"newest,omitempty"`
	Resent *int64 `json:"resent,omitempty"` // nil if the broker has failed
}

func printDeadLetters(cmd *cobra.Command, format string, all []groupadmin.DeadLetters, resends []messageadmin.Resends) error {
	rows := render.Table{Head: []string{"GROUP", "QUEUE", "COUNT", "FROM", "OLDEST", "NEWEST", "RESENT"}}
	var total, totalResent int64
	for i := range all {
		d := &all[i]
		total += d.Count()
		line := deadLettersLine{Group: d.Group, Count: d.Count(), Queues: []deadQueueLine{}, Resent: resends[i].Count(d.Spans)}
		totalResent += line.Resent
		for j := range d.Spans {
			s := &d.Spans[j]
			if s.Count() == 0 {
				continue
			}
			queue := deadQueueLine{s.Broker.Name, s.QueueID, s.Count(), s.First, s.End, render.MomentJSON(s.Oldest), render.MomentJSON(s.Newest), nil}
			resent := "-"
			if resends[i][s.Broker.Name] != nil {
				queue.Resent = new(resends[i].Count(d.Spans[j : j+1]))
				resent = strconv.FormatInt(*queue.Resent, 10)
			}
			line.Queues = append(line.Queues, queue)
			rows.Add(d.Group, fmt.Sprintf("%s:%d", s.Broker.Name, s.QueueID), strconv.FormatInt(s.Count(), 10),
				strconv.FormatInt(s.First, 10), render.MomentText(s.Oldest), render.MomentText(s.Newest), resent)
		}
		if format == "json" {
			if err := render.PrintJSON(cmd.OutOrStdout(), line); err != nil {
				return err
			}
		}
	}
	if format == "json" || len(all) == 0 {
		return nil
	}
	if err := rows.Print(cmd.OutOrStdout()); err != nil {
		return err
	}
	summary := render.Counted(total, "dead letter")
	if totalResent > 0 {
		summary += fmt.Sprintf(", %d resent", totalResent)
	}
	_, err := render.Fprintf(cmd.OutOrStdout(), "%s\n", summary)
	return err
}
