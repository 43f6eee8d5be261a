// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file serves the requests about coordinated groups, which only Goddard has: JOIN_GROUP, SYNC_GROUP, GROUP_HEARTBEAT,
// LEAVE_GROUP, DESCRIBE_COORDINATED_GROUP, LIST_COORDINATED_GROUPS, COMMIT_OFFSETS, FETCH_OFFSETS, PUBLISH_ROSTER and
// GET_SAVED_GROUP.

package clients

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/coordinate"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/multiread"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CoordinatedHandler serves the requests above on a pool.
type CoordinatedHandler struct {
	Coordinator *coordinate.Coordinator
	Rosters     *coordinate.Rosters
	Offsets     *coordinate.Offsets
	Rules       *coordinate.Rules
	State       *state.State
	Background  *background.Group
}

// later decodes a request, and answers it from a goroutine of its own, because serve may wait for members or other masters.
func later[B, R any](tasks *background.Group, x *remoting.Exchange, serve func(*B) (*R, error)) (*remoting.Command, error) {
	req := new(B)
	if err := handler.DecodeBody(x, req); err != nil {
		return nil, err
	}
	memory, ok := x.ReserveCopy()
	if !ok {
		return nil, router.ErrNoMemory
	}
	if !tasks.Begin() {
		memory.Release()
		return nil, protocol.Errorf(protocol.ServiceNotAvailable, "the broker stops")
	}
	reply := x.ReplyTo().Held()
	go func() {
		defer tasks.Done()
		defer memory.Release()
		if result, err := serve(req); err != nil {
			reply.Send(router.RefusalOf(err))
		} else {
			reply.Send(handler.JSON(result))
		}
	}()
	return nil, nil
}

// Join serves protocol.JoinGroup.
func (h *CoordinatedHandler) Join(x *remoting.Exchange) (*remoting.Command, error) {
	return later(h.Background, x, h.Coordinator.Join)
}

// Sync serves protocol.SyncGroup.
func (h *CoordinatedHandler) Sync(x *remoting.Exchange) (*remoting.Command, error) {
	return later(h.Background, x, h.Coordinator.Sync)
}

// Leave serves protocol.LeaveGroup.
func (h *CoordinatedHandler) Leave(x *remoting.Exchange) (*remoting.Command, error) {
	return later(h.Background, x, func(from *protocol.GroupMember) (*struct{}, error) { return &struct{}{}, h.Coordinator.Leave(from) })
}

// Heartbeat serves protocol.GroupHeartbeat.
func (h *CoordinatedHandler) Heartbeat(x *remoting.Exchange) (*remoting.Command, error) {
	return later(h.Background, x, func(from *protocol.GroupMember) (*struct{}, error) { return &struct{}{}, h.Coordinator.Heartbeat(from) })
}

// Describe serves protocol.DescribeCoordinatedGroup.
func (h *CoordinatedHandler) Describe(x *remoting.Exchange) (*remoting.Command, error) {
	return later(h.Background, x, func(req *protocol.GroupMember) (*protocol.CoordinatedGroup, error) {
		described, err := h.Coordinator.Describe(req.Group)
		switch {
		case !errors.Is(err, protocol.ErrUnknownMember):
			return described, err
		case h.Rules.Groups.Exists(req.Group):
			return &protocol.CoordinatedGroup{Group: req.Group, Phase: protocol.PhaseEmpty}, nil
		}
		return &protocol.CoordinatedGroup{Group: req.Group, Phase: protocol.PhaseMissing}, nil
	})
}

// List serves protocol.ListCoordinatedGroups.
func (h *CoordinatedHandler) List(*remoting.Exchange) (*remoting.Command, error) {
	var list protocol.CoordinatedGroups
	active := h.Coordinator.List()
	for _, g := range active {
		list.Groups = append(list.Groups, *g)
	}
	for name := range h.Rules.Groups.Each {
		if active[name] == nil && !protocol.IsSystemGroup(name) && !protocol.IsPredefinedGroup(name) {
			list.Groups = append(list.Groups, protocol.CoordinatedGroup{Group: name, Phase: protocol.PhaseEmpty})
		}
	}
	return handler.JSON(list), nil
}

// Publish serves protocol.PublishRoster.
func (h *CoordinatedHandler) Publish(x *remoting.Exchange) (*remoting.Command, error) {
	return later(h.Background, x, h.Rosters.Apply)
}

// Saved serves protocol.GetSavedGroup.
func (h *CoordinatedHandler) Saved(x *remoting.Exchange) (*remoting.Command, error) {
	return later(h.Background, x, func(req *protocol.GroupMember) (*protocol.SavedGroup, error) { return h.Coordinator.Saved(req.Group) })
}

// Fetch serves protocol.FetchOffsets.
func (h *CoordinatedHandler) Fetch(x *remoting.Exchange) (*remoting.Command, error) {
	var from multiread.ClientHeader
	if err := header.Decode(x.Request.Fields, &from); err != nil {
		return nil, err
	}
	return later(h.Background, x, func(req *protocol.GroupOffsets) (*protocol.GroupOffsets, error) {
		return req, h.Offsets.Fetch(from.Client, req)
	})
}

// Commit serves protocol.CommitOffsets. It responds when the offsets are in the log, and committed like a message.
func (h *CoordinatedHandler) Commit(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupOffsets
	if err := handler.DecodeBody(x, &req); err != nil {
		return nil, err
	}
	var from multiread.ClientHeader
	if err := header.Decode(x.Request.Fields, &from); err != nil {
		return nil, err
	}
	if err := h.Offsets.Commit(from.Client, &req); err != nil {
		return nil, err
	}
	// If this starts the records, it saves the offsets above. They count even if it fails, so that a full disk can be freed.
	if err := h.State.StartRecording(); err != nil {
		return nil, err
	}
	h.State.WhenOffsetsCommitted(handler.AnswerUnless(x, handler.JSON(req)))
	return nil, nil
}
