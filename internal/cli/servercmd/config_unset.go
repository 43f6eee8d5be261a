// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
)

func newConfigUnset() *cobra.Command {
	var f command.ClusterFlags
	var confirm command.Confirmation
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "unset KEY...",
		Short: "Discard changes of the brokers' settings",
		Long: "Discard the values that 'goddard config set' or other tools have given to settings of brokers. Each\n" +
			"broker returns to the value in its flags, environment or configuration file, or else to the default.\n" +
			"The command asks, or needs --force, in the same cases as 'goddard config set'.\n\n" +
			"With --broker, only the value of one broker group or one broker is discarded, and a value of the\n" +
			"cluster applies again. In a cluster that was started with --join, brokers that do not run follow\n" +
			"when they start.",
		Example: "  goddard config unset maxMessageSize",
		RunE: func(cmd *cobra.Command, keys []string) error {
			for _, key := range keys {
				if key == "" || strings.ContainsAny(key, "=: ") {
					return fmt.Errorf("%q: want the name of a setting, without a value", config.ShownText(key))
				}
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			unset := &change.UnsetSettings{Keys: keys}
			failed := changeBrokers(cmd, a, &f, &confirm, unset, dryRun)
			changes := unset.Changed
			for i, c := range changes {
				if err := printSettingsChanges(cmd, f.Output.Value, c.New, changes[i:i+1]); err != nil {
					return err
				}
			}
			return f.Explain(failed)
		},
	}
	f.AddTo(cmd)
	command.DryRunFlag(cmd, &dryRun)
	confirm.AddForcing(cmd, forceUsage)
	return cmd
}
