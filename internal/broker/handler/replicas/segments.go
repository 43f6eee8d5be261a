// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replicas

import (
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SegmentsHandler hands out the messages in segments to other brokers.
type SegmentsHandler struct{ Segments *retain.Segments }

// Read serves protocol.ReadSegments.
func (h SegmentsHandler) Read(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ReadSegmentsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	head, records, err := h.Segments.Serve(&req)
	if err != nil {
		return nil, err
	}
	return &remoting.Command{Header: header.Of(head), Body: records}, nil
}

// MakeRoom serves protocol.AskForRoom.
func (h SegmentsHandler) MakeRoom(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.AskForRoomHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	h.Segments.NoteShortage(req.Bytes)
	return &remoting.Command{}, nil
}
