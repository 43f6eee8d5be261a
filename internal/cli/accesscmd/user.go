// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textfile"
)

func NewUser() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "user",
		Short: "Create, list, change and delete users, and rotate their keys",
		Long: "Manage the users of a cluster that runs with --auth. The name of a user is the access key of its clients.\n\n" +
			"These commands need the keys of a user with the role admin in " + command.AccessKeyVariable + " and " + command.SecretKeyVariable + ", or the cluster key.",
	}
	cmd.AddCommand(
		newUserCreate(), newUserList(), newUserActivity(), newUserUpdate(), newUserConfine(),
		newUserRotate(), newUserDelete(), newUserImport(), newUserReset(),
	)
	return cmd
}

// roleFlag is the value of --role.
type roleFlag struct{ role *auth.Role }

func (f *roleFlag) Type() string { return "viewer|operator|admin|none" }

func (f *roleFlag) String() string {
	if f.role == nil {
		return ""
	}
	return string(*f.role)
}

func (f *roleFlag) Set(text string) error {
	role, err := auth.ParseRole(text)
	f.role = &role
	return err
}

// secretSource is where a new secret key comes from.
type secretSource struct{ stdin bool }

func (s *secretSource) addTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&s.stdin, "secret-stdin", false, "read the secret key from standard input instead of generating it")
}

func (s *secretSource) read(cmd *cobra.Command) (string, error) {
	if !s.stdin {
		return auth.NewSecret(), nil
	}
	command.BeginWork(cmd)
	text, err := textfile.ReadAll(io.LimitReader(cmd.InOrStdin(), 4<<10))
	if err != nil {
		return "", fmt.Errorf("--secret-stdin: %w", err)
	}
	secret := strings.TrimSpace(string(text))
	if len(secret) < accessadmin.MinSecret || strings.ContainsAny(secret, "\r\n") {
		return "", fmt.Errorf("--secret-stdin: want one line of at least %d characters", accessadmin.MinSecret)
	}
	return secret, nil
}

// userChange sends a command and prints its outcome.
type userChange struct {
	command.ClusterFlags
	secret secretSource
	guard  confinementGuard
	// confirm is asked before the old keys end.
	confirm command.Confirmation
}

// run prints done after the name of the user, and a generated secret key if it was set.
func (c *userChange) run(cmd *cobra.Command, commandLine auth.Command, done func(auth.Outcome) string) error {
	if err := auth.CheckName(commandLine.Name); err != nil && commandLine.Op == auth.OpCreate {
		return command.AsUsage(err)
	}
	a, closeAdmin, err := c.Open()
	if err != nil {
		return err
	}
	defer closeAdmin()
	if commandLine.Op == auth.OpRetire {
		if err := c.confirmRetiring(cmd, a, commandLine.Name); err != nil {
			return err
		}
	}
	out, err := c.guard.send(cmd, a, c.Target, commandLine)
	if err != nil && out.User.Name == "" {
		return c.Explain(err)
	}
	warnIfUnconfined(cmd, &out.User)
	var oldUses []activity.Row
	if op := commandLine.Op; (op == auth.OpRotate || op == auth.OpRetire) && len(out.User.Keys) > 0 {
		oldUses = c.oldKeyUses(cmd, a, &out.User, op)
	}
	shown := ""
	if out.SecretSet && !c.secret.stdin {
		shown = commandLine.Secret
	}
	w := cmd.OutOrStdout()
	if c.Output.Value == "json" {
		return errors.Join(err, render.PrintJSON(w, struct {
			userJSON
			SecretKey  string         `json:"secretKey,omitempty"`
			OldKeyUses []activity.Row `json:"oldKeyUses,omitempty"`
		}{jsonOfUser(out.User), shown, oldUses}))
	}
	text := "user " + commandLine.Name + " " + done(out) + "\n"
	if shown != "" {
		text += "access key  " + commandLine.Name + "\nsecret key  " + shown + "  (shown only now)\n"
	}
	_, writeErr := io.WriteString(w, text)
	noticeOldKeyUses(a, oldUses)
	return errors.Join(err, writeErr)
}

