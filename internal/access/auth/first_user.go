// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// FirstUser is the name of the administrator that a new server creates.
const FirstUser = "admin"

var errNotNeeded = errors.New("there is an administrator")

// CreateFirst gives FirstUser a secret key and the role admin, unless the cluster has an administrator with a key. It returns that key, or
// "". Of servers that call it at the same time, one gets the key.
func (d *Directory) CreateFirst(ctx context.Context, secret string) (string, error) {
	err := d.Update(ctx, Change{What: "create the first administrator", Name: FirstUser}, func(u *User, _ bool) error {
		if d.hasAdministrator("") {
			return errNotNeeded
		}
		u.Role, u.Disabled = Admin, false
		u.SetSecret(secret, d.Now(), 0)
		return nil
	})
	if errors.Is(err, errNotNeeded) || errors.Is(err, ErrInvalid) { // or a file defines the user
		return "", nil
	}
	if errors.Is(err, metadata.ErrUnavailable) {
		if u, _ := d.Find(FirstUser); u.Secret() == secret { // only the confirmation was lost
			return secret, nil
		}
	}
	if err != nil {
		return "", err
	}
	return secret, nil
}

// HasAdministrator reports whether this server knows an administrator with a key.
func (d *Directory) HasAdministrator() bool { return d.hasAdministrator("") }

// CreateInitial creates an administrator, unless a user with the name has a key (RocketMQ: initAuthenticationUser).
func (d *Directory) CreateInitial(ctx context.Context, name, secret string) error {
	return d.Update(ctx, Change{What: "create the user of initAuthenticationUser", Name: name}, func(u *User, _ bool) error {
		if len(u.Keys) == 0 {
			u.Role = Admin
			u.SetSecret(secret, d.Now(), 0)
		}
		return nil
	})
}
