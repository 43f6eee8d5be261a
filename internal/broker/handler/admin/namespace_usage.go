// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// GET_NAMESPACE_USAGE (902155): Goddard only.

package admin

import (
	"maps"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/namespaceusage"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// UsageHandler serves the request listed above on the stats pool, because a measurement reads the disk.
type UsageHandler struct {
	Meter *namespaceusage.Meter
}

// Usage serves protocol.GetNamespaceUsage.
func (h UsageHandler) Usage(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.UsageHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := namespace.Check(req.Namespace); err != nil && req.Namespace != "" {
		return nil, err
	}
	all := h.Meter.Measure(time.Duration(req.MaxAgeMs) * time.Millisecond)
	body := protocol.Usages{Namespaces: maps.Clone(all.Namespaces), Partial: all.Partial}
	maps.DeleteFunc(body.Namespaces, func(name string, _ protocol.Usage) bool { return req.Namespace != "" && name != req.Namespace })
	if req.Topics {
		body.Topics = maps.Clone(all.Topics)
		maps.DeleteFunc(body.Topics, func(name string, _ protocol.Usage) bool { return !namespace.Contains(req.Namespace, name) })
	}
	return handler.JSON(body), nil
}
