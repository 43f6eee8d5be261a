// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backupcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func newBackupCreate() *cobra.Command {
	var f command.ClusterFlags
	var keyFile backupKey
	cmd := &cobra.Command{
		Use:   "create URL",
		Short: "Back up a running server or cluster",
		Long: "Copy messages, topics, groups, users, offsets, timers, transactions and POP state of all broker\n" +
			"groups to an archive. The backup has every message that was acknowledged before the command began.\n" +
			"Only what the archive does not have yet is uploaded, so the same command continues an interrupted\n" +
			"backup.\n\n" +
			"The archive is written by this command, not by the servers. If the cluster has a key, set\n" +
			"GODDARD_CLUSTER_KEY_FILE.\n\n" + archiveHelp,
		Example: "  goddard backup create file:///mnt/backup/goddard\n" +
			"  goddard backup create 's3://backups/goddard?endpoint=https://s3.example.com' --key-file backup.key",
		RunE: func(cmd *cobra.Command, args []string) error {
			command.BeginWork(cmd)
			to, err := openArchive(cmd, args[0])
			if err != nil {
				return err
			}
			key, err := keyFile.read(cmd)
			if err != nil {
				return err
			}
			f.Compress = true
			a, closeAll, err := f.Open()
			if err != nil {
				return err
			}
			defer closeAll()
			if key == nil {
				if key, err = backup.DefaultKey(f.ClusterKeyFile()); err != nil {
					return err
				}
			}
			bar := render.StartProgress(cmd, "backing up")
			m, err := backup.Create(cmd.Context(), backup.CreateOptions{
				Admin: a, Cluster: f.Target.Cluster, Archive: to, Key: key, Progress: &bar.Progress, Notice: bar.Notice,
			})
			bar.Stop()
			if err != nil && bar.Copied.Load() > 0 {
				if cmd.Context().Err() != nil {
					err = errors.New("interrupted")
				}
				return fmt.Errorf("%w\nThe backup is incomplete. The same command continues it", err)
			}
			if err != nil {
				return f.Explain(err)
			}
			line := backupLineOf(m)
			line.warnOfLost(cmd)
			if m.SecretCount > 0 && key == nil {
				cmd.PrintErrln("goddard: the secret keys and passwords of users are left out: --key-file stores them encrypted")
			}
			if m.HasCA && key == nil {
				cmd.PrintErrln("goddard: the cluster's CA is left out: --key-file stores it encrypted")
			}
			if f.Output.Value == "json" {
				err = render.PrintJSON(cmd.OutOrStdout(), struct {
					backupLine
					Uploaded int64  `json:"uploadedBytes"`
					Archive  string `json:"archive"`
				}{line, bar.Copied.Load(), to.String()})
			} else {
				_, err = render.Fprintf(cmd.OutOrStdout(), "created %s, of which %s are new, in %s\n", &line, textvalue.FormatBytes(min(bar.Copied.Load(), line.Bytes)), to)
			}
			if err == nil && !m.Complete() {
				err = errors.New("the backup can be restored, but lacks messages that are damaged in the cluster: keep the earlier backups")
			}
			return err
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	f.Timeout = time.Minute // a snapshot waits for the replicas, and the responses are large
	cmd.Flags().Lookup("timeout").DefValue = f.Timeout.String()
	keyFile.addTo(cmd, "encrypts the secret keys of users, at least 32 characters; "+
		"default: the cluster key, and without that they are left out")
	return cmd
}
