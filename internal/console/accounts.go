// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"net/http"
	"time"
)

type userList struct {
	Users []userRow `json:"users" doc:"users of the console, sorted by name"`
}

type userRow struct {
	Name    string    `json:"name" doc:"name of the user"`
	Role    role      `json:"role" enum:"viewer|operator|admin" doc:"role of the user"`
	Changed time.Time `json:"passwordChanged" doc:"time at which the password was last set"`

	Namespace string `json:"namespace,omitempty" doc:"namespace to which the user is confined, and in which alone the role applies; absent if the user is not confined"`
}

func listUsers(_ context.Context, c *call, _ *none) (*userList, error) {
	list := &userList{Users: []userRow{}}
	for _, u := range c.users.all() {
		list.Users = append(list.Users, userRow{u.Name, u.Role, u.Changed, u.namespace})
	}
	return list, nil
}

type userInput struct {
	Name     string `json:"name" need:"true" doc:"name of the new user: 1 to 64 letters, digits or the characters . _ @ -"`
	Password string `json:"password" need:"true" secret:"true" doc:"password for the console, at least 10 characters"`
	Role     role   `json:"role" enum:"viewer|operator|admin" need:"true" doc:"role of the new user"`
}

func createUser(ctx context.Context, c *call, in *userInput) (*done, error) {
	if c.users.exists(in.Name) {
		return nil, invalid("user %s exists already", in.Name)
	}
	err := c.users.create(ctx, in.Name, in.Role, in.Password)
	return &done{c.say("User %s was created.", in.Name), "/users"}, err
}

type userChange struct {
	Name     string `json:"name" doc:"name of the user"`
	Password string `json:"password" secret:"true" doc:"new password, at least 10 characters; default: unchanged"`
	Role     role   `json:"role" enum:"viewer|operator|admin" doc:"new role of the user; default: unchanged"`
}

func changeUser(ctx context.Context, c *call, in *userChange) (*done, error) {
	if !c.users.exists(in.Name) {
		return nil, missing("there is no user %s", in.Name)
	}
	err := c.users.set(ctx, in.Name, in.Role, in.Password)
	return &done{c.say("User %s was changed.", in.Name), "/users"}, err
}

type userQuery struct {
	Name string `json:"name" doc:"name of the user"`
}

func deleteUser(ctx context.Context, c *call, in *userQuery) (*done, error) {
	return &done{c.say("User %s was deleted.", in.Name), "/users"}, c.users.remove(ctx, in.Name)
}

func showAccount(_ context.Context, c *call, _ *none) (*userRow, error) {
	return &userRow{c.user.Name, c.user.Role, c.user.Changed, c.user.namespace}, nil
}

type passwordChange struct {
	Old string `json:"old" need:"true" secret:"true" doc:"your current password"`
	New string `json:"new" need:"true" secret:"true" doc:"your new password, at least 10 characters"`
}

// changePassword ends all sessions of the user.
func changePassword(ctx context.Context, c *call, in *passwordChange) (*done, error) {
	if c.user.SingleSignOn() {
		return nil, invalid("You use single sign-on. Change your password at the identity provider.")
	}
	if c.guard.wait(c.addr, c.user.Name) > 0 {
		return nil, refused(http.StatusTooManyRequests, "too many wrong passwords: wait a moment")
	}
	_, ok := c.users.verify(c.user.Name, in.Old)
	if !ok {
		return nil, invalid("the old password is wrong")
	}
	c.guard.succeeded(c.addr, c.user.Name)
	err := c.users.setOwn(ctx, c.user, in.New)
	return &done{c.say("The password was changed. Log in with the new one."), "/login"}, err
}
