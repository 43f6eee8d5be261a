// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func newOffsetRelease() *cobra.Command {
	var f offsetFlags
	cmd := &cobra.Command{
		Use:   "release TOPIC...",
		Short: "Give up the unread messages that fill the disk",
		Long: `End the holds that make brokers refuse sends, or soon will. The groups may lose their unread messages.
Groups that keep up are not changed. For each of the others, the command takes one of these steps:

  no member subscribes to the topic        deletes the group's offsets in the topic
  members of deliver.to=all have departed  deletes the offsets of these members in the topic
  any other group                          adds the topic to the group's attribute hold.except

Sends resume after the next round of cleaning. 'goddard topic describe' shows the holds.`,
		Example: "  goddard offset release orders --dry-run\n  goddard offset release orders",
		RunE:    f.release,
	}
	f.addTo(cmd)
	return cmd
}

// releaseLine is the JSON form of one result of 'offset release'.
type releaseLine struct {
	groupadmin.Release
	Changed bool `json:"changed"` // false with --dry-run, and after an error
}

var releaseTexts = map[groupadmin.ReleaseStep]string{
	groupadmin.ForgetTopic:    "delete its offsets",
	groupadmin.ForgetDeparted: "delete the offsets of its departed members",
	groupadmin.StopHolding:    "add the topic to hold.except",
}

func (f *offsetFlags) release(cmd *cobra.Command, topics []string) error {
	a, closeConn, err := f.Open()
	if err != nil {
		return err
	}
	defer closeConn()
	var plans []groupadmin.Release
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		found, err := groupadmin.PlanReleases(cmd.Context(), a, f.Target, topic)
		if err != nil {
			return command.WithRights(f.Explain(err), OffsetRights)
		}
		plans = append(plans, found...)
	}
	if len(plans) == 0 {
		a.Notice("nothing was changed: no group that you may see fills the disk with messages of %s", strings.Join(topics, ", "))
		return nil
	}
	text := f.Output.Value == "text"
	if text {
		if err := printReleases(cmd, plans); err != nil {
			return err
		}
	}
	for _, plan := range plans {
		if plan.Step == groupadmin.StopHolding {
			a.Notice("group %s can lose unread messages of topic %s as long as its attribute hold.except names it", plan.Group, plan.Topic)
		}
	}
	if !f.dryRun {
		question := "These groups may lose their unread messages. End their holds?"
		if err := f.confirm.Confirm(cmd, change.Known{Asks: change.AskAlways}, question); err != nil {
			return err
		}
	}
	var errs []error
	ended := 0
	for _, plan := range plans {
		line := releaseLine{Release: plan}
		if !f.dryRun {
			err := plan.Apply(cmd.Context(), a, f.Target)
			errs = append(errs, command.WithRights(f.Explain(err), OffsetRights))
			line.Changed = err == nil
		}
		if line.Changed {
			ended++
		}
		if !text {
			errs = append(errs, render.PrintJSON(cmd.OutOrStdout(), line))
		}
	}
	if text {
		summary := fmt.Sprintf("ended %d of %s", ended, render.Counted(int64(len(plans)), "hold"))
		if f.dryRun {
			summary = "dry run: nothing was changed"
		}
		_, err := render.Fprintln(cmd.OutOrStdout(), summary)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func printReleases(cmd *cobra.Command, plans []groupadmin.Release) error {
	rows := render.Table{Head: []string{"GROUP", "TOPIC", "UNREAD", "STEP"}}
	for _, r := range plans {
		rows.Add(r.Group, r.Topic, strconv.FormatInt(r.Unread, 10), releaseTexts[r.Step])
	}
	return rows.Print(cmd.OutOrStdout())
}
