// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"context"
	"encoding/hex"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// Passwords is the kind of the entries in the cluster's metadata that hold a Password. Each has an entry of its own, so that a user keeps
// all passwords when the tables of several servers are merged: each server of earlier releases has its own user admin.
const Passwords = metadata.Passwords

// Password is the hash of a password for the console.
type Password struct {
	User    string    `json:"user"`
	Salt    []byte    `json:"salt"`
	Hash    []byte    `json:"hash"` // PBKDF2 with SHA-256
	Rounds  int       `json:"rounds"`
	Changed time.Time `json:"changed"`
	// Limit is the highest role that the password gives: the one that its user had on the server that it comes from. NoRole: no limit.
	Limit Role `json:"limit,omitempty"`
}

func (p *Password) key() string { return p.User + "/" + hex.EncodeToString(p.Salt) }

// Includes reports whether a role may do everything that another one may.
func (r Role) Includes(other Role) bool {
	order := []Role{NoRole, Viewer, Operator, Admin}
	return slices.Index(order, r) >= slices.Index(order, other)
}

// Passwords returns the passwords of a user, or of all users for "".
func (d *Directory) Passwords(name string) []Password {
	var list []Password
	if name != "" {
		name += "/"
	}
	for _, e := range d.cfg.Store.ListPrefix(Passwords, name) {
		var p Password
		if e.Decode(&p) == nil {
			list = append(list, p)
		}
	}
	return list
}

// withoutPasswords returns the changes that delete the passwords of a user.
func (d *Directory) withoutPasswords(name string) (ops []metadata.Op) {
	for _, p := range d.Passwords(name) {
		ops = append(ops, metadata.Delete(Passwords, p.key()))
	}
	return ops
}

// SetPassword is Update that also replaces the passwords of the user.
func (d *Directory) SetPassword(ctx context.Context, c Change, p Password, change func(u *User, exists bool) error) error {
	return d.apply(ctx, c, func(u *User, exists bool) ([]metadata.Op, error) {
		others := slices.DeleteFunc(d.withoutPasswords(c.Name), func(op metadata.Op) bool { return op.Key == p.key() })
		return append(others, metadata.Put(Passwords, p.key(), p)), withNameCheck(c, change)(u, exists)
	})
}

// RoleAfterReset returns the role with which a user logs in when its password was reset on the machine of a server. Only a new user gets
// the role initial: the rights of a user that exists, and so those of its keys, do not change. The error matches ErrInvalid, and says why the
// user cannot log in. The role of a confined user is NoRole; see User.Confinement.
func (d *Directory) RoleAfterReset(name string, initial Role) (Role, error) {
	u, exists := d.Find(name)
	return d.roleAfterReset(name, &u, exists, initial)
}

func (d *Directory) roleAfterReset(name string, u *User, exists bool, initial Role) (Role, error) {
	switch {
	case !exists:
		return initial, d.CheckNewLogin(name)
	case u.Disabled:
		return NoRole, Invalid("user %s is disabled: enable it with 'goddard user update %[1]s --enable', or choose a new name", name)
	case !u.HasRole():
		return NoRole, Invalid("user %s has no role, which the console needs: give it one in a single namespace with "+
			"'goddard user confine', or for all topics with 'goddard user update %[1]s --role viewer', "+
			"or choose a new name", name)
	}
	return u.Role, nil
}

// CheckNewLogin returns an error if a new user of the console would have the name of a user in a file, and not the rights that the file
// gives. Log-only mode allows that, because it refuses nothing.
func (d *Directory) CheckNewLogin(name string) error {
	if g := d.cfg.Guard; g != nil && !g.LogOnly() && !d.isStored(name) && d.checkNotInFile(name) != nil {
		return Invalid("user %s is defined in an ACL file, whose users cannot log in to the console: choose another name", name)
	}
	return nil
}

// ResetPassword is SetPassword with the rules of RoleAfterReset.
func (d *Directory) ResetPassword(ctx context.Context, p Password, initial Role) error {
	return d.SetPassword(ctx, Change{What: "reset the password on the machine of a server", Name: p.User}, p, func(u *User, exists bool) (err error) {
		u.Role, err = d.roleAfterReset(p.User, u, exists, initial)
		return err
	})
}

// AddPassword adds a password with which a user has had the role p.Limit on one server, unless it was added before. The password gives no
// higher role, whatever the user has on other servers.
func (d *Directory) AddPassword(ctx context.Context, p Password) error {
	return d.apply(ctx, Change{What: "add a password of the console", Name: p.User}, func(u *User, _ bool) ([]metadata.Op, error) {
		if e, _ := d.cfg.Store.Get(Passwords, p.key()); e.Key != "" { // it may have been replaced since
			return nil, errUnchanged
		}
		// Neither a key nor a confined user may gain the role.
		if len(u.Keys) == 0 && !u.isConfined() && !u.Role.Includes(p.Limit) {
			u.Role = p.Limit
		}
		return []metadata.Op{metadata.Put(Passwords, p.key(), p)}, nil
	})
}

// ReplacePassword puts p in the place of the user's password with a salt, with the same limit. It does nothing if that
// password is gone.
func (d *Directory) ReplacePassword(ctx context.Context, salt []byte, p Password) error {
	return d.apply(ctx, Change{What: "replace the first password of the console", Name: p.User}, func(*User, bool) ([]metadata.Op, error) {
		for _, old := range d.Passwords(p.User) {
			if slices.Equal(old.Salt, salt) {
				p.Limit = old.Limit
				return []metadata.Op{metadata.Delete(Passwords, old.key()), metadata.Put(Passwords, p.key(), p)}, nil
			}
		}
		return nil, errUnchanged
	})
}

// withoutLimits returns the changes after which all passwords of a user give its role.
func (d *Directory) withoutLimits(name string) (ops []metadata.Op) {
	for _, p := range d.Passwords(name) {
		if p.Limit != NoRole {
			p.Limit = NoRole
			ops = append(ops, metadata.Put(Passwords, p.key(), p))
		}
	}
	return ops
}
