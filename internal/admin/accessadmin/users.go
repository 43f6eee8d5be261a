// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"context"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Users returns the users of a broker of the target, without their secret keys.
func Users(ctx context.Context, a *admin.Conn, t admin.Target) (auth.Listing, error) {
	return userrequest.AskAny[auth.Listing](ctx, a, t, protocol.ListUsers, nil)
}

// ExplainAccess asks a broker of the target whether a user may do something.
func ExplainAccess(ctx context.Context, a *admin.Conn, t admin.Target, q auth.Question) (auth.Decision, error) {
	return userrequest.AskAny[auth.Decision](ctx, a, t, protocol.ExplainAccess, q)
}

// ChangeUser makes a change at one broker if the cluster shares its users, otherwise at all masters of the target.
func ChangeUser(ctx context.Context, a *admin.Conn, t admin.Target, c auth.Command) (auth.Outcome, error) {
	out, err := userrequest.Change[auth.User](ctx, a, t, c, c.Op == auth.OpDelete)
	return auth.Outcome(out), err
}

// CheckUserChange returns the error with which a broker would refuse a change. A broker of version 1.5 accepts all changes.
func CheckUserChange(ctx context.Context, a *admin.Conn, t admin.Target, c auth.Command) error {
	_, err := userrequest.AskAny[struct{}](confidential.Require(ctx), a, t, protocol.ListUsers, auth.ListRequest{Check: &c})
	return err
}

// Refusals returns the latest refusals of all servers with a broker of the target, the newest first.
func Refusals(ctx context.Context, a *admin.Conn, t admin.Target) ([]auth.RefusalCount, error) {
	brokers, err := allBrokers(ctx, a, t)
	if err != nil {
		return nil, err
	}
	lists, err := admin.Each("list the refusals", brokers, func(b admin.Broker) ([]auth.RefusalCount, error) {
		return userrequest.Ask[[]auth.RefusalCount](ctx, a, b, &remoting.Command{Code: protocol.ListRefusals}, nil)
	})
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b auth.RefusalCount) int { return b.Last.Compare(a.Last) })
	// The brokers of a server have the same list.
	all = slices.CompactFunc(all, func(a, b auth.RefusalCount) bool { return a.Refusal == b.Refusal && a.Last.Equal(b.Last) })
	var sums []auth.RefusalCount
	at := map[auth.Refusal]int{}
	for _, r := range all {
		if i, seen := at[r.OfHost()]; seen {
			sums[i].Count += r.Count
		} else {
			at[r.OfHost()], sums = len(sums), append(sums, r)
		}
	}
	return sums, err
}

// UsersWithSecrets returns the users of a broker of Goddard or of RocketMQ 5. skipped reports the users of a Java broker that are left out.
func UsersWithSecrets(ctx context.Context, a *admin.Conn, b admin.Broker) (users []auth.User, skipped, err error) {
	return usersWithSecrets(ctx, a, b, nil)
}

// usersWithSecrets is UsersWithSecrets with a body for the request, or nil.
func usersWithSecrets(ctx context.Context, a *admin.Conn, b admin.Broker, body any) (users []auth.User, skipped, err error) {
	req := &remoting.Command{Code: protocol.ListUsers}
	req.Fields.Add("secrets", "true")
	listing, err := userrequest.Ask[auth.Listing](confidential.Require(ctx), a, b, req, body)
	if !admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return listing.Users, nil, err
	}
	javaUsers, err := userrequest.Ask[[]auth.JavaUser](ctx, a, b, &remoting.Command{Code: protocol.AuthListUser}, nil)
	if err != nil {
		return nil, nil, err
	}
	acls, err := userrequest.Ask[[]auth.JavaACL](ctx, a, b, &remoting.Command{Code: protocol.AuthListACL}, nil)
	if err != nil {
		return nil, nil, err
	}
	users, skipped = auth.FromJava(javaUsers, acls)
	return users, skipped, nil
}

// CopyUsers returns the users of the first master of a target that answers, with their secret keys. It tells that
// master how the caller's own clients have used the keys.
func CopyUsers(ctx context.Context, a *admin.Conn, t admin.Target, use auth.Use) (users []auth.User, err error) {
	masters, err := a.Masters(ctx, t)
	for _, b := range masters {
		if b.Unreachable() != nil {
			continue
		}
		if users, _, err = usersWithSecrets(ctx, a, b, use); err == nil {
			break
		}
		err = fmt.Errorf("%s: %w", b, err)
	}
	return users, err
}
