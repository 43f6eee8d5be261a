// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Requests about the broker group, from its other brokers and from tools: GET_ALL_DELAY_OFFSET (45), EXCHANGE_BROKER_HA_INFO (906),
// GET_BROKER_HA_STATUS (907), GET_BROKER_EPOCH_CACHE (1007), and Goddard's own GET_STATE (900010), ACT_AS_MASTER (900011),
// GET_DAMAGED_LOG (900012) and GET_LOG (900013).

package replicas

import (
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ReplicaHandler serves the requests listed above.
type ReplicaHandler struct {
	Role  *role.Role
	State *state.State
	Times state.TimeSearch
}

// DelayOffsets serves protocol.GetAllDelayOffset.
func (h *ReplicaHandler) DelayOffsets(*remoting.Exchange) (*remoting.Command, error) {
	return &remoting.Command{Code: protocol.Success, Body: h.State.DelayProgress()}, nil
}

// HAInfo serves protocol.ExchangeBrokerHAInfo.
func (h *ReplicaHandler) HAInfo(*remoting.Exchange) (*remoting.Command, error) {
	return &remoting.Command{Header: header.Of(h.Role.HAInfo())}, nil
}

// HAStatus serves protocol.GetBrokerHAStatus.
func (h *ReplicaHandler) HAStatus(*remoting.Exchange) (*remoting.Command, error) {
	return handler.JSON(new(h.Role.HAStatus())), nil
}

// Epochs serves protocol.GetBrokerEpochCache.
func (h *ReplicaHandler) Epochs(*remoting.Exchange) (*remoting.Command, error) {
	cache, err := h.Role.Epochs()
	if err != nil {
		return nil, err
	}
	return handler.JSON(cache), nil
}

// TablePage serves protocol.GetState.
func (h *ReplicaHandler) TablePage(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GetStateHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.Table == state.RangesTable {
		page, err := h.State.RangesPage(x.Context(), x.Request.Body, h.Times)
		return &remoting.Command{Header: header.Of(protocol.GetStateResponse{Table: req.Table}), Body: page}, err
	}
	head, page, err := h.State.Page(&req)
	if err != nil {
		return nil, err
	}
	resp := &remoting.Command{Code: protocol.Success, Header: header.Of(head), Body: page}
	if !req.Committed {
		return resp, nil
	}
	h.State.Barrier(handler.AnswerUnless(x, resp))
	return nil, nil
}

// ActAsMaster serves protocol.ActAsMaster.
func (h *ReplicaHandler) ActAsMaster(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ActAsMasterHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	return handler.OKEmpty, h.Role.ActAsMaster(req.Acting)
}

// DamagedLog serves protocol.GetDamagedLog.
func (h *ReplicaHandler) DamagedLog(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GetDamagedLogHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	part, err := h.Role.DamagedLog(&req)
	if err != nil {
		return nil, err
	}
	return handler.JSON(part), nil
}

// LogPart serves protocol.GetLog.
func (h *ReplicaHandler) LogPart(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GetLogHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	data, err := h.Role.LogPart(&req)
	return &remoting.Command{Code: protocol.Success, Body: data}, err
}
