// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func newUserActivity() *cobra.Command {
	var f command.ClusterFlags
	var q diagnosis.ActivityQuery
	var from, until string
	cmd := &cobra.Command{
		Use:   "activity NAME",
		Short: "Show what a user has sent and read, with which key and from where",
		Long: "Show how many messages a user has sent, read, found and exported, for each key, host and topic. The\n" +
			"action login stands for all other requests. The user may have been deleted, and its keys may have ended.\n\n" +
			"Servers count by the hour, for 30 days. So an hour that overlaps --from or --until counts as a whole.\n" +
			"What the answer lacks is printed to standard error.\n\n" +
			"The administrator of a namespace sees what users have done while they were confined to it.",
		Example: "  goddard user activity billing --from 24h\n  goddard user activity billing --hourly -o json",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if q.From, q.Until, err = command.ParseBounds(from, until, textvalue.Clock{Now: time.Now()}); err != nil {
				return command.AsUsage(err)
			}
			if q.User = args[0]; q.User == "" {
				return command.Usagef("the name of the user is empty")
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			r, err := diagnosis.Activity(cmd.Context(), a, f.Target, q)
			if err != nil {
				return f.Explain(err)
			}
			for _, text := range r.Lacks(q.From, fmt.Sprintf) {
				a.Notice("%s", text)
			}
			if len(r.Rows) == 0 {
				render.ReportNone(cmd, f.Output.Value, "records of user "+q.User)
			}
			return printActivity(cmd.OutOrStdout(), f.Output.Value, r.Rows)
		},
	}
	f.AddTo(cmd)
	cmd.Flags().StringVar(&from, "from", "", "only activity since this `time`, such as 24h or \"2026-01-31 10:00\"")
	cmd.Flags().StringVar(&until, "until", "", "only activity before this `time`")
	cmd.Flags().BoolVar(&q.Hourly, "hourly", false, "show a row for each hour instead of the sum")
	return cmd
}

// printActivity prints rows, the oldest first.
func printActivity(w io.Writer, format string, rows []diagnosis.ActivityRow) error {
	table := render.Table{Head: []string{"FIRST", "LAST", "KEY", "HOST", "ACTION", "TOPIC", "MESSAGES"}}
	for _, r := range slices.Backward(rows) {
		if format == "json" {
			if err := render.PrintJSON(w, r.Row); err != nil {
				return err
			}
			continue
		}
		topic, messages := "-", "-"
		if r.Topic != "" {
			topic, messages = r.Topic, strconv.FormatInt(r.Messages, 10)
		}
		table.Add(timeText(r.First), timeText(r.Last), keyText(&r.Row), r.HostText(), string(r.Action), topic, messages)
	}
	return table.Print(w)
}

func timeText(t time.Time) string { return t.Local().Format(time.DateTime) }

// keyText names the key of a row by its state and the time of its creation.
func keyText(r *activity.Row) string {
	if r.KeyCreated.IsZero() {
		return r.Key
	}
	return r.Key + ", of " + timeText(r.KeyCreated)
}

// oldKeyUses returns the last uses of other keys than the newest one of a user. It is called after a rotation, so that a server that
// does not answer cannot delay the end of a key.
func (c *userChange) oldKeyUses(cmd *cobra.Command, a *admin.Conn, u *auth.User, op auth.Op) (uses []activity.Row) {
	r := diagnosis.LastUses(cmd.Context(), a, c.Target, u.Name)
	for _, row := range r.Rows {
		// The server that has answered may not know the new key yet.
		isNewest := row.Key == diagnosis.NewestKey && (op == auth.OpRetire || row.KeyCreated.Equal(u.Keys[0].Created))
		if !isNewest && row.Key != diagnosis.NoKey {
			uses = append(uses, row.Row)
		}
	}
	noticeUnasked(a, r)
	return uses
}

// noticeUnasked names the servers that have not answered.
func noticeUnasked(a *admin.Conn, r *diagnosis.ActivityReport) {
	for _, w := range r.Servers {
		if w.Error != "" {
			a.Notice("the clients of %s are not known (%s)", w.Addr, w.Error)
		}
	}
}

// shownHosts is the number of hosts that a rotation prints as text.
const shownHosts = 20

// noticeOldKeyUses names the hosts that have used the old keys of a user, the latest first.
func noticeOldKeyUses(a *admin.Conn, uses []activity.Row) {
	for _, use := range uses[:min(len(uses), shownHosts)] {
		key := "an earlier key"
		if !use.KeyCreated.IsZero() {
			key = "the key of " + timeText(use.KeyCreated)
		}
		a.Notice("%s has used %s, last at %s", use.HostText(), key, timeText(use.Last))
	}
	if len(uses) > 0 {
		a.Notice("'goddard user activity %s' shows all hosts, and what they have done", uses[0].User)
	}
}
