// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/config"
)

const forceUsage = "make the change even if it removes unread messages, stops sends or changes an address"

func newConfigSet() *cobra.Command {
	var f settingsFlags
	var confirm command.Confirmation
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "set KEY=VALUE...",
		Short: "Change settings of running servers",
		Long: "Change settings of all brokers in the cluster, masters and slaves, or with --broker of one. The\n" +
			"servers store the change, and it overrides their configuration files. The command reports settings\n" +
			"that need a restart. On a terminal, it asks for confirmation if the change makes brokers delete\n" +
			"messages, stops sends or changes an address. A script needs --force for that, unless only consumed\n" +
			"messages go. A broker's own address needs --broker HOST:PORT. After a restart,\n" +
			"the flags and environment variables of a server override the change. It needs --force if a limit\n" +
			"would then get lower again.\n\n" +
			"In a cluster that was started with --join, the controllers store the change, and brokers that do not\n" +
			"run or join later get it, too. --broker NAME changes one broker group, and --broker HOST:PORT one\n" +
			"broker. Both override the value of the cluster until it is set again. Without --join, brokers that\n" +
			"do not run are not changed.",
		Example: "  goddard config set fileReservedTime=7d",
		RunE: func(cmd *cobra.Command, args []string) error {
			if dryRun && f.nameServer {
				return command.Usagef("--dry-run is only for the settings of brokers")
			}
			values := map[string]string{}
			for _, text := range args {
				key, value, ok := strings.Cut(text, "=")
				if !ok || key == "" || hasSecretValue(key) {
					return fmt.Errorf("%s: want KEY=VALUE", config.ShownText(text))
				}
				if err := config.CheckUnit(key, value); err != nil {
					return command.Usagef("%v", err)
				}
				values[key] = config.WithoutUnit(key, value)
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			var changes []clusteradmin.SettingsChange
			if f.nameServer {
				changes, err = clusteradmin.SetNameServerSettings(cmd.Context(), a, values)
			} else {
				set := &change.SetSettings{Values: values}
				err = changeBrokers(cmd, a, &f.ClusterFlags, &confirm, set, dryRun)
				changes = set.Changed
			}
			return errors.Join(printSettingsChanges(cmd, f.Output.Value, values, changes), f.Explain(err))
		},
	}
	f.addTo(cmd)
	command.DryRunFlag(cmd, &dryRun)
	confirm.AddForcing(cmd, forceUsage)
	return cmd
}

// hasSecretValue reports whether the text before an = has a part of a secret, as in keyPassword:abc=.
func hasSecretValue(key string) bool {
	key = strings.TrimSpace(key)
	return strings.ContainsAny(key, ": ") && config.ShownText(key) != key
}

// changeBrokers applies a change of the brokers' settings, after a question or with warnings if its plan has some. With
// dryRun, it only prints the plan.
func changeBrokers(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, c *command.Confirmation, what change.Change, dryRun bool) error {
	plan, err := c.Plan(cmd, a, f.Target, what)
	if err != nil {
		return err
	}
	if dryRun {
		cmd.PrintErrln("dry run: nothing was changed")
		return command.ReportPlan(cmd, f.Output.Value, plan)
	}
	unseen, err := c.Settle(cmd, plan, "Change it?")
	if err != nil {
		return err
	}
	if _, err := plan.Apply(cmd.Context()); err != nil {
		return err
	}
	if !c.Yes {
		unseen.AfterChange().Notify(a)
	}
	return nil
}

func printSettingsChanges(cmd *cobra.Command, format string, values map[string]string, changes []clusteradmin.SettingsChange) error {
	for _, c := range changes {
		for _, key := range slices.Sorted(maps.Keys(values)) {
			var err error
			if format == "json" {
				err = render.PrintJSON(cmd.OutOrStdout(), map[string]any{"server": c.Server, "key": key, "old": c.Old[key], "new": values[key], "restart": c.Restart})
			} else {
				restart := ""
				if c.Restart {
					restart = " (takes effect after a restart)"
				}
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s=%s, was %s%s\n", c.Server, key, config.Shown(key, values[key]), config.Shown(key, c.Old[key]), restart)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
