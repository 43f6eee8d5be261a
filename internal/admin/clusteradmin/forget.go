// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ForgetGroup tells all name servers that a stopped broker group will not return. It is an error if none of them knows
// the group. After a failure at some name servers, the same call does the rest.
func ForgetGroup(ctx context.Context, a *admin.Conn, group string) error {
	addrs, err := a.NameServers(ctx)
	if err != nil {
		return err
	}
	var servers []admin.NameServer
	for _, addr := range addrs {
		servers = append(servers, admin.NameServer(addr))
	}
	knew, err := admin.Each("forget "+group, servers, func(n admin.NameServer) (bool, error) {
		_, err := a.Ask(ctx, string(n), &remoting.Command{
			Code:   protocol.ForgetBrokerGroup,
			Header: header.Of(&protocol.ForgetBrokerGroupHeader{BrokerName: group}),
		})
		if admin.IsCode(err, protocol.QueryNotFound) || admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return false, nil
		}
		return err == nil, err
	})
	if err == nil && !slices.Contains(knew, true) {
		return admin.UnknownName("no name server knows a broker group %q: see 'goddard cluster describe'", group)
	}
	return err
}
