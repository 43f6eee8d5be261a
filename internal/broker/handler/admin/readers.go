// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file has the two ends of the exchange with which a broker group learns who reads a new topic.

package admin

import (
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Readers serves protocol.ListReaders.
func (h *GroupHandler) Readers(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ListReadersHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if !h.Role.Leads() { // Only the master knows the members.
		return nil, role.ErrFollower
	}
	report := h.View.Readers.Report(&req)
	report.HadGroup = h.First.HadGroup(req.Topic)
	report.Namespaces = h.Bindings.Of(req.Topic)
	return handler.JSON(report), nil
}

// Define implements newqueue.Deps.Define.
func (h *GroupHandler) Define(c *group.Config) error {
	if err := h.Check(c); err != nil {
		return err
	}
	c = c.Clone()
	c.Attributes = protocol.AttributeChanges(nil, c.Attributes)
	change := scoped{execute: func() (*remoting.Command, error) { return nil, h.apply([]*group.Config{c}) }}
	_, err := h.Lanes.around(change, func() error { return h.Lanes.checkUpdates(c) }, c.GroupName).execute()
	return err
}
