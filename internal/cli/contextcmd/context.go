// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package contextcmd

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func NewContext() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "context",
		Short: "Give names to clusters, and select one",
		Long: "Store the name servers of clusters under names. Commands use the selected context if neither -n nor\n" +
			"the variable NAMESRV_ADDR is set. The variable " + command.ContextVariable + " selects another one for a shell.\n\n" +
			"The flag --context selects a context for one command. That command ignores all variables on this page, and\n" +
			"GODDARD_CLUSTER_KEY_FILE, because they may belong to another cluster. --context excludes -n.\n\n" +
			"If the brokers have access control, requests are signed with the keys of the context, or with those in the variables\n" +
			command.AccessKeyVariable + " and " + command.SecretKeyVariable + ".\n\n" +
			"Commands use TLS if the context does, or if one of these variables is set. They override the flags of 'goddard context set'\n" +
			"with the same names:\n  " + strings.Join(command.TLSVariables, "\n  "),
		Example: "  goddard context set prod -n 'ns1:9876;ns2:9876'\n  goddard context use prod\n  goddard topic list --context test",
	}
	cmd.AddCommand(newContextLogin(), newContextSet(), newContextUse(), newContextList(), newContextDelete())
	return cmd
}

func newContextUse() *cobra.Command {
	return &cobra.Command{
		Use:   "use NAME",
		Short: "Select a context",
		RunE: func(_ *cobra.Command, args []string) error {
			all, err := command.ReadContexts()
			if err != nil {
				return err
			}
			if _, err := all.Get(args[0]); err != nil {
				return err
			}
			all.Current = args[0]
			return all.Save()
		},
	}
}

func newContextDelete() *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a context",
		RunE: func(_ *cobra.Command, args []string) error {
			all, err := command.ReadContexts()
			if err != nil {
				return err
			}
			if _, err := all.Get(args[0]); err != nil {
				return err
			}
			delete(all.Contexts, args[0])
			if all.Current == args[0] {
				all.Current = ""
			}
			return all.Save()
		},
	}
}

func newContextList() *cobra.Command {
	var output render.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the contexts",
		RunE: func(cmd *cobra.Command, _ []string) error {
			all, err := command.ReadContexts()
			if err != nil {
				return err
			}
			if output.Value == "json" {
				for name, c := range all.Contexts {
					c.SecretKey = ""
					all.Contexts[name] = c
				}
				return render.PrintJSON(cmd.OutOrStdout(), all)
			}
			rows := render.Table{Head: []string{"NAME", "NAME SERVERS", "CLUSTER", "SELECTED"}}
			withNamespaces := false // the column is left out unless a context has a namespace
			for _, c := range all.Contexts {
				withNamespaces = withNamespaces || c.Namespace != ""
			}
			if withNamespaces {
				rows.Head = append(rows.Head, "NAMESPACE")
			}
			for _, name := range slices.Sorted(maps.Keys(all.Contexts)) {
				selected := ""
				if name == all.Current {
					selected = "yes"
				}
				c := all.Contexts[name]
				cells := []string{name, strings.Join(c.NameServers, ";"), c.Cluster, selected, c.Namespace}
				rows.Add(cells[:len(rows.Head)]...)
			}
			return rows.Print(cmd.OutOrStdout())
		},
	}
	output.AddTo(cmd, "text", "json")
	return cmd
}