// confirmRetiring returns nil if no client is known or suspected to use an old key, or if the operator accepts that.
func (c *userChange) confirmRetiring(cmd *cobra.Command, a *admin.Conn, name string) error {
	users, err := usersNamed(cmd.Context(), a, &c.ClusterFlags, []string{name})
	if err != nil {
		return err
	}
	plan, err := c.confirm.Plan(cmd, a, c.Target, &change.RetireKeys{User: &users[0]})
	if err != nil {
		return c.Explain(err)
	}
	unseen, err := c.confirm.Settle(cmd, plan, "End the old keys of user "+name+"?")
	unseen.Notify(a)
	return err
}

func fixedText(text string) func(auth.Outcome) string {
	return func(auth.Outcome) string { return text }
}

func newUserCreate() *cobra.Command {
	var c userChange
	var role roleFlag
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a user and print its secret key",
		Long: "Create a user and print its secret key. Without a role it has no rights, until 'goddard acl grant'\n" +
			"gives it some.\n\n" +
			"A viewer sees state, settings and messages. An operator also sends and consumes, and creates and\n" +
			"changes topics and groups. An admin may do everything.",
		Example: "  goddard user create alice --role operator",
		RunE: func(cmd *cobra.Command, args []string) error {
			secret, err := c.secret.read(cmd)
			if err != nil {
				return err
			}
			return c.run(cmd, auth.Command{Op: auth.OpCreate, Name: args[0], Role: role.role, Secret: secret}, func(out auth.Outcome) string {
				if role.role == nil && out.User.Role != auth.NoRole {
					return "exists in the console, and now has a key with its role " + string(out.User.Role)
				}
				return "created"
			})
		},
	}
	c.AddTo(cmd)
	c.secret.addTo(cmd)
	c.guard.addTo(cmd)
	cmd.Flags().Var(&role, "role", "predefined rights of the user (default none)")
	return cmd
}

func newUserUpdate() *cobra.Command {
	var c userChange
	var role roleFlag
	var enable, disable bool
	cmd := &cobra.Command{
		Use:   "update NAME",
		Short: "Change the role of a user, or disable it",
		Long: "Change the role of a user, or disable it. Connections that use a right that the user loses are closed.\n\n" +
			"The role applies to all namespaces. For a role within one namespace, use 'goddard user confine'.",
		Example: "  goddard user update alice --role viewer\n  goddard user update billing --disable",
		RunE: func(cmd *cobra.Command, args []string) error {
			commandLine := auth.Command{Op: auth.OpUpdate, Name: args[0], Role: role.role}
			switch {
			case enable && disable:
				return command.Usagef("--enable and --disable exclude each other")
			case enable || disable:
				commandLine.Disabled = &disable
			case role.role == nil:
				return command.Usagef("nothing to change: give --role, --enable or --disable")
			}
			return c.run(cmd, commandLine, fixedText("changed"))
		},
	}
	c.AddTo(cmd)
	c.guard.addTo(cmd)
	cmd.Flags().Var(&role, "role", "predefined rights of the user")
	cmd.Flags().BoolVar(&disable, "disable", false, "refuse all requests and logins of the user")
	cmd.Flags().BoolVar(&enable, "enable", false, "undo --disable")
	return cmd
}

