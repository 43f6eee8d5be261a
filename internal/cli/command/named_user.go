// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

// A context may hold the cluster key, which has all rights. If the environment names another user than the context
// does, the command must not have more rights than that user. So it uses the key only if the user is an administrator.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// chooseKeyFile returns the file with the cluster key that the command uses, or "" for none. It may send requests.
func (c *Connection) chooseKeyFile(timeout time.Duration) (string, error) {
	if file := c.keyFileVariable(); file != "" {
		return file, nil
	}
	if c.KeyFile == "" || !c.otherUser {
		return c.KeyFile, nil
	}
	a, err := c.connect(c.KeyFile, nil, admin.Config{Timeout: timeout})
	if err != nil {
		return "", err
	}
	defer func() { _ = a.Close() }()
	name := c.Credentials.AccessKey
	listing, err := accessadmin.Users(context.Background(), a, admin.Target{})
	administers := func(u auth.User) bool { return u.Name == name && u.Role == auth.Admin && !u.Disabled }
	switch {
	case errors.Is(err, protocol.ErrAccessOff), slices.ContainsFunc(listing.Users, administers):
		return c.KeyFile, nil
	case err != nil:
		c.notify(fmt.Sprintf("warning: the cluster key of the context is not used, because the role of the user %q "+
			"cannot be read: to use the key, unset %s (%v)", name, AccessKeyVariable, err))
	}
	return "", nil
}

// ClusterKeyFile returns the file with the cluster key that the environment or else the context names, or "".
func (c *Connection) ClusterKeyFile() string { return cmp.Or(c.keyFileVariable(), c.KeyFile) }

// keyFileVariable returns the file with the cluster key that the environment names, or "".
func (c *Connection) keyFileVariable() string {
	return c.variables.get(config.EnvName("cluster-key-file"))
}
