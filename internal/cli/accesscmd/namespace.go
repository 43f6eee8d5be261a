// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// NewNamespace returns the command "namespace".
func NewNamespace() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "namespace",
		Short:   "Show, limit and delete namespaces",
		Example: "  goddard namespace limit test --retention 7d --topics 50 --queues 400\n  goddard namespace list",
	}
	cmd.AddCommand(newNamespaceList(), newNamespaceDescribe(), newNamespaceLimit(), newNamespaceDelete())
	return cmd
}

func newNamespaceList() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the namespaces with their usage and limits",
		Long: "List the namespaces that have topics or limits. RETENTION is the longest that a topic sets. STORED\n" +
			"is uncompressed, and counts one replica. The rates are those of the last minute. A user who is\n" +
			"confined to a namespace sees only that one.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			list, partial, err := accessadmin.MeasuredNamespaces(cmd.Context(), a, f.Target, protocol.UsageHeader{Namespace: command.NamespaceOf(cmd)})
			if err != nil && command.NamespaceOf(cmd) == "" {
				if refusal, confined := protocol.ConfinedRefusalOf(err); confined {
					list, partial, err = accessadmin.MeasuredNamespaces(cmd.Context(), a, f.Target, protocol.UsageHeader{Namespace: refusal.Namespace})
				}
			}
			warnOfUsage(cmd, list, partial)
			if err == nil && len(list) == 0 {
				render.ReportNone(cmd, f.Output.Value, "namespaces")
			}
			return errors.Join(f.Explain(err), printNamespaces(cmd, f.Output.Value, list))
		},
	}
	f.AddTo(cmd)
	return cmd
}

func newNamespaceLimit() *cobra.Command {
	var f command.ClusterFlags
	var change protocol.LimitNamespaceHeader
	var retention string
	cmd := &cobra.Command{
		Use:   "limit NAMESPACE",
		Short: "Limit the retention, topics, queues and stored bytes of a namespace",
		Long: "Set limits of a namespace. Its other limits stay as they are, and 0 removes a limit. A limit of the\n" +
			"name * applies to each namespace that has no value of its own.\n\n" +
			"Brokers refuse each change of a topic that would exceed a limit. Existing topics are not changed.\n\n" +
			"Above --stored-bytes, brokers refuse the sends of the namespace, and delete nothing. Consumers go on.",
		Example: "  goddard namespace limit test --topics 50 --stored-bytes 20GiB\n  goddard namespace limit '*' --retention 7d",
		RunE: func(cmd *cobra.Command, args []string) error {
			change.Namespace = args[0]
			if args[0] != protocol.DefaultLimits && namespace.Check(args[0]) != nil {
				return command.Usagef("invalid namespace %.80q: want *, or 1 to %d letters, digits or the characters "+
					"_ - |, and no system name", args[0], namespace.MaxLength)
			}
			if retention != "" {
				hours, err := topicadmin.ParseRetention(retention)
				if err != nil && retention != "0" {
					return command.Usagef("--retention=%.40q: %v", retention, err)
				}
				change.RetentionHours = &hours
			}
			if cmp.Or(change.RetentionHours, change.Topics, change.Queues, change.StoredBytes) == nil {
				return command.Usagef("no limit: use --retention, --topics, --queues or --stored-bytes")
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			changed, err := accessadmin.LimitNamespace(cmd.Context(), a, f.Target, change)
			list, partial, _ := accessadmin.Measure(cmd.Context(), a, f.Target, changed, protocol.UsageHeader{}) // The limits are set even so.
			if err == nil && args[0] != protocol.DefaultLimits {
				f.WarnIfNoTopics(cmd, args[0])
			}
			warnOfUsage(cmd, list, partial)
			if err == nil && change.Namespace == protocol.DefaultLimits && change.StoredBytes != nil {
				all, _, _ := accessadmin.MeasuredNamespaces(cmd.Context(), a, f.Target, protocol.UsageHeader{})
				warnOfUsage(cmd, all, false)
			}
			return errors.Join(f.Explain(err), printNamespaces(cmd, f.Output.Value, list))
		},
	}
	f.AddTo(cmd)
	cmd.Flags().StringVar(&retention, "retention", "", "longest `retention` that a topic may set, such as 36h or 7d")
	cmd.Flags().Var(limitFlag{to: &change.Topics}, "topics", "topics, without those for retries, dead letters and traces")
	cmd.Flags().Var(limitFlag{to: &change.Queues}, "queues", "queues of these topics, on all broker groups together")
	cmd.Flags().Var(limitFlag{to: &change.StoredBytes, bytes: true}, "stored-bytes",
		"bytes in the whole cluster, uncompressed and for one replica, such as 500GiB")
	return cmd
}

func printNamespaces(cmd *cobra.Command, format string, list []accessadmin.MeasuredNamespace) error {
	rows := render.Table{
		Head: []string{"NAMESPACE", "TOPICS", "MAX TOPICS", "QUEUES", "MAX QUEUES", "RETENTION", "MAX RETENTION", "STORED", "MAX STORED"},
	}
	rows.Head = append(rows.Head, trafficHead...)
	for _, n := range list {
		if accessadmin.AboveLimits(n.NamespaceUsage) {
			cmd.PrintErrf("goddard: namespace %s is above a limit, and stays so until you change its topics\n", n.Name)
		}
		if format == "json" {
			if err := render.PrintJSON(cmd.OutOrStdout(), n); err != nil {
				return err
			}
			continue
		}
		cells := []string{
			n.Name,
			countCell(n.Used.Topics), countCell(n.Limits.Topics),
			countCell(n.Used.Queues), countCell(n.Limits.Queues),
			hoursCell(n.Used.RetentionHours), hoursCell(n.Limits.RetentionHours),
			bytesCell(n.Used.StoredBytes), bytesCell(n.Limits.StoredBytes),
		}
		rows.Add(append(cells, trafficCells(n.Usage)...)...)
	}
	return rows.Print(cmd.OutOrStdout())
}

func countCell(n int64) string {
	if n == 0 {
		return "-"
	}
	return strconv.FormatInt(n, 10)
}

func bytesCell(n int64) string {
	if n == 0 {
		return "-"
	}
	return textvalue.FormatBytes(n)
}

func hoursCell(hours int64) string {
	switch hours {
	case 0:
		return "-"
	case protocol.EndlessRetention:
		return "forever"
	}
	return textvalue.FormatHours(hours)
}

// warnIfUnlimited prints a warning if the topics of a namespace may have any retention.
func warnIfUnlimited(cmd *cobra.Command, f *command.ClusterFlags, name string) {
	a, done, err := f.Open()
	if err != nil {
		return
	}
	defer done()
	list, _ := accessadmin.Namespaces(cmd.Context(), a, f.Target, name) // The warning is only advice.
	if len(list) == 1 && list[0].Limits.RetentionHours == 0 {
		cmd.PrintErrf("goddard: this user can set any retention, which takes disk space that all namespaces share: "+
			"limit it with 'goddard namespace limit %s --retention 7d'\n", name)
	}
}
