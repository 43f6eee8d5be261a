// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/node"
)

func NewConsole() *cobra.Command {
	cmd := newRunCommand(&cobra.Command{
		Use:   "console",
		Short: "Start the web console alone",
		Long: `Start the web console for a running cluster, of Goddard or RocketMQ. 'goddard server' includes it.

The first start prints the password of the user admin. Users, audit log and statistics are in the
subdirectory console of the data directory. By default, the console listens on 127.0.0.1. --listen
0.0.0.0 makes it reachable from the network; require TLS then (--set tls.server.mode=enforcing, with
tls.server.certPath and tls.server.keyPath), because passwords would be readable otherwise.

The console connects to the cluster with the keys and the TLS of the other commands: see
'goddard context --help'.`,
		Example: `  goddard console -n 192.0.2.7:9876
  goddard console -n 192.0.2.7:9876 --http-listen 0.0.0.0:8088 --data /var/lib/goddard`,
	}, roles{console: true})
	cmd.AddCommand(newConsolePassword())
	return cmd
}

// resetWait is how long 'console password' waits for a running console, which reads its file once a second.
const resetWait = 3 * time.Second

func newConsolePassword() *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "password [USER]",
		Short: "Set a new password for a user of the web console",
		Long: `Set a generated password for a user of the web console, admin by default, and print it. A user that
does not exist is created with the role admin. An existing user keeps its rights. A user that is
disabled, has no role or is defined in an ACL file therefore gets no password. Run it on the machine
of the console, with the same data directory. The console need not be restarted.`,
		Example: "  goddard console password\n  goddard console password alice --data /var/lib/goddard",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			user := "admin"
			if len(args) > 0 {
				user = args[0]
			}
			dir := filepath.Join(data, "console")
			if err := command.BecomeOwner(dir); err != nil {
				return fmt.Errorf("continue as the owner of %s: %w", dir, err)
			}
			password, err := node.ResetConsolePassword(dir, user)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), resetWait)
			defer cancel()
			accepted, err := node.AwaitConsolePassword(ctx, dir, user)
			if err != nil {
				return err
			}
			if !accepted {
				cmd.PrintErrln("goddard: no console has confirmed the password yet; it will not work if the user is disabled, has no role or is in an ACL file")
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "user %s, password %s\n", user, password)
			return err
		},
	}
	cmd.Flags().StringVar(&data, "data", command.DefaultData, "data `directory` of the server")
	return cmd
}
