// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/mqadmin"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// newMQAdmin returns the command mqadmin. Package mqadmin parses its arguments, because RocketMQ's options have other rules.
func newMQAdmin() *cobra.Command {
	return &cobra.Command{
		Use:                "mqadmin [COMMAND] [OPTION]...",
		Short:              "Run a command of RocketMQ's mqadmin, without a JVM",
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			c := command.Connection{Env: command.EnvOf(cmd.Context()), ErrOut: cmd.ErrOrStderr}
			opened := false
			open := func(addrs string) (*admin.Conn, error) {
				opened = true
				err := c.UseDefault(command.SplitAddrs(addrs))
				if err != nil {
					return nil, err
				}
				if c.Credentials == (signing.Credentials{}) {
					if c.Credentials, err = command.CredentialsOfRocketMQ(cmd.ErrOrStderr()); err != nil {
						return nil, err
					}
				}
				return c.Admin(0)
			}
			err := c.Explain(mqadmin.Run(cmd.Context(), open, args, cmd.OutOrStdout()))
			if !opened { // Package mqadmin has refused the options.
				return command.AsUsage(err)
			}
			return err
		},
	}
}