func newUserRotate() *cobra.Command {
	var c userChange
	var grace time.Duration
	var finish bool
	cmd := &cobra.Command{
		Use:   "rotate NAME",
		Short: "Give a user a new secret key, while the old one still works",
		Long: "Give a user a new secret key and print it. The old key works for --grace, so that clients can change\n" +
			"one after the other. When all clients have the new key, --finish revokes the old key. If a key has\n" +
			"leaked, use --grace 0. The command prints the hosts that have used the old keys.\n\n" +
			"--finish names the hosts that still use an old key, and the servers that cannot tell. It then asks for\n" +
			"confirmation, or without a terminal needs --yes.",
		Example: "  goddard user rotate billing\n  goddard user rotate billing --finish",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case finish && (c.secret.stdin || cmd.Flags().Changed("grace")):
				return command.Usagef("--finish makes no new key, so it takes neither --grace nor --secret-stdin")
			case finish:
				return c.run(cmd, auth.Command{Op: auth.OpRetire, Name: args[0]}, fixedText("has only its newest key now"))
			}
			secret, err := c.secret.read(cmd)
			if err != nil {
				return err
			}
			return c.run(cmd, auth.Command{Op: auth.OpRotate, Name: args[0], Secret: secret, Grace: grace}, func(out auth.Outcome) string {
				if keys := out.User.Keys; len(keys) > 1 {
					return "has a new key; the old key works until " + render.Moment(keys[1].Expires.UnixMilli()).String()
				}
				return "has a new key, and no other"
			})
		},
	}
	c.AddTo(cmd)
	c.secret.addTo(cmd)
	cmd.Flags().DurationVar(&grace, "grace", auth.DefaultGrace, "`time` for which the old key still works")
	cmd.Flags().BoolVarP(&c.confirm.Yes, "yes", "y", false, "with --finish, revoke the old keys even if clients may still use them")
	cmd.Flags().BoolVar(&finish, "finish", false, "revoke the old keys now")
	return cmd
}

// forgetsKeys precedes the question for every user, because servers do not tell whether a user has ended keys.
const forgetsKeys = "Servers forget the ended keys of a deleted user, so an old file of users can bring them back. If a key\n" +
	"has leaked, keep the user: run 'goddard user rotate NAME --grace 0' and 'goddard user update NAME --disable'."

func newUserDelete() *cobra.Command {
	var c userChange
	cmd := &cobra.Command{
		Use:   "delete NAME...",
		Short: "Delete users with their keys, passwords and rights",
		Long: "Delete users with their keys, passwords and rights. The command asks for confirmation. Without a\n" +
			"terminal, it needs --yes.\n\n" + forgetsKeys,
		RunE: func(cmd *cobra.Command, names []string) error {
			if !c.confirm.Yes {
				cmd.PrintErrln(forgetsKeys)
			}
			question := "Delete " + strings.Join(names, ", ") + "? Their clients are refused at once."
			if err := c.confirm.Confirm(cmd, change.Known{Asks: change.AskAlways}, question); err != nil {
				return err
			}
			var errs []error
			for _, name := range names {
				errs = append(errs, c.run(cmd, auth.Command{Op: auth.OpDelete, Name: name}, fixedText("deleted")))
			}
			return errors.Join(errs...)
		},
	}
	c.AddTo(cmd)
	cmd.Flags().BoolVarP(&c.confirm.Yes, "yes", "y", false, "do not ask for confirmation; without a terminal, this is needed")
	return cmd
}

// userJSON is a user in the output of commands.
type userJSON struct {
	User     string       `json:"user"`
	Role     auth.Role    `json:"role,omitempty"`
	Disabled bool         `json:"disabled"`
	Keys     []keyJSON    `json:"keys"`
	Entries  []auth.Entry `json:"entries"`
	File     string       `json:"file,omitempty"`
	// Namespace is the namespace to which the user is confined.
	Namespace string `json:"namespace,omitempty"`
}

func jsonOfUser(u auth.User) userJSON {
	keys := []keyJSON{}
	for _, k := range u.WithoutSecrets().Keys {
		keys = append(keys, keyJSON{Key: k})
	}
	confined, _ := u.Confinement()
	return userJSON{u.Name, u.Role, u.Disabled, keys, append([]auth.Entry{}, u.Entries...), u.File, confined}
}

// usersNamed returns the users with the given names, or all.
func usersNamed(ctx context.Context, a *admin.Conn, f *command.ClusterFlags, names []string) ([]auth.User, error) {
	listing, err := accessadmin.Users(ctx, a, f.Target)
	if err != nil {
		return nil, f.Explain(err)
	}
	for _, name := range names {
		if !slices.ContainsFunc(listing.Users, func(u auth.User) bool { return u.Name == name }) {
			return nil, fmt.Errorf("%w: 'goddard user list' shows the users", auth.NoUser(name))
		}
	}
	return slices.DeleteFunc(listing.Users, func(u auth.User) bool { return len(names) > 0 && !slices.Contains(names, u.Name) }), nil
}
