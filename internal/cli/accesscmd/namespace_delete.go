// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

func newNamespaceDelete() *cobra.Command {
	var f command.ClusterFlags
	var confirm command.Confirmation
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "delete NAMESPACE",
		Short: "Delete a namespace with all that it has",
		Long: "Delete the topics, groups and messages of a namespace, its limits, quotas and findings, and the users who\n" +
			"are confined to it. The command shows its plan first, and says how long the deleted bytes stay on disk.\n" +
			"It needs all broker groups. If it is interrupted, repeat it.\n\n" +
			"Brokers auto-create nothing in a deleted namespace, until you create a topic in it or set its limits.",
		Example: "  goddard namespace delete test --dry-run\n  goddard namespace delete test",
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			if namespace.Check(name) != nil {
				return command.Usagef("invalid namespace %.80q: want 1 to %d letters, digits or the characters _ - |, "+
					"and no system name", name, namespace.MaxLength)
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			plan, err := confirm.Plan(cmd, a, f.Target, &change.DeleteNamespace{Namespace: name})
			if err != nil {
				return command.WithRights(f.Explain(err), "the role admin of the cluster")
			}
			if dryRun {
				return command.ReportPlan(cmd, f.Output.Value, plan)
			}
			show := func() error { return command.Preview(cmd, f.Output.Value, plan) }
			if err := confirm.SettleOrShow(cmd, plan, "Delete namespace "+name+"?", show); err != nil {
				return err
			}
			brokers, err := plan.Apply(cmd.Context())
			if err != nil {
				return f.Explain(err)
			}
			return command.ReportDone(cmd, f.Output.Value, "deleted", name, brokers, "")
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	cmd.Flags().BoolVarP(&confirm.Yes, "yes", "y", false, "do not ask for confirmation; without a terminal, this is needed")
	command.DryRunFlag(cmd, &dryRun)
	return cmd
}
