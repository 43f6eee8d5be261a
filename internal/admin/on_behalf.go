// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type onBehalfKey struct{}

// OnBehalfOf returns a context whose requests name the person for whom they are sent. Servers write that name to their
// audit log. The name has no effect on rights.
func OnBehalfOf(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, onBehalfKey{}, name)
}

// attributed returns a copy of req with the name that was passed to OnBehalfOf, or req itself if ctx has no such name.
func attributed(ctx context.Context, req *remoting.Command) *remoting.Command {
	name, ok := ctx.Value(onBehalfKey{}).(string)
	if !ok {
		return req
	}
	named := *req
	named.Fields = slices.Clone(req.Fields)
	named.Fields.Add(protocol.OnBehalfOfField, name)
	return &named
}
