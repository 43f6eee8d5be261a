// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type userList struct {
	Users []userRow `json:"users" doc:"users of the console, sorted by name"`
}

type userRow struct {
	Name    string       `json:"name" doc:"name of the user"`
	Role    account.Role `json:"role" enum:"viewer|operator|admin" doc:"role of the user"`
	Changed time.Time    `json:"passwordChanged" doc:"time at which the password was last set"`

	Disabled  bool   `json:"disabled,omitempty" doc:"true if the user is locked out"`
	Namespace string `json:"namespace,omitempty" doc:"namespace to which the user is confined, and in which alone the role applies; absent if the user is not confined"`
}

func userRowOf(u account.User) userRow {
	return userRow{Name: u.Name, Role: u.Role, Changed: u.Changed, Disabled: u.Disabled, Namespace: u.Namespace}
}

type usersQuery struct {
	Sort string `json:"sort" enum:"name|role|changed" doc:"column by which the list is sorted; default: by name"`
	api.Ordering
}

func ListUsers(_ context.Context, c *api.Call, in *usersQuery) (*userList, error) {
	list := &userList{Users: []userRow{}}
	for _, u := range c.Users.All() {
		list.Users = append(list.Users, userRowOf(u))
	}
	api.Sort(c, list.Users, in.Sort, in.Ordering,
		api.LowestFirst("name", func(u userRow) string { return u.Name }),
		api.LowestFirst("role", func(u userRow) account.Role { return u.Role }),
		api.HighestFirst("changed", func(u userRow) int64 { return u.Changed.UnixMilli() }),
	)
	return list, nil
}

type userInput struct {
	Name     string       `json:"name" need:"true" doc:"name of the new user: 1 to 64 letters, digits or the characters . _ @ -"`
	Password string       `json:"password" need:"true" secret:"true" doc:"password for the console, at least 10 characters"`
	Role     account.Role `json:"role" enum:"viewer|operator|admin" need:"true" doc:"role of the new user"`
}

func CreateUser(ctx context.Context, c *api.Call, in *userInput) (*api.Done, error) {
	if c.Users.Exists(in.Name) {
		return nil, apierror.Invalid("user %s exists already", in.Name)
	}
	err := c.Users.Create(ctx, in.Name, in.Role, in.Password)
	return &api.Done{Message: c.Say("User %s was created.", in.Name), Location: "/users"}, err
}

type userChange struct {
	Name     string       `json:"name" doc:"name of the user"`
	Password string       `json:"password" secret:"true" doc:"new password, at least 10 characters; default: unchanged"`
	Role     account.Role `json:"role" enum:"viewer|operator|admin" doc:"new role of the user; default: unchanged"`
}

// SetPasswordAction is the action in the audit log when an administrator sets a password.
const SetPasswordAction = "set the password of a user"

func ChangeUser(ctx context.Context, c *api.Call, in *userChange) (*api.Done, error) {
	if !c.Users.Exists(in.Name) {
		return nil, apierror.Missing("there is no user %s", in.Name)
	}
	if demotes := in.Role != "" && in.Role != account.Manager; demotes && in.Name == c.User.Name && c.Session != "" {
		return nil, errLockOut
	}
	err := c.Users.Set(ctx, in.Name, in.Role, in.Password)
	if err == nil && in.Password != "" { // The entry of the request leaves out the password.
		c.Record(api.AuditEntry{Time: c.Now(), User: c.User.Name, Address: c.Addr.String(), Action: SetPasswordAction, Object: in.Name})
	}
	return &api.Done{Message: c.Say("User %s was changed.", in.Name), Location: "/users"}, err
}

type userQuery struct {
	Name string `json:"name" doc:"name of the user"`
}

type userRemoval struct {
	userQuery
	api.Confirming
}

// approve checks the deletion of a user with some valid keys. It loses no messages, so it needs no confirmation, but
// a token must cover the keys.
func (in *userRemoval) approve(ctx context.Context, c *api.Call, u *auth.User) error {
	keys := int64(len(accessUserOf(u).Keys))
	text := protocol.Say("secret keys that stop working, together with the user's rights: %d", keys)
	deletion := &change.Known{Name: "delete user " + in.Name, Loss: change.Item{Kind: change.Keys, Count: keys, Text: text}}
	_, err := c.Approve(ctx, deletion, api.Confirming{DryRun: in.DryRun, Confirm: cmp.Or(in.Confirm, "yes")})
	return err
}

func DeleteUser(ctx context.Context, c *api.Call, in *userRemoval) (*api.Done, error) {
	if !c.Users.Exists(in.Name) {
		return nil, apierror.Missing("there is no user %s", in.Name)
	}
	stored, _ := c.Users.Directory.Find(in.Name) // A user that is only in the console's file has no keys.
	if err := in.approve(ctx, c, &stored); err != nil {
		return nil, err
	}
	return &api.Done{Message: c.Say("User %s was deleted.", in.Name), Location: "/users"}, c.Users.Remove(ctx, in.Name)
}

func ShowAccount(_ context.Context, c *api.Call, _ *api.None) (*userRow, error) {
	return new(userRowOf(c.User)), nil
}

type passwordChange struct {
	Old string `json:"old" need:"true" secret:"true" doc:"your current password"`
	New string `json:"new" need:"true" secret:"true" doc:"your new password, at least 10 characters"`
}

// ChangePassword ends all sessions of the user.
func ChangePassword(ctx context.Context, c *api.Call, in *passwordChange) (*api.Done, error) {
	if c.User.SingleSignOn() {
		return nil, apierror.Invalid("You use single sign-on. Change your password at the identity provider.")
	}
	if c.Guard.Wait(c.Addr, c.User.Name) > 0 {
		return nil, apierror.Refused(http.StatusTooManyRequests, "too many wrong passwords: wait a moment")
	}
	_, ok := c.Users.Verify(c.User.Name, in.Old)
	if !ok {
		return nil, apierror.Invalid("the old password is wrong")
	}
	c.Guard.Succeeded(c.Addr, c.User.Name)
	err := c.Users.SetOwn(ctx, c.User, in.New)
	return &api.Done{Message: c.Say("The password was changed. Log in with the new one."), Location: "/login"}, err
}
