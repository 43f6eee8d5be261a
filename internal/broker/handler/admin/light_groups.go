// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Groups of light message queues: GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201) with the field goddardLight.

package admin

import (
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ListLight returns the LMQ groups that are in use. It may block, so GroupHandler.all passes the request on to a pool.
func (h *GroupHandler) ListLight(*remoting.Exchange) (*remoting.Command, error) {
	names, omitted := h.View.LightGroups()
	table := make(map[string]*group.Config, len(names))
	for _, name := range names {
		table[name] = protocol.NewSubscriptionGroupConfig(name)
	}
	answer := handler.JSON(protocol.SubscriptionGroupWrapper{DataVersion: h.Groups.Version(), SubscriptionGroupTable: table})
	answer.Header = header.Of(protocol.AllGroupConfigResponse{TotalGroupNum: int32(len(names)), Omitted: int32(omitted)})
	return answer, nil
}
