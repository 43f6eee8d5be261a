// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
)

// LacksSubject reports whether the cluster says that it does not have the subject of a quota. Only administrators learn that of a user.
func LacksSubject(ctx context.Context, a *admin.Conn, t admin.Target, s quota.Subject) bool {
	if s.Name == "*" || s.Kind == quota.Namespace { // A namespace needs no creation.
		return false
	}
	if s.Kind == quota.Group {
		_, err := groupadmin.Group(ctx, a, t, s.Name)
		return errors.Is(err, groupadmin.ErrNoGroup)
	}
	if s.Kind == quota.Topic {
		_, err := a.TopicRoute(ctx, s.Name)
		return errors.Is(err, admin.ErrNoTopic)
	}
	listing, err := Users(ctx, a, t)
	return err == nil && !slices.ContainsFunc(listing.Users, func(u auth.User) bool { return u.Name == s.Name })
}
