// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/namespacelimit"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// NamespaceHandler serves LIST_NAMESPACES and LIMIT_NAMESPACE, which are Goddard's own requests.
type NamespaceHandler struct {
	Limits *namespacelimit.Limiter
	// RequireFinished returns an error unless the upgrade to a data format is finished. It may block.
	RequireFinished func(format int) error
}

// List serves protocol.ListNamespaces.
func (h NamespaceHandler) List(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ListNamespacesHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := namespace.Check(req.Namespace); err != nil && req.Namespace != "" {
		return nil, err
	}
	return handler.JSON(h.Limits.List(req.Namespace)), nil
}

// Limit serves protocol.LimitNamespace.
func (h NamespaceHandler) Limit(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.LimitNamespaceHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.StoredBytes != nil && *req.StoredBytes > 0 { // Version 1.5 would drop this limit with its next change of the entry.
		if err := h.RequireFinished(dataformat.V11); err != nil {
			return nil, protocol.Errorf(protocol.IllegalOperation, "cannot limit the stored bytes: %v", err)
		}
	}
	ctx, cancel := context.WithTimeout(x.Context(), decideTimeout)
	defer cancel()
	switch err := h.Limits.Change(ctx, &req); {
	case errors.Is(err, metadata.ErrUnavailable):
		return nil, &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: err.Error()}
	case err != nil:
		return nil, err
	}
	return handler.JSON(h.Limits.List(req.Namespace)), nil
}
