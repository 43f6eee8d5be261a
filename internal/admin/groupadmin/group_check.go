// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoCheck is wrapped by the error about brokers that do not check consumer groups, such as RocketMQ's.
var ErrNoCheck = errors.New("this broker does not check consumer groups; only Goddard brokers do")

// CheckGroups returns the problems of one consumer group, or of all if group is "", by broker name. Brokers check
// groups every few seconds and return the last result. If some brokers failed, the result contains the responses of the
// others.
func CheckGroups(ctx context.Context, a *admin.Conn, t admin.Target, group string) (map[string]*protocol.GroupCheck, error) {
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	return checkGroupsAt(ctx, a, masters, group)
}

func checkGroupsAt(
	ctx context.Context, a *admin.Conn, masters []admin.Broker, group string,
) (map[string]*protocol.GroupCheck, error) {
	results, err := admin.Each("check the consumer groups", masters, func(b admin.Broker) (*protocol.GroupCheck, error) {
		h := protocol.CheckGroupsHeader{Group: group, Rosters: len(masters) > 1}
		req := &remoting.Command{Code: protocol.CheckConsumerGroups, Header: header.Of(&h)}
		body, err := admin.Fetch[protocol.GroupCheck](ctx, a, b.Addr, req, "the faults of the groups")
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return nil, ErrNoCheck
		}
		return body, err
	})
	checks := map[string]*protocol.GroupCheck{}
	for i, r := range results {
		if r != nil {
			checks[masters[i].Name] = r
		}
	}
	compareRosters(checks)
	judgeSuspected(checks)
	return checks, err
}
