// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provision

import (
	"context"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ReadAccess returns the namespaces, quotas and users of a cluster. team is the namespace that the caller wants, or "".
// The result has what could be read, also with an error. What the caller has no right to causes only a notice,
// except for the team itself.
func ReadAccess(ctx context.Context, a *admin.Conn, t admin.Target, team string) (access definitions.Access, err error) {
	note := func(what string, failure error) {
		switch {
		case failure == nil, errors.Is(failure, accessadmin.ErrNoNamespaceLimits), errors.Is(failure, accessadmin.ErrNoQuotas):
		case admin.IsCode(failure, protocol.NoPermission):
			a.Notice("not exported, because this user may not read them: the %s", what)
		default:
			err = errors.Join(err, fmt.Errorf("read the %s: %w", what, failure))
		}
	}
	namespaces, failure := accessadmin.Namespaces(ctx, a, t, team)
	if team != "" && admin.IsCode(failure, protocol.NoPermission) {
		return access, failure
	}
	note("limits of namespaces", failure)
	quotas, failure := accessadmin.Quotas(ctx, a, t)
	note("quotas", failure)
	access = definitions.Access{Namespaces: namespaces, Quotas: quotas.Quotas}
	if quotas.Users {
		users, failure := accessadmin.Users(ctx, a, t)
		note("confined users", failure)
		access.Users = users.Users
	}
	return access, err
}
