// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

// described is a setting with the servers that have it.
type described struct {
	config.Entry
	Servers     []string `json:"servers"`
	Environment string   `json:"environment"`
}

// allSettings returns all settings. Those that brokers and name servers have are listed once.
func allSettings() []described {
	cfg := node.Defaults(true, true)
	var all []described
	for _, role := range []struct {
		name   string
		config any
	}{{"broker", cfg.Broker}, {"name server", cfg.NameServer}, {node.RoleProxy, node.DefaultProxySettings()}} {
		for _, e := range config.Reference(role.config) {
			if i := slices.IndexFunc(all, func(d described) bool { return d.Key == e.Key }); i >= 0 {
				all[i].Servers = append(all[i].Servers, role.name)
			} else {
				all = append(all, described{e, []string{role.name}, config.EnvName(e.Key)})
			}
		}
	}
	return all
}

func newConfigDescribe() *cobra.Command {
	var output render.Format
	cmd := &cobra.Command{
		Use:   "describe WORD...",
		Short: "Explain settings: effect, default, allowed values, and whether a restart is needed",
		Long: `Explain the settings whose key or description contains one of the words. No server is needed.

docs/reference/configuration.md lists all settings.`,
		Example: "  goddard config describe fileReservedTime\n  goddard config describe disk retention",
		Args:    cobra.MinimumNArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			var keys []string
			for _, d := range allSettings() {
				keys = append(keys, d.Key)
			}
			return keys, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, words []string) error {
			found := 0
			for _, d := range allSettings() {
				if !slices.ContainsFunc(words, func(w string) bool { return d.matches(w) }) {
					continue
				}
				found++
				if output.Value == "json" {
					if err := render.PrintJSON(cmd.OutOrStdout(), d); err != nil {
						return err
					}
					continue
				}
				if _, err := fmt.Fprintf(cmd.OutOrStdout(), "%s (%s)\n  %s\n  default:  %s\n  values:   %s\n  changes:  %s\n  variable: %s\n",
					d.Key, strings.Join(d.Servers, ", "), withoutMarks(d.Effect), withoutMarks(d.Default),
					d.Values, d.Change, d.Environment); err != nil {
					return err
				}
			}
			if found == 0 {
				return fmt.Errorf("no setting contains %s", strings.Join(words, " or "))
			}
			return nil
		},
	}
	output.AddTo(cmd, "text", "json")
	return cmd
}

// withoutMarks removes the marks for code in the reference page.
func withoutMarks(text string) string { return strings.ReplaceAll(text, "`", "") }

func (d *described) matches(word string) bool {
	word = strings.ToLower(word)
	return strings.Contains(strings.ToLower(d.Key), word) || strings.Contains(strings.ToLower(d.Effect), word)
}
