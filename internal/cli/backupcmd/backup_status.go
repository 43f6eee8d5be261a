// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backupcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func newBackupStatus() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the backups that the servers make",
		Long: "Show where the servers write their scheduled backups, the last success, and why attempts have\n" +
			"failed. The exit code is 1 if no backups are scheduled, if they are late, if an attempt has failed\n" +
			"since the last success, or if a server does not respond.",
		Example: "  goddard backup status",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, closeAll, err := f.Open()
			if err != nil {
				return err
			}
			defer closeAll()
			archives, err := clusteradmin.BackupArchives(cmd.Context(), a, f.Target)
			if err == nil && len(archives) == 0 {
				return errors.New("no backups are scheduled: start the servers with --set backupURL=URL")
			}
			faults := []error{f.Explain(err)}
			rows := render.Table{Head: []string{"SERVER", "ARCHIVE", "EVERY", "LAST SUCCESS", "STATE"}}
			for _, b := range archives {
				if b.Late {
					faults = append(faults, fmt.Errorf("the backups to %s are late", b.URL))
				} else if b.Failing() {
					faults = append(faults, fmt.Errorf("the last attempt to back up to %s has failed", b.URL))
				}
				if f.Output.Value == "json" {
					faults = append(faults, render.PrintJSON(cmd.OutOrStdout(), b))
					continue
				}
				last := "none yet"
				if !b.LastSuccess.IsZero() {
					last = render.Moment(b.LastSuccess.UnixMilli()).String()
				}
				for _, s := range b.Servers {
					state := "ready"
					if s.Running {
						state = "backing up"
					} else if s.Error != "" {
						state = "failed: " + s.Error
					}
					rows.Add(s.Address, b.URL, b.Interval().String(), last, state)
				}
			}
			return errors.Join(append(faults, rows.Print(cmd.OutOrStdout()))...)
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	return cmd
}
