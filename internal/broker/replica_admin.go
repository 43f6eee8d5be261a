// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Requests about the replica group, from its other brokers and from tools: GET_ALL_DELAY_OFFSET (45), EXCHANGE_BROKER_HA_INFO (906),
// GET_BROKER_HA_STATUS (907), GET_BROKER_EPOCH_CACHE (1007), and Goddard's own GET_STATE (900010), ACT_AS_MASTER (900011),
// GET_DAMAGED_LOG (900012) and GET_LOG (900013).

import (
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// replicaHandler serves the requests listed above.
type replicaHandler struct {
	role  *role.Role
	state *state.State
}

func (h *replicaHandler) delayOffsets(*remoting.Exchange) (*remoting.Command, error) {
	return &remoting.Command{Code: protocol.Success, Body: h.state.DelayProgress()}, nil
}

func (h *replicaHandler) haInfo(*remoting.Exchange) (*remoting.Command, error) {
	return &remoting.Command{Header: header.Of(h.role.HAInfo())}, nil
}

func (h *replicaHandler) haStatus(*remoting.Exchange) (*remoting.Command, error) {
	return jsonAnswer(new(h.role.HAStatus())), nil
}

func (h *replicaHandler) epochs(*remoting.Exchange) (*remoting.Command, error) {
	cache, err := h.role.Epochs()
	if err != nil {
		return nil, err
	}
	return jsonAnswer(cache), nil
}

func (h *replicaHandler) tablePage(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GetStateHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	head, page, err := h.state.Page(&req)
	if err != nil {
		return nil, err
	}
	resp := &remoting.Command{Code: protocol.Success, Header: header.Of(head), Body: page}
	if !req.Committed {
		return resp, nil
	}
	h.state.Barrier(answerUnless(x, resp))
	return nil, nil
}

func (h *replicaHandler) actAsMaster(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ActAsMasterHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	return okEmpty, h.role.ActAsMaster(req.Acting)
}

func (h *replicaHandler) damagedLog(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GetDamagedLogHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	part, err := h.role.DamagedLog(&req)
	if err != nil {
		return nil, err
	}
	return jsonAnswer(part), nil
}

func (h *replicaHandler) logPart(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GetLogHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	data, err := h.role.LogPart(&req)
	return &remoting.Command{Code: protocol.Success, Body: data}, err
}
