// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Role is a predefined set of rights. A role applies to the whole cluster, even with the option [Namespace].
type Role string

// The roles that a user can have, from the weakest to the strongest. Each role includes the rights of the weaker ones.
const (
	RoleNone     Role = ""         // has only the rights from [Admin.Grant]
	RoleViewer   Role = "viewer"   // sees state, settings and messages
	RoleOperator Role = "operator" // sends and consumes; creates and changes topics and groups
	RoleAdmin    Role = "admin"    // may do everything
)

// User describes a user of a cluster with access control.
type User struct {
	Name     string // also the user's access key
	Role     Role
	Disabled bool
	Rights   []Right // rights in addition to the role's; topic and group names include their namespaces
}

// Users returns all users, without their secret keys.
//
// All methods for users and rights need Goddard servers with access control, and the keys of a user with [RoleAdmin].
func (a *Admin) Users(ctx context.Context) ([]User, error) {
	listing, err := userrequest.AskAny[userrequest.Listing](ctx, a.a, a.oneCluster(), protocol.ListUsers, nil)
	if err != nil {
		return nil, a.failure("list users", err)
	}
	var users []User
	for _, u := range listing.Users {
		users = append(users, User{Name: u.Name, Role: Role(u.Role), Disabled: u.Disabled, Rights: rightsOf(u.Entries)})
	}
	return users, nil
}

// CreateUser creates a user with a random secret key, and returns the user's credentials. There are three special
// cases:
//   - If the user exists and has a key, the error has the code [CodeInvalidParameter].
//   - If the user exists but has no key, the user gets the new key and the given role. For example, a user who only
//     logs in to the console may have no key.
//   - If only some brokers have made the change, CreateUser returns the credentials together with an error.
func (a *Admin) CreateUser(ctx context.Context, name string, role Role) (Credentials, error) {
	return a.changeUser(ctx, userrequest.Command{Op: "create", Name: name, Role: new(string(role)), Secret: rand.Text()})
}

// RotateKey gives a user a new random secret key, and returns the new credentials. The old key stays valid for the
// given grace period, so that clients have time to switch to the new key. If only some brokers have made the change,
// RotateKey returns the credentials together with an error.
func (a *Admin) RotateKey(ctx context.Context, user string, grace time.Duration) (Credentials, error) {
	return a.changeUser(ctx, userrequest.Command{Op: "rotate", Name: user, Secret: rand.Text(), Grace: grace})
}

// SetUserRole replaces the role of a user.
func (a *Admin) SetUserRole(ctx context.Context, user string, role Role) error {
	_, err := a.changeUser(ctx, userrequest.Command{Op: "update", Name: user, Role: new(string(role))})
	return err
}

// SetUserDisabled sets whether the servers refuse all requests and logins of a user.
func (a *Admin) SetUserDisabled(ctx context.Context, user string, disabled bool) error {
	_, err := a.changeUser(ctx, userrequest.Command{Op: "update", Name: user, Disabled: &disabled})
	return err
}

// DeleteUser deletes a user with its keys, passwords and rights.
func (a *Admin) DeleteUser(ctx context.Context, user string) error {
	_, err := a.changeUser(ctx, userrequest.Command{Op: "delete", Name: user})
	return err
}

// changeUser asks the brokers to create, change or delete a user.
//
// To give the user a new secret key, the caller puts that key into c.Secret. If at least one broker has stored the key,
// changeUser returns the user's name and c.Secret as credentials. It does so even if other brokers have failed, and
// then returns their error too.
func (a *Admin) changeUser(ctx context.Context, c userrequest.Command) (keys Credentials, err error) {
	op := fmt.Sprintf("change user %s (%s)", c.Name, c.Op)
	if c.Role != nil && !slices.Contains([]Role{RoleNone, RoleViewer, RoleOperator, RoleAdmin}, Role(*c.Role)) {
		return keys, invalid(op, fmt.Errorf("unknown role %.40q: use a constant such as RoleViewer", *c.Role))
	}
	out, err := userrequest.Change[userrequest.User](ctx, a.a, a.oneCluster(), c, c.Op == "delete")
	if out.SecretSet {
		keys = Credentials{AccessKey: c.Name, SecretKey: c.Secret}
	}
	return keys, a.failure(op, err)
}
