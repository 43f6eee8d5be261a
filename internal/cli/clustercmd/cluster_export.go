// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/cli/provision"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newClusterExport() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "export",
		Short: "Print the definitions of a cluster or a namespace as YAML",
		Long: "Print the topics, consumer groups, settings, namespaces, confined users and quotas of a cluster as YAML,\n" +
			"for 'goddard cluster apply'.\n\n" +
			"A topic or group that differs between brokers gets several entries. The settings are those that were\n" +
			"changed for all brokers with 'goddard config set', not those in the files and flags of the servers.\n" +
			"Messages, offsets, secret keys and other users are not included.",
		Example: "  goddard cluster export > cluster.yaml\n  goddard cluster export --namespace media > media.yaml",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			team, err := command.ExplicitNamespace(cmd)
			if err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			d, err := clusteradmin.ReadDefinedFor(cmd.Context(), a, f.Target, team)
			if err != nil {
				return f.Explain(err)
			}
			access, incomplete := provision.ReadAccess(cmd.Context(), a, f.Target, team)
			if admin.IsCode(incomplete, protocol.NoPermission) {
				return f.Explain(incomplete)
			}
			if len(d.Absent) > 0 {
				incomplete = &admin.AbsentError{Groups: d.Absent}
			}
			text, skipped, err := definitions.Write(d, access, team)
			empty, _, _ := definitions.Write(new(clusteradmin.Defined), definitions.Access{}, team)
			if team != "" && len(skipped) == 0 && bytes.Equal(text, empty) {
				return cmp.Or(incomplete, fmt.Errorf("there is no namespace %s: see 'goddard namespace list'", team))
			}
			if err == nil && f.Output.Value == "json" {
				text, err = definitions.ToJSON(text)
			}
			if err != nil {
				return err
			}
			for _, name := range skipped {
				a.Notice("not exported, because a file cannot express its rights: user %s", name)
			}
			if team != "" {
				clear(d.Others)
			}
			for _, key := range slices.Sorted(maps.Keys(d.Others)) {
				var values []string
				for _, broker := range slices.Sorted(maps.Keys(d.Others[key])) {
					values = append(values, d.Others[key][broker]+" at "+broker)
				}
				_, _ = render.Fprintf(cmd.ErrOrStderr(), "goddard: not exported, because it is set for single brokers: %s is %s\n", key, strings.Join(values, ", "))
			}
			if _, err = cmd.OutOrStdout().Write(text); err == nil && incomplete != nil {
				return fmt.Errorf("the export is incomplete: %w", incomplete)
			}
			return err
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	command.AddExplicitNamespace(cmd, "`name` of the only namespace to export")
	return cmd
}
