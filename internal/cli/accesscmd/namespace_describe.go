// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newNamespaceDescribe() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "describe NAMESPACE",
		Short: "Show the stored bytes and the traffic of a namespace and its topics",
		Long: "Show what a namespace and each of its topics store, and their traffic in the last minute. STORED is\n" +
			"uncompressed, and counts one replica. WAITING is the part of it in timed messages, in retries that\n" +
			"are not due, and in transactions without a decision.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := namespace.Check(args[0]); err != nil {
				return command.AsUsage(err)
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			list, partial, err := accessadmin.MeasuredNamespaces(cmd.Context(), a, f.Target, protocol.UsageHeader{Namespace: args[0], Topics: true})
			if len(list) == 0 {
				return f.Explain(err)
			}
			n := list[0]
			if err == nil && len(n.Topics) == 0 && n.Used.Topics == 0 {
				f.WarnIfNoTopics(cmd, n.Name)
				h, unknown := accessadmin.ReadHoldings(cmd.Context(), a, f.Target, n.Name)
				if unknown == nil && h.Empty() && n.Own != nil && *n.Own == (protocol.NamespaceAmounts{}) {
					return fmt.Errorf("namespace %s does not exist", n.Name)
				}
			}
			warnOfUsage(cmd, list, partial)
			return errors.Join(f.Explain(err), describeNamespace(cmd, f.Output.Value, n))
		},
	}
	f.AddTo(cmd)
	return cmd
}

func describeNamespace(cmd *cobra.Command, format string, n accessadmin.MeasuredNamespace) error {
	out := cmd.OutOrStdout()
	if format == "json" {
		return render.PrintJSON(out, n)
	}
	of := func(used, limit string) string {
		if limit == "-" {
			return used + ", no limit"
		}
		return used + " of " + limit
	}
	_, err := render.Fprintf(out, "Namespace: %s\nStored:    %s\nTopics:    %s\nQueues:    %s\nRetention: %s\n\n", n.Name,
		of(textvalue.FormatBytes(n.Usage.StoredBytes), bytesCell(n.Limits.StoredBytes)),
		of(fmt.Sprint(n.Used.Topics), countCell(n.Limits.Topics)),
		of(fmt.Sprint(n.Used.Queues), countCell(n.Limits.Queues)),
		of(hoursCell(n.Used.RetentionHours), hoursCell(n.Limits.RetentionHours)))
	rows := render.Table{Head: append([]string{"TOPIC", "STORED", "WAITING"}, trafficHead...)}
	for _, t := range append(n.Topics, accessadmin.MeasuredTopic{Name: "(all)", Usage: n.Usage}) {
		rows.Add(append([]string{t.Name, bytesCell(t.Usage.StoredBytes), bytesCell(t.Usage.WaitingBytes)}, trafficCells(t.Usage)...)...)
	}
	return errors.Join(err, rows.Print(out))
}

// trafficHead has the titles of trafficCells.
var trafficHead = []string{"IN/S", "BYTES IN/S", "OUT/S", "BYTES OUT/S"}

func trafficCells(u protocol.Usage) []string {
	rate := func(perSecond float64) string {
		if perSecond == 0 {
			return "-"
		}
		return strconv.FormatFloat(perSecond, 'f', 1, 64)
	}
	return []string{rate(u.MessagesIn), bytesCell(int64(u.BytesIn)), rate(u.MessagesOut), bytesCell(int64(u.BytesOut))}
}

// warnOfUsage prints the warnings about a result of accessadmin.MeasuredNamespaces.
func warnOfUsage(cmd *cobra.Command, list []accessadmin.MeasuredNamespace, partial bool) {
	if partial {
		cmd.PrintErrln("goddard: the stored bytes are too low, because a broker is still measuring, or has an older version")
	}
	for _, n := range list {
		if n.Full() {
			cmd.PrintErrf("goddard: namespace %s has reached its limit of stored bytes, so its sends are refused\n", n.Name)
		}
	}
}
