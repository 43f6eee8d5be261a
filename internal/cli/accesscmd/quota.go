// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func NewQuota() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "quota",
		Short: "Limit the messages, bytes and connections of users, topics, consumer groups and namespaces",
		Long: "Limit what a user may send and read, the connections of a user, and the traffic of a topic. Each\n" +
			"server applies the limits by itself. The name * sets the quota of each user or topic that has no\n" +
			"quota of its own. Quotas of users need access control (--auth).",
		Example: "  goddard quota set --topic orders --messages 1000 --bytes 10MiB\n  goddard quota set --user '*' --connections 100\n  goddard quota list",
	}
	cmd.AddCommand(newQuotaSet(), newQuotaList(), newQuotaDelete())
	return cmd
}

// quotaFlags are the flags of the commands that change a quota.
type quotaFlags struct {
	command.ClusterFlags
	user, topic, group string
}

func (f *quotaFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.user, "user", "", "`name` of the user, or * for each user without a quota of its own")
	cmd.Flags().StringVar(&f.topic, "topic", "", "`name` of the topic, or * for each topic without a quota of its own")
	cmd.Flags().StringVar(&f.group, "group", "", "`name` of the consumer group")
	f.ClusterFlags.AddTo(cmd)
}

// change sends a change for the subject of the flags.
func (f *quotaFlags) change(cmd *cobra.Command, c quota.Change) (quota.Listing, error) {
	named := slices.DeleteFunc([]quota.Subject{{Kind: quota.User, Name: f.user}, {Kind: quota.Topic, Name: f.topic}, {Kind: quota.Group, Name: f.group}},
		func(s quota.Subject) bool { return s.Name == "" })
	if len(named) == 0 && cmd.Flags().Changed("namespace") { // The namespace of a context is no subject.
		named = append(named, quota.Subject{Kind: quota.Namespace, Name: command.NamespaceOf(cmd)})
	}
	if len(named) != 1 {
		return quota.Listing{}, command.Usagef("use either --user or --topic or --group, or --namespace alone")
	}
	if command.NamespaceOf(cmd) != "" && strings.HasSuffix(f.topic+f.group, "*") {
		return quota.Listing{}, command.Usagef("a default quota applies to all namespaces: add --namespace ''")
	}
	c.Subject = named[0]
	if err := c.Check(); err != nil {
		return quota.Listing{}, command.AsUsage(err)
	}
	a, done, err := f.Open()
	if err != nil {
		return quota.Listing{}, err
	}
	defer done()
	listing, err := accessadmin.ChangeQuota(cmd.Context(), a, f.Target, c)
	if err == nil && len(listing.Quotas) == 0 {
		return listing, fmt.Errorf("%s has no quota: see 'goddard quota list'", c.Subject)
	}
	if err == nil && !c.Delete && accessadmin.LacksSubject(cmd.Context(), a, f.Target, c.Subject) {
		cmd.PrintErrf("goddard: there is no %s: the quota has no effect until it is created\n", c.Subject)
	}
	if err == nil && !c.Delete && c.Kind == quota.Namespace {
		f.WarnIfNoTopics(cmd, c.Name)
	}
	return listing, f.Explain(err)
}

func newQuotaSet() *cobra.Command {
	var f quotaFlags
	var c quota.Change
	cmd := &cobra.Command{
		Use:   "set (--user NAME | --topic NAME | --group NAME | --namespace NAME)",
		Short: "Set limits of a user, a topic, a consumer group or a namespace",
		Long: "Set limits of a user or a topic at each server. The other limits of the quota stay as they are. 0\n" +
			"means no limit. Bytes may have a unit: kB, MB, GB, KiB, MiB or GiB.\n\n" +
			"With --namespace alone, the limits apply to all topics of that namespace together.\n\n" +
			"For a consumer group, only --messages applies. It limits the messages that the group receives per\n" +
			"second from the whole cluster. At the limit, its consumers wait instead of failing.",
		Example: "  goddard quota set --user shop --messages 5000 --read-bytes 20MiB --connections 50\n  goddard quota set --topic logs --bytes 1MiB",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c == (quota.Change{}) {
				return command.Usagef("no limit: use --messages, --bytes, --read-bytes or --connections")
			}
			listing, err := f.change(cmd, c)
			return errors.Join(err, printQuotas(cmd, f.Output.Value, listing))
		},
	}
	f.addTo(cmd)
	cmd.Flags().Var(limitFlag{to: &c.Messages}, "messages", "messages that may be sent per second, or with --group delivered")
	cmd.Flags().Var(limitFlag{to: &c.Bytes, bytes: true}, "bytes", "bytes that may be sent per second")
	cmd.Flags().Var(limitFlag{to: &c.ReadBytes, bytes: true}, "read-bytes", "bytes that consumers may read per second")
	cmd.Flags().Var(limitFlag{to: &c.Connections}, "connections", "connections of the producers and consumers of a user")
	return cmd
}

