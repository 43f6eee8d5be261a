// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func newBackupList() *cobra.Command {
	var output outputFormat
	cmd := &cobra.Command{
		Use:   "list URL",
		Short: "List the backups in an archive",
		Long: "List the complete backups in an archive, the oldest first. SIZE includes what a backup shares with others.\n" +
			"ORIGIN numbers the clusters that have the same name: a server that starts empty or restored is another cluster.\n\n" + archiveHelp,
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
				reportNone(cmd, output.value, "backups")
			}
			var faults []error
			rows := table{head: []string{"ID", "BEGAN", "CLUSTER", "GROUPS", "SIZE", "SECRET KEYS", "ORIGIN"}}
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
				if output.value != "json" && len(line.Lost) > 0 {
					cmd.PrintErrf("goddard: backup %s lacks messages that were damaged in the cluster: -o json names them\n", line.ID)
				}
				if output.value != "json" {
					rows.add(line.ID, line.Began.String(), line.Cluster, strings.Join(line.Groups, ","), textvalue.FormatBytes(line.Bytes), line.Secrets, origin)
				} else if err := printJSON(cmd.OutOrStdout(), line); err != nil {
					return err
				}
			}
			return errors.Join(append(faults, rows.print(cmd.OutOrStdout()))...)
		},
	}
	output.addTo(cmd, "text", "json")
	return cmd
}
