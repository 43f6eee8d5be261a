// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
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
	var withOrigin bool
	cmd := &cobra.Command{
		Use:     "get [KEY]...",
		Short:   "Show settings of running servers",
		Example: "  goddard config get fileReservedTime deleteWhen\n  goddard config get --origin",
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
			return errors.Join(printSettings(cmd, f.Output.Value, all, keys, withOrigin), f.Explain(err))
		},
	}
	f.addTo(cmd)
	cmd.Flags().BoolVar(&withOrigin, "origin", false,
		"for the settings of the data, show whether a value is set or inherited")
	return cmd
}

func printSettings(cmd *cobra.Command, format string, all []admin.Settings, keys []string, withOrigin bool) error {
	rows := render.Table{Head: []string{"SERVER", "KEY", "VALUE"}}
	if withOrigin {
		rows.Head = append(rows.Head, "ORIGIN")
	}
	for _, s := range all {
		shown := keys
		if len(keys) == 0 {
			shown = slices.Sorted(maps.Keys(s.Values))
		}
		values, origins := map[string]string{}, map[string]string{}
		for _, key := range shown {
			value, ok := s.Values[key]
			if !ok {
				return fmt.Errorf("%s has no setting %s", s.Server, key)
			}
			values[key] = value
			row := []string{s.Server, key, value}
			if origin := s.Origins[key]; origin != "" {
				origins[key] = origin
			}
			if withOrigin {
				row = append(row, cmp.Or(origins[key], "-"))
			}
			rows.Add(row...)
		}
		if format == "json" {
			line := map[string]any{"server": s.Server, "settings": values}
			if withOrigin {
				line["origins"] = origins
			}
			if err := render.PrintJSON(cmd.OutOrStdout(), line); err != nil {
				return err
			}
		}
	}
	if format == "json" {
		return nil
	}
	return rows.Print(cmd.OutOrStdout())
}
