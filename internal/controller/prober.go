// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"

	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/identity"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// prober asks other servers who they are, and to which cluster they belong.
type prober struct {
	id     uint64 // The id of this server.
	client *remoting.Client
	key    *clusterkey.Key
	wire   remoting.Config // The settings for connections that client cannot provide.
}

// inquire asks whichever server an address leads to now. ownAddr, if not "", is the greeting of this server.
//
// A host name gets a connection of its own. Those of the shared client refuse an unexpected server, which may be a
// member that has moved.
func (pb *prober) inquire(ctx context.Context, addr, ownAddr string) (protocol.ControllerJoinResponse, error) {
	client := pb.client
	if identity.HasName(addr) {
		client = remoting.NewClient(nil, pb.key.DialUnchecked, pb.wire)
		defer func() { _ = client.Close() }()
	}
	return check(ctx, client, addr, &protocol.ControllerJoinRequest{NodeID: int64(pb.id), Addr: ownAddr})
}

// identify requests the id of the server at an address.
func identify(
	ctx context.Context, client *remoting.Client, addr string, id int64,
) (protocol.ControllerJoinResponse, error) {
	return check(ctx, client, addr, &protocol.ControllerJoinRequest{NodeID: id})
}

// check sends CONTROLLER_JOIN as a question only.
func check(
	ctx context.Context, client *remoting.Client, addr string, q *protocol.ControllerJoinRequest,
) (h protocol.ControllerJoinResponse, err error) {
	q.Check = true
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	resp, err := response.Check(client.Call(ctx, addr, &remoting.Command{Code: protocol.ControllerJoin, Header: header.Of(q)}))
	if err != nil {
		return h, err
	}
	return h, header.Decode(resp.Fields, &h)
}
