// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backupcmd

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/store"
)

func newBackupRestore() *cobra.Command {
	var keyFile backupKey
	var id, tier string
	o := backup.RestoreOptions{Configure: storeWith, Together: node.GroupsWith}
	cmd := &cobra.Command{
		Use:   "restore URL --data DIRECTORY",
		Short: "Make the data directory of a server from a backup",
		Long: "Write a backup to an empty data directory. No server has to run. The same command continues an\n" +
			"interrupted restore.\n\n" +
			"Then start a server with this directory, at any address. For a cluster, restore on one machine, and\n" +
			"start all servers with --join: the others begin with empty directories, and copy the messages. Or\n" +
			"restore each group on its own machine, with --broker. The exit code is 1 if the backup lacks\n" +
			"messages.\n\n" + archiveHelp,
		Example: "  goddard backup restore file:///mnt/backup/goddard --data /var/lib/goddard --key-file backup.key\n" +
			"  goddard server --data /var/lib/goddard --auth",
		PreRunE: func(*cobra.Command, []string) error {
			if o.Data == "" {
				return command.Usagef("--data is missing: want an empty or new directory")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if o.Archive, err = openArchive(cmd, args[0]); err != nil {
				return err
			}
			if tier != "" {
				if o.Tier, err = openArchive(cmd, tier); err != nil {
					return command.Usagef("--tiered-store: %w", err)
				}
			}
			if o.Key, err = keyFile.read(cmd); err != nil {
				return err
			}
			isDefaultKey := o.Key == nil
			if isDefaultKey {
				o.Key = defaultKey()
			}
			if o.Manifest, err = backup.FindForRestore(cmd.Context(), o.Archive, id); err != nil {
				return err
			}
			bar := render.StartProgress(cmd, "restoring")
			o.Progress = &bar.Progress
			settings, err := backup.Restore(cmd.Context(), o)
			if isDefaultKey && errors.Is(err, backup.ErrWrongKey) { // Nothing is written yet.
				o.Key = nil
				settings, err = backup.Restore(cmd.Context(), o)
			}
			bar.Stop()
			if cmd.Context().Err() != nil && err != nil {
				return errors.New("interrupted: the same command continues the restore")
			}
			if err != nil {
				return err
			}
			if err := command.GiveToOwner(o.Data); err != nil {
				return err
			}
			return reportRestored(cmd, &o, settings)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Data, "data", "", "data `directory` of the server, empty or new")
	flags.StringVar(&id, "id", "", "backup to restore, see 'goddard backup list'; default: the newest one, unless several clusters have its name")
	flags.StringVarP(&o.Group, "broker", "b", "", "only this broker group")
	flags.StringVar(&tier, "tiered-store", "", "`URL` to which the old messages of tiered topics are copied; it becomes tieredStoreURL")
	keyFile.addTo(cmd, "decrypts the secret keys of users; default: the cluster key, and if that does not fit they are left out")
	return cmd
}

// defaultKey returns the cluster key that the environment or the current context names, or nil. A restore needs no
// cluster, so it goes on without a key that cannot be read, and reports what it has left out.
func defaultKey() *backup.Key {
	var c command.Connection
	_ = c.UseDefault(nil)
	key, _ := backup.DefaultKey(c.ClusterKeyFile())
	return key
}

// storeWith returns what a broker with some settings passes to its store.
func storeWith(settings []config.KV) (store.Config, func(level int) time.Duration, error) {
	c := node.Defaults(false, true)
	for _, kv := range settings {
		if _, err := config.Set(c.Broker, kv.Key, kv.Value); err != nil {
			return store.Config{}, nil, err
		}
	}
	delayOf, err := c.DelayOf()
	return c.Broker.Store, delayOf, err
}

func reportRestored(cmd *cobra.Command, o *backup.RestoreOptions, settings []config.KV) error {
	m := *o.Manifest
	m.Groups = slices.DeleteFunc(slices.Clone(m.Groups), func(g backup.Group) bool { return o.Group != "" && g.Name != o.Group })
	line := backupLineOf(&m)
	line.warnOfLost(cmd)
	switch {
	case m.SecretCount > 0 && m.Secrets == nil:
		cmd.PrintErrln("goddard: the secret keys and passwords of users are left out, because the backup was created without --key-file: give each user a new key")
	case m.KeysLeftOut && o.Key != nil:
		cmd.PrintErrln("goddard: the secret keys of users are left out, because the backup is of a server without --auth: give each user a new key")
	case m.SecretCount > 0 && o.Key == nil:
		cmd.PrintErrln("goddard: the secret keys and passwords of users are left out: " +
			"restore again with --key-file into an empty directory, or give each user a new key. " +
			"A backup that was created without a backup key needs the cluster key of that time")
	}
	if m.HasCA && (m.Secrets == nil || m.KeysLeftOut || o.Key == nil) {
		cmd.PrintErrln("goddard: the cluster's CA is left out, because it needs the key of the backup: " +
			"the restored cluster creates a new CA, and clients that verify servers need the output of 'goddard cluster ca'")
	}
	text := fmt.Sprintf("restored %s to %s\nStart the server with: goddard server --data %s\n", &line, o.Data, o.Data)
	if access := o.Manifest.Access(); access != backup.AccessOff {
		flags := "--auth"
		if len(o.Manifest.Groups) > 1 {
			flags += " --cluster-key-file FILE"
		}
		if access == backup.AccessOn {
			text += fmt.Sprintf("The original had access control, so add %s: otherwise the server does not start.\n", flags)
		} else {
			text += fmt.Sprintf("If the original had access control, add %s: otherwise the server serves everybody.\n", flags)
		}
	}
	defaults, others := node.Defaults(false, true).Broker, ""
	for _, kv := range settings {
		if value, _ := config.Get(defaults, kv.Key); value != kv.Value && kv.Key != "brokerName" {
			others += fmt.Sprintf("  %s=%s\n", kv.Key, kv.Value)
		}
	}
	if others != "" {
		text += fmt.Sprintf("It reads these settings from %s. Servers that join it inherit the settings of the data, and need the others, too:\n%s", filepath.Join(o.Data, backup.SettingsFile), others)
	}
	_, err := io.WriteString(cmd.OutOrStdout(), text)
	if err == nil && !m.Complete() {
		err = errors.New("the directory is restored and can be used, but lacks messages that were damaged at the time of the backup: an earlier backup may have them, see 'goddard backup list'")
	}
	return err
}
