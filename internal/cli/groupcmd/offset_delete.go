// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func newOffsetDelete() *cobra.Command {
	var f offsetFlags
	cmd := &cobra.Command{
		Use:   "delete GROUP TOPIC",
		Short: "Forget a topic that a group no longer reads",
		Long: `Delete the offsets of a group in one topic. The topic then no longer counts as lag of the group, and
retention no longer keeps its unread messages. If the group subscribes to the topic again, it starts like
a new group.

The command is refused while a connected member subscribes to the topic, or the group has lanes.`,
		Example: "  goddard offset delete billing clicks",
		RunE:    func(cmd *cobra.Command, args []string) error { return f.delete(cmd, args[0], args[1]) },
	}
	f.addTo(cmd)
	return cmd
}

// offsetDeletionReport is the JSON form of the result of 'offset delete'.
type offsetDeletionReport struct {
	Group   string   `json:"group"`
	Topic   string   `json:"topic"`
	Unread  int64    `json:"unread"`
	Brokers []string `json:"brokers"`
	Changed bool     `json:"changed"` // false with --dry-run
}

func (f *offsetFlags) delete(cmd *cobra.Command, group, topic string) error {
	a, closeConn, err := f.Open()
	if err != nil {
		return err
	}
	defer closeConn()
	deletion := &change.DeleteOffsets{Group: group, Topic: topic}
	plan, err := f.confirm.Plan(cmd, a, f.Target, deletion)
	if err == nil && !f.dryRun {
		_, err = f.confirm.Settle(cmd, plan, "Delete the offsets?")
	}
	if err != nil {
		return command.WithRights(f.Explain(err), OffsetRights)
	}
	lost := deletion.Planned.Unread
	unread := render.Counted(lost, "unread message")
	brokers := deletion.Planned.Brokers
	if !f.dryRun {
		if brokers, err = plan.Apply(cmd.Context()); len(brokers) == 0 {
			return command.WithRights(f.Explain(err), OffsetRights)
		}
	}
	var printErr error
	switch out := cmd.OutOrStdout(); {
	case f.Output.Value == "json":
		report := offsetDeletionReport{Group: group, Topic: topic, Unread: lost, Changed: !f.dryRun}
		for _, b := range brokers {
			report.Brokers = append(report.Brokers, b.Name)
		}
		printErr = render.PrintJSON(out, report)
	case f.dryRun:
		_, printErr = render.Fprintf(out, "Group %s has %s in topic %s\ndry run: nothing was changed\n", group, unread, topic)
	default:
		name := fmt.Sprintf("offsets of group %s in topic %s", group, topic)
		printErr = command.ReportDone(cmd, "text", "deleted", name, brokers, "")
		if err == nil && lost > 0 {
			a.Notice("group %s has given up %s", group, unread)
		}
	}
	return errors.Join(printErr, command.WithRights(f.Explain(err), OffsetRights))
}
