// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"net/http"
	"time"
)

type userList struct {
	Users []userRow `json:"users"`
}

type userRow struct {
	Name    string    `json:"name"`
	Role    role      `json:"role" enum:"viewer|operator|admin"`
	Changed time.Time `json:"passwordChanged"`
}

func listUsers(_ context.Context, c *call, _ *none) (*userList, error) {
	list := &userList{Users: []userRow{}}
	for _, u := range c.users.all() {
		list.Users = append(list.Users, userRow{u.Name, u.Role, u.Changed})
	}
	return list, nil
}

type userInput struct {
	Name     string `json:"name" need:"true"`
	Password string `json:"password" need:"true" secret:"true" doc:"at least 10 characters"`
	Role     role   `json:"role" enum:"viewer|operator|admin" need:"true"`
}

func createUser(ctx context.Context, c *call, in *userInput) (*done, error) {
	if c.users.exists(in.Name) {
		return nil, invalid("user %s exists already", in.Name)
	}
	err := c.users.create(ctx, in.Name, in.Role, in.Password)
	return &done{c.say("User %s was created.", in.Name), "/users"}, err
}

type userChange struct {
	Name     string `json:"name"`
	Password string `json:"password" secret:"true" doc:"at least 10 characters; default: unchanged"`
	Role     role   `json:"role" enum:"viewer|operator|admin" doc:"default: unchanged"`
}

func changeUser(ctx context.Context, c *call, in *userChange) (*done, error) {
	if !c.users.exists(in.Name) {
		return nil, missing("there is no user %s", in.Name)
	}
	err := c.users.set(ctx, in.Name, in.Role, in.Password)
	return &done{c.say("User %s was changed.", in.Name), "/users"}, err
}

type userQuery struct {
	Name string `json:"name"`
}

func deleteUser(ctx context.Context, c *call, in *userQuery) (*done, error) {
	return &done{c.say("User %s was deleted.", in.Name), "/users"}, c.users.remove(ctx, in.Name)
}

func showAccount(_ context.Context, c *call, _ *none) (*userRow, error) {
	return &userRow{c.user.Name, c.user.Role, c.user.Changed}, nil
}

type passwordChange struct {
	Old string `json:"old" need:"true" secret:"true"`
	New string `json:"new" need:"true" secret:"true" doc:"at least 10 characters"`
}

// changePassword ends all sessions of the user.
func changePassword(ctx context.Context, c *call, in *passwordChange) (*done, error) {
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
