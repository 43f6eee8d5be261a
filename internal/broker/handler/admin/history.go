// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

// GET_GROUP_HISTORY, BEGIN_REPLAY and READ_CONSUMED, all Goddard only. Package groupview does the work.

import (
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// History serves protocol.GetGroupHistory.
func (h ViewHandler) History(x *remoting.Exchange) (*remoting.Command, error) {
	return handler.AnswerQuery(x, h.View.GroupHistory)
}

// BeginReplay serves protocol.BeginReplay. The request exists for the audit log, which records no sends.
func (h ViewHandler) BeginReplay(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.HistoryHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if !h.View.Groups.Exists(req.Group) {
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "group %.255s does not exist", req.Group)
	}
	return &remoting.Command{Code: protocol.Success}, nil
}

// ReadConsumed serves protocol.ReadConsumed.
func (h ViewHandler) ReadConsumed(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ReadConsumedHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	records, next, err := h.View.ReadConsumed(&req, &x.Memory)
	if err != nil {
		return nil, err
	}
	return &remoting.Command{Code: protocol.Success, Header: header.Of(&protocol.ReadConsumedResponse{Next: next}), Body: records}, nil
}
