// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

func newUserConfine() *cobra.Command {
	var c userChange
	roleName := string(auth.Operator)
	cmd := &cobra.Command{
		Use:   "confine NAME NAMESPACE",
		Short: "Give a user the rights to one namespace, and no others",
		Long: "Replace the role and all entries of a user by the rights to one namespace. A user that does not exist is\n" +
			"created, and its secret key is printed.\n\n" +
			"Within the namespace, a viewer sees topics, groups and messages. An operator also sends and consumes, and\n" +
			"creates and changes topics and groups. An admin also deletes them, and manages the namespace's users.",
		Example: "  goddard user confine test-team test\n  goddard user confine auditor prod --role viewer",
		RunE: func(cmd *cobra.Command, args []string) error {
			role, err := auth.ParseRole(roleName)
			if err != nil || role == auth.NoRole {
				return command.Usagef("--role=%.40q: want viewer, operator or admin", roleName)
			}
			if namespace.Check(args[1]) != nil {
				return command.Usagef("invalid namespace %.80q: want 1 to %d letters, digits or the characters _ - |, "+
					"and no system name", args[1], namespace.MaxLength)
			}
			change := auth.Command{
				Op:      auth.OpConfine,
				Name:    args[0],
				Secret:  auth.NewSecret(),
				Entries: auth.ConfinedEntries(args[1], role),
			}
			err = c.run(cmd, change, fixedText(fmt.Sprintf("is confined to the namespace %s, as %s", args[1], role)))
			if err != nil {
				return err
			}
			c.WarnIfNoTopics(cmd, args[1])
			if role.Includes(auth.Operator) && c.Output.Value != "json" {
				warnIfUnlimited(cmd, &c.ClusterFlags, args[1])
			}
			return nil
		},
	}
	c.AddTo(cmd)
	cmd.Flags().StringVar(&roleName, "role", roleName, "`role` within the namespace: viewer, operator or admin")
	return cmd
}

// confinementGuard asks on a terminal before a change ends the confinement of a user. A script needs --yes for that.
type confinementGuard struct {
	confirm command.Confirmation
	keep    bool
}

func (g *confinementGuard) addTo(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&g.confirm.Yes, "yes", "y", false,
		"do not ask for confirmation; without a terminal, this is needed to end a user's confinement to a namespace")
	cmd.Flags().BoolVar(&g.keep, "keep-confined", false,
		"fail if the change would end a user's confinement to a namespace (default: ask on a terminal, and fail without one)")
}

// send makes a change. The server decides whether the change ends a confinement.
func (g *confinementGuard) send(
	cmd *cobra.Command, a *admin.Conn, target admin.Target, request auth.Command,
) (auth.Outcome, error) {
	request.KeepConfined = g.keep || !g.confirm.Yes
	out, err := accessadmin.ChangeUser(cmd.Context(), a, target, request)
	if g.keep || !errors.Is(err, auth.ErrEndsConfinement) {
		return out, err
	}
	question := "User " + request.Name + " is confined to a namespace, and would get rights outside of it. " +
		"End the confinement?"
	if declined := g.confirm.Confirm(cmd, change.Known{Asks: change.AskAlways}, question); declined != nil {
		return out, errors.Join(err, declined)
	}
	request.KeepConfined = false
	return accessadmin.ChangeUser(cmd.Context(), a, target, request)
}

// warnIfUnconfined prints a warning if a user has the mark of a namespace, but also rights outside of it.
func warnIfUnconfined(cmd *cobra.Command, u *auth.User) {
	i := slices.IndexFunc(u.Entries, func(e auth.Entry) bool { return e.Resource.Kind == auth.Namespace && !e.Deny })
	if name, _ := u.Confinement(); i >= 0 && name == "" {
		cmd.PrintErrf("goddard: user %s has rights outside of the namespace %s, so it is not confined: "+
			"'goddard user confine' removes them\n", u.Name, u.Entries[i].Resource.Name)
	}
}

// roleText returns the role of a user for a table, such as "operator" or "operator in test".
func roleText(u *auth.User) string {
	if name, role := u.Confinement(); name != "" {
		return fmt.Sprintf("%s in %s", cmp.Or(role, "none"), name)
	}
	if u.Role == auth.NoRole {
		return "-"
	}
	return string(u.Role)
}
