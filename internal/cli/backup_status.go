// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
)

func newBackupStatus() *cobra.Command {
	var f clusterFlags
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the backups that the servers make",
		Long: "Show where the servers write their scheduled backups, the last success, and why attempts have failed.\n" +
			"The exit code is 1 if no backups are scheduled, if they are late, if an attempt has failed since the last success, or if a server does not respond.",
		Example: "  goddard backup status",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, closeAll, err := f.open()
			if err != nil {
				return err
			}
			defer closeAll()
			archives, err := clusteradmin.BackupArchives(cmd.Context(), a, f.target)
			if err == nil && len(archives) == 0 {
				return errors.New("no backups are scheduled: start the servers with --set backupURL=URL")
			}
			faults := []error{f.explain(err)}
			rows := table{head: []string{"SERVER", "ARCHIVE", "EVERY", "LAST SUCCESS", "STATE"}}
			for _, b := range archives {
				if b.Late {
					faults = append(faults, fmt.Errorf("the backups to %s are late", b.URL))
				} else if b.Failing() {
					faults = append(faults, fmt.Errorf("the last attempt to back up to %s has failed", b.URL))
				}
				if f.output.value == "json" {
					faults = append(faults, printJSON(cmd.OutOrStdout(), b))
					continue
				}
				last := "none yet"
				if !b.LastSuccess.IsZero() {
					last = moment(b.LastSuccess.UnixMilli()).String()
				}
				for _, s := range b.Servers {
					state := "ready"
					if s.Running {
						state = "backing up"
					} else if s.Error != "" {
						state = "failed: " + s.Error
					}
					rows.add(s.Address, b.URL, b.Interval().String(), last, state)
				}
			}
			return errors.Join(append(faults, rows.print(cmd.OutOrStdout()))...)
		},
	}
	f.addWithoutBroker(cmd, "text", "json")
	return cmd
}
