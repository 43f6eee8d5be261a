// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backupcmd

import (
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func newBackupList() *cobra.Command {
	var output render.Format
	cmd := &cobra.Command{
		Use:   "list URL",
		Short: "List the backups in an archive",
		Long: "List the complete backups in an archive, the oldest first. SIZE includes the data that a backup\n" +
			"shares with other backups. ORIGIN tells clusters with the same name apart: a server that starts with\n" +
			"an empty or restored data directory counts as a new cluster.\n\n" + archiveHelp,
		Example: "  goddard backup list file:///mnt/backup/goddard",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, err := openArchive(args[0])
			if err != nil {
				return err
			}
			list, err := backup.List(cmd.Context(), a)
			if err != nil {
				return err
			}
			if len(list) == 0 {
				render.ReportNone(cmd, output.Value, "backups")
			}
			var faults []error
			rows := render.Table{Head: []string{"ID", "BEGAN", "CLUSTER", "GROUPS", "SIZE", "SECRET KEYS", "ORIGIN"}}
			origins := backup.Lineages(list)
			for i, l := range list {
				if l.Err != nil {
					faults = append(faults, l.Err)
					continue
				}
				line := backupLineOf(l.Manifest)
				origin := "-"
				if line.Origin = origins[i]; line.Origin > 0 {
					origin = strconv.Itoa(line.Origin)
				}
				if output.Value != "json" && len(line.Lost) > 0 {
					cmd.PrintErrf("goddard: backup %s lacks messages that were damaged in the cluster: -o json names them\n", line.ID)
				}
				if output.Value != "json" {
					rows.Add(line.ID, line.Began.String(), line.Cluster, strings.Join(line.Groups, ","), textvalue.FormatBytes(line.Bytes), line.Secrets, origin)
				} else if err := render.PrintJSON(cmd.OutOrStdout(), line); err != nil {
					return err
				}
			}
			return errors.Join(append(faults, rows.Print(cmd.OutOrStdout()))...)
		},
	}
	output.AddTo(cmd, "text", "json")
	return cmd
}
