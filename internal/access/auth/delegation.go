// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

// The admin of a namespace manages the users who are confined to it. It gives nobody more than it has itself.

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// NamespaceAdministrator is like Administrator, but also admits the admin of a namespace. The handler of the request
// must then call Guard.Delegate.
func (k *Check) NamespaceAdministrator() {
	a := k.account
	if a == nil || a.namespace == "" || !a.find(Namespace, []byte(a.namespace), Delete, k.login.source()).allows() {
		k.Administrator()
	}
}

// Delegate returns the user of a caller who manages only the users of its namespace. It returns nil for a caller who
// manages all users, and an error for any other.
func (g *Guard) Delegate(c Caller) (*User, error) {
	k := g.Begin(c, "manage users")
	k.NamespaceAdministrator()
	var delegate *User
	if !k.free && k.account != nil {
		delegate = &k.account.User
	}
	return delegate, k.End()
}

// IsIn reports whether the user is confined to a namespace.
func (u *User) IsIn(namespace string) bool {
	name, _ := u.Confinement()
	return name != "" && name == namespace
}

// NamesIn returns the names of those users who are confined to a namespace.
func NamesIn(namespace string, users []User) (names []string) {
	for i := range users {
		if users[i].IsIn(namespace) {
			names = append(names, users[i].Name)
		}
	}
	return names
}

// Team returns those of the users who are confined to the same namespace as u. It removes the secret keys of a user who
// may do more than u.
func (u *User) Team(users []User) []User {
	name, _ := u.Confinement()
	users = slices.DeleteFunc(users, func(other User) bool { return !other.IsIn(name) })
	for i := range users {
		if len(users[i].Gains(u)) > 0 {
			users[i] = users[i].WithoutSecrets()
		}
	}
	return users
}

// checkSubject returns an error if a change within a namespace concerns a user outside of it. A name is also taken if
// only the servers or a file have it, because a stored user would replace theirs.
func (d *Directory) checkSubject(c Change, before *User, exists bool) error {
	if c.within == "" {
		return nil
	}
	outside := exists && !before.IsIn(c.within)
	if g := d.cfg.Guard; g != nil {
		if a := g.rules.Load().accounts.get([]byte(c.Name)); a != nil {
			outside = outside || a.File != "" || a.ofServers
		}
	}
	if outside || (!exists && c.Name == FirstUser) {
		return protocol.Errorf(protocol.NoPermission, "the name %s belongs to a user who is not confined to the namespace %s: "+
			"only an administrator of the cluster can change that user, and a new one needs another name", c.Name, c.within)
	}
	return nil
}

// checkResult returns an error if a change within a namespace gives a user too much. A deleted user has no name.
func (c *Change) checkResult(after *User) error {
	if c.within != "" && after.Name != "" && !after.IsIn(c.within) {
		return protocol.Errorf(protocol.NoPermission, "user %s must be confined to the namespace %s: "+
			"use 'goddard user confine', and allow only names that begin with %[2]s%%", c.Name, c.within)
	}
	if c.Delegate == nil {
		return nil
	}
	if gains := after.Gains(c.Delegate); after.Name != "" && len(gains) > 0 {
		return protocol.Errorf(protocol.NoPermission, "user %s would get more than user %s has: %s",
			c.Name, c.Delegate.Name, strings.Join(gains[:min(len(gains), 5)], ", "))
	}
	if _, role := after.Confinement(); c.Name == c.Delegate.Name && (role != Admin || after.Disabled) {
		return Invalid("user %s cannot end its own role admin: ask another administrator", c.Name)
	}
	return nil
}
