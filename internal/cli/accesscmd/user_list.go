// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// keyJSON is a key in the output of commands. Only 'user list' shows its use.
type keyJSON struct {
	auth.Key
	Clients     []diagnosis.KeyClient `json:"clients,omitempty"`
	UnusedSince time.Time             `json:"unusedSince,omitzero"`
}

func newUserList() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List users",
		Long: "List the users with their roles and keys, but without secrets. 'goddard acl list' shows their entries.\n\n" +
			"The last use of each key is shown with the client's address, and JSON has all addresses.\n" +
			"'goddard user activity' shows what the clients have done.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			users, err := usersNamed(cmd.Context(), a, &f, nil)
			if err != nil {
				return err
			}
			use := diagnosis.LastUses(cmd.Context(), a, f.Target, "")
			noticeUnasked(a, use)
			rows := render.Table{Head: []string{"USER", "ROLE", "STATE", "ENTRIES", "KEYS", "LAST USE"}}
			for _, u := range users {
				if own, _ := u.Confinement(); own != cmp.Or(command.NamespaceOf(cmd), own) {
					continue
				}
				if f.Output.Value == "json" {
					if err := render.PrintJSON(cmd.OutOrStdout(), jsonWithUse(u, use)); err != nil {
						return err
					}
					continue
				}
				state := map[bool]string{false: "enabled", true: "disabled"}[u.Disabled]
				rows.Add(u.Name, roleText(&u), state, strconv.Itoa(len(u.Entries)), keysText(&u), useText(&u, use))
			}
			return rows.Print(cmd.OutOrStdout())
		},
	}
	f.AddTo(cmd)
	return cmd
}

func keysText(u *auth.User) string {
	switch {
	case u.File != "":
		return "in " + u.File
	case len(u.Keys) == 0:
		return "none (console only)"
	}
	text := "1"
	if created := u.Keys[0].Created; !created.IsZero() {
		text = "since " + render.Moment(created.UnixMilli()).String()
	}
	for _, old := range u.Keys[1:] {
		if old.Expires.After(time.Now()) {
			text += "; an old key until " + render.Moment(old.Expires.UnixMilli()).String()
		}
	}
	return text
}

// jsonWithUse is jsonOfUser with the use of the keys.
func jsonWithUse(u auth.User, use *diagnosis.ActivityReport) userJSON {
	row := jsonOfUser(u)
	for i := range row.Keys {
		k := &row.Keys[i]
		k.Clients = use.Clients(u.Name, i)
		if len(k.Clients) == 0 && isValid(k.Key, use.Now) {
			k.UnusedSince = use.UnusedSince(k.Key)
		}
	}
	return row
}

func isValid(k auth.Key, now time.Time) bool { return k.Expires.IsZero() || k.Expires.After(now) }

// useText describes the last use of each valid key.
func useText(u *auth.User, use *diagnosis.ActivityReport) string {
	var parts []string
	for i, key := range u.Keys {
		if !isValid(key, use.Now) {
			continue
		}
		text := "unknown"
		switch clients, since := use.Clients(u.Name, i), use.UnusedSince(key); {
		case len(clients) > 0:
			text = render.Moment(clients[0].Last.UnixMilli()).Ago(use.Now) + " from " + clients[0].Host()
			if len(clients) > 1 {
				text += fmt.Sprintf(" (and %d more)", len(clients)-1)
			}
		case since.IsZero():
		case since.Equal(key.Created):
			text = "never"
		default:
			text = "not since " + render.Moment(since.UnixMilli()).String()
		}
		if i > 0 {
			text = "old key: " + text
		}
		parts = append(parts, text)
	}
	return cmp.Or(strings.Join(parts, "; "), "-")
}
