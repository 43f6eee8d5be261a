// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backupcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func newBackupPrune() *cobra.Command {
	var confirm command.Confirmation
	var dryRun, byName bool
	var keep int
	cmd := &cobra.Command{
		Use:   "prune URL --keep NUMBER",
		Short: "Delete all but the newest backups",
		Long: "Delete the older backups of each cluster in an archive, and all objects that the remaining ones do\n" +
			"not need. These include what an interrupted backup has uploaded. The newest backup that lacks no\n" +
			"messages is always kept. While a backup is being created, unused objects are kept until the next\n" +
			"pruning.\n\n" + archiveHelp,
		Example: "  goddard backup prune file:///mnt/backup/goddard --keep 7",
		PreRunE: func(*cobra.Command, []string) error {
			if keep < 1 {
				return command.Usagef("--keep: want the number of backups that stay, 1 or more")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			a, err := openArchive(cmd, args[0])
			if err != nil {
				return err
			}
			planPruning := backup.PlanPruning
			if byName {
				planPruning = backup.PlanPruningByName
			}
			plan, err := planPruning(cmd.Context(), a, keep)
			if err != nil {
				return err
			}
			did := "deleted"
			if dryRun {
				did = "would delete"
			} else {
				if len(plan.Backups)+len(plan.Objects) > 0 {
					question := "Delete " + describePruning(plan) + "?"
					if err := confirm.Confirm(cmd, change.Known{Asks: change.AskPerson}, question); err != nil {
						return err
					}
				}
				if err := plan.Apply(cmd.Context(), a); err != nil {
					return err
				}
			}
			if plan.Postponed {
				cmd.PrintErrln("goddard: a backup is running, or was killed in the last minutes: unused objects stay until the next pruning")
			}
			if plan.Spared > 0 {
				cmd.PrintErrf("goddard: %d older backups stay, because they may be of another cluster with the same name: --by-name deletes them, too\n", plan.Spared)
			}
			text := ""
			for _, l := range plan.Backups {
				text += fmt.Sprintf("%s backup %s\n", did, l.ID)
			}
			_, err = render.Fprintf(cmd.OutOrStdout(), "%s%s %s\n", render.Lines(text), did, describePruning(plan))
			return err
		},
	}
	cmd.Flags().IntVar(&keep, "keep", 0, "`number` of backups to keep for each cluster")
	cmd.Flags().BoolVar(&byName, "by-name", false, "treat clusters with the same name as one, whatever their ids")
	confirm.AddTo(cmd)
	command.DryRunFlag(cmd, &dryRun)
	return cmd
}

func describePruning(p *backup.Pruning) string {
	bytes := int64(0)
	for _, o := range p.Objects {
		bytes += o.Size
	}
	return fmt.Sprintf("%d backups and %d objects with %s", len(p.Backups), len(p.Objects), textvalue.FormatBytes(bytes))
}
