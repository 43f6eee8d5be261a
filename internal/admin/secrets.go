// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"net"

	"github.com/goddard-mq/goddard/internal/routing/tunnel"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// newSecretClient returns the client for requests that carry secrets. It takes the same ways to the servers as usual,
// but has its own connections, which it opens with confidential.Require.
func newSecretClient(usual *tunnel.Client, wire remoting.Config) *remoting.Client {
	return remoting.NewClient(nil, func(ctx context.Context, addr string) (net.Conn, error) {
		return usual.Dial(confidential.Require(ctx), addr)
	}, wire)
}

// carriesSecrets reports whether a request or its response can have a secret. If that depends on the content of the
// request, its sender marks ctx.
func carriesSecrets(ctx context.Context, req *remoting.Command) bool {
	switch req.Code {
	case protocol.ChangeUser, protocol.AuthCreateUser, protocol.AuthUpdateUser, protocol.AuthGetUser, protocol.AuthListUser:
		return true
	}
	return confidential.Required(ctx)
}
