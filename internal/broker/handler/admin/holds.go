// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// HoldHandler serves GET_LOG_HOLDS, which only Goddard has.
type HoldHandler struct {
	Topics *topic.Table
	Holds  *hold.Service
}

// Serve serves protocol.GetLogHolds.
func (h HoldHandler) Serve(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	t := h.Topics.Get(req.Topic)
	if t == nil {
		return nil, protocol.Errorf(protocol.TopicNotExist, "topic %.255s does not exist", req.Topic)
	}
	return handler.JSON(h.Holds.Of(t)), nil
}
