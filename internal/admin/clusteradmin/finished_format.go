// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// FinishedFormat returns the highest data format that the broker at an address may write, or 0 if it does not report that.
func FinishedFormat(ctx context.Context, a *admin.Conn, addr string) (int, error) {
	req := &remoting.Command{Code: protocol.GetBrokerRuntimeInfo, Header: header.Of(&protocol.RuntimeInfoHeader{Extended: true})}
	info, err := admin.Fetch[protocol.RuntimeInfo](ctx, a, addr, req, "the state of the broker")
	if err != nil {
		return 0, err
	}
	node := NodeInfo{Table: info.Table}
	return int(node.Number(protocol.FinishedFormatKey)), nil
}