func newQuotaDelete() *cobra.Command {
	var f quotaFlags
	cmd := &cobra.Command{
		Use:   "delete (--user NAME | --topic NAME | --group NAME | --namespace NAME)",
		Short: "Delete the quota of a user, a topic, a consumer group or a namespace",
		Long:  "Delete the quota of a user or a topic. Then the quota * applies, if there is one.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			listing, err := f.change(cmd, quota.Change{Delete: true})
			if err != nil {
				return err
			}
			if f.Output.Value == "json" {
				return render.PrintJSON(cmd.OutOrStdout(), listing.Quotas[0])
			}
			_, err = render.Fprintf(cmd.OutOrStdout(), "deleted the quota of %s\n", listing.Quotas[0].Subject)
			return err
		},
	}
	f.addTo(cmd)
	return cmd
}

func newQuotaList() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the quotas",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			listing, err := accessadmin.Quotas(cmd.Context(), a, f.Target)
			if err != nil {
				return f.Explain(err)
			}
			listing.Quotas = slices.DeleteFunc(listing.Quotas, func(q quota.Quota) bool {
				if q.Kind == quota.Namespace {
					return !command.InNamespace(cmd, namespace.Prefix(q.Name))
				}
				return q.Kind != quota.User && q.Name != "*" && !command.InNamespace(cmd, q.Name)
			})
			if len(listing.Quotas) == 0 {
				render.ReportNone(cmd, f.Output.Value, "quotas")
			}
			return printQuotas(cmd, f.Output.Value, listing)
		},
	}
	f.AddTo(cmd)
	return cmd
}

func printQuotas(cmd *cobra.Command, format string, listing quota.Listing) error {
	cell := func(limit int64, text string) string {
		if limit == 0 {
			return "-"
		}
		return text
	}
	rows, unused := render.Table{Head: []string{"KIND", "NAME", "MESSAGES/S", "BYTES/S", "READ BYTES/S", "CONNECTIONS"}}, false
	for _, q := range listing.Quotas {
		unused = unused || q.Kind == quota.User && !listing.Users
		if format == "json" {
			if err := render.PrintJSON(cmd.OutOrStdout(), q); err != nil {
				return err
			}
			continue
		}
		rows.Add(string(q.Kind), q.Name, cell(q.Messages, strconv.FormatInt(q.Messages, 10)), cell(q.Bytes, textvalue.FormatBytes(q.Bytes)),
			cell(q.ReadBytes, textvalue.FormatBytes(q.ReadBytes)), cell(q.Connections, strconv.FormatInt(q.Connections, 10)))
	}
	if unused {
		cmd.PrintErrln("goddard: quotas of users have no effect until the servers are started with --auth")
	}
	return rows.Print(cmd.OutOrStdout())
}

// limitFlag is a flag for a limit, which stays nil if the flag is not used.
type limitFlag struct {
	to    **int64
	bytes bool
}

func (f limitFlag) String() string { return "" }

func (f limitFlag) Type() string {
	if f.bytes {
		return "size"
	}
	return "number"
}

func (f limitFlag) Set(text string) (err error) {
	text = strings.TrimSuffix(strings.ToLower(strings.TrimSpace(text)), "/s")
	*f.to = new(int64)
	if f.bytes {
		**f.to, err = textvalue.Bytes(text)
	} else {
		**f.to, err = textvalue.Int(text, 64)
	}
	return err
}
