// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// settingsFlags holds the flags of config get and config set.
type settingsFlags struct {
	command.ClusterFlags
	nameServer bool
}

func (f *settingsFlags) addTo(cmd *cobra.Command) {
	f.ClusterFlags.AddTo(cmd)
	cmd.Flags().BoolVar(&f.nameServer, "of-nameservers", false, "settings of the name servers in --nameserver instead of the brokers")
}

func newConfigGet() *cobra.Command {
	var f settingsFlags
	cmd := &cobra.Command{
		Use:     "get [KEY]...",
		Short:   "Show settings of running servers",
		Example: "  goddard config get fileReservedTime deleteWhen\n  goddard config get --broker broker-a",
		RunE: func(cmd *cobra.Command, keys []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			read := func() ([]admin.Settings, error) { return a.BrokerSettings(cmd.Context(), f.Target) }
			if f.nameServer {
				read = func() ([]admin.Settings, error) { return a.NameServerSettings(cmd.Context()) }
			}
			all, err := read()
			return errors.Join(printSettings(cmd, f.Output.Value, all, keys), f.Explain(err))
		},
	}
	f.addTo(cmd)
	return cmd
}

func printSettings(cmd *cobra.Command, format string, all []admin.Settings, keys []string) error {
	rows := render.Table{Head: []string{"SERVER", "KEY", "VALUE"}}
	for _, s := range all {
		shown := keys
		if len(keys) == 0 {
			shown = slices.Sorted(maps.Keys(s.Values))
		}
		values := map[string]string{}
		for _, key := range shown {
			value, ok := s.Values[key]
			if !ok {
				return fmt.Errorf("%s has no setting %s", s.Server, key)
			}
			values[key] = value
			rows.Add(s.Server, key, value)
		}
		if format == "json" {
			if err := render.PrintJSON(cmd.OutOrStdout(), map[string]any{"server": s.Server, "settings": values}); err != nil {
				return err
			}
		}
	}
	if format == "json" {
		return nil
	}
	return rows.Print(cmd.OutOrStdout())
}
