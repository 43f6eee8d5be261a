// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file serves FindCoordinator, JoinGroup, SyncGroup, Heartbeat and LeaveGroup.

package groups

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These are the kinds of keys in FindCoordinator.
const (
	groupKey       = 0
	transactionKey = 1
)

// FindCoordinator names this endpoint for every group.
func (*Handler) FindCoordinator(_ context.Context, call *backend.Call, req *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) {
	find := func(key string) kmsg.FindCoordinatorResponseCoordinator {
		var err error
		switch req.CoordinatorType {
		case groupKey:
			_, err = call.Group(key, auth.Sub|auth.Get|auth.Update|auth.Delete)
		case transactionKey: // This is the only code after which all clients give up.
			err = backend.Refuse(kerr.TransactionalIDAuthorizationFailed,
				"transactions are not supported: remove transactional.id, and use at-least-once processing")
		default:
			err = backend.Refuse(kerr.InvalidRequest, "share groups are not supported: use a consumer group")
		}
		node := call.Cluster.Self
		if err != nil {
			node = backend.Node{ID: -1, Port: -1}
		}
		return kmsg.FindCoordinatorResponseCoordinator{
			Key: key, NodeID: node.ID, Host: node.Host, Port: node.Port, ErrorCode: codeOf(call, err), ErrorMessage: backend.Text(err),
		}
	}
	for _, key := range req.CoordinatorKeys {
		resp.Coordinators = append(resp.Coordinators, find(key))
	}
	if req.Version < 4 {
		found := find(req.CoordinatorKey)
		resp.NodeID, resp.Host, resp.Port = found.NodeID, found.Host, found.Port
		resp.ErrorCode, resp.ErrorMessage = found.ErrorCode, found.ErrorMessage
	}
}

// Join serves JoinGroup. It waits until the next generation begins.
func (h *Handler) Join(ctx context.Context, call *backend.Call, req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
	resp.MemberID = req.MemberID
	joined, err := h.join(ctx, call, req)
	if err != nil {
		resp.ErrorCode = codeOf(call, err)
		return
	}
	resp.MemberID = joined.ID
	if joined.Generation == protocol.NoGeneration {
		resp.ErrorCode = kerr.MemberIDRequired.Code
		return
	}
	resp.Generation = joined.Generation
	resp.ProtocolType, resp.Protocol = &req.ProtocolType, &joined.Protocol
	resp.LeaderID = joined.Leader
	resp.SkipAssignment = joined.Assigned && joined.Leader == joined.ID
	for _, m := range joined.Members {
		member := kmsg.JoinGroupResponseMember{MemberID: m.ID, InstanceID: nullable(m.Instance), ProtocolMetadata: m.Metadata}
		resp.Members = append(resp.Members, member)
	}
}

func (h *Handler) join(ctx context.Context, call *backend.Call, req *kmsg.JoinGroupRequest) (*protocol.JoinedGroup, error) {
	group, err := call.Group(req.Group, auth.Sub)
	if err != nil {
		return nil, err
	}
	body := &protocol.JoinGroupBody{
		Group: group, ID: req.MemberID, Instance: text(req.InstanceID),
		Client:          clientName(call),
		Addr:            call.Addr.String(),
		AsksForID:       req.Version >= 4,
		SessionMillis:   req.SessionTimeoutMillis,
		RebalanceMillis: req.RebalanceTimeoutMillis,
		ProtocolType:    req.ProtocolType,
	}
	for _, p := range req.Protocols {
		body.Protocols = append(body.Protocols, protocol.GroupProtocol{Name: p.Name, Metadata: p.Metadata})
	}
	if req.ProtocolType == consumerType && len(req.Protocols) > 0 {
		body.Topics = subscribedTopics(call, req.Protocols[0].Metadata)
	}
	return askCoordinator[protocol.JoinedGroup](ctx, h, call, group, protocol.JoinGroup, body)
}

// clientName returns the client id, shortened to what a coordinator accepts. Streams and Connect build long ones.
func clientName(call *backend.Call) string {
	const most = 200
	return strings.ToValidUTF8(call.ClientID[:min(len(call.ClientID), most)], "")
}

// Sync serves SyncGroup. It waits until the leader has sent the assignments.
func (h *Handler) Sync(ctx context.Context, call *backend.Call, req *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) {
	synced, err := h.sync(ctx, call, req)
	resp.ErrorCode = codeOf(call, err)
	if err == nil && len(synced.Members) > 0 {
		resp.ProtocolType, resp.Protocol = &synced.ProtocolType, &synced.Protocol
		resp.MemberAssignment = synced.Members[0].Assignment
	}
}

func (h *Handler) sync(ctx context.Context, call *backend.Call, req *kmsg.SyncGroupRequest) (*protocol.CoordinatedGroup, error) {
	group, err := call.Group(req.Group, auth.Sub)
	if err != nil {
		return nil, err
	}
	protocolType := text(req.ProtocolType)
	if protocolType == "" && len(req.GroupAssignment) > 0 { // The request has that field only from version 5 on.
		described, err := h.describe(ctx, call, group)
		if err != nil {
			return nil, err
		}
		protocolType = described.ProtocolType
	}
	body := &protocol.SyncGroupBody{
		Group: group, ID: req.MemberID, Instance: text(req.InstanceID), Generation: req.Generation,
	}
	for _, a := range req.GroupAssignment {
		body.Assignments = append(body.Assignments, protocol.CoordinatedMember{ID: a.MemberID, Assignment: a.MemberAssignment})
	}
	if protocolType == consumerType {
		addQueues(ctx, call, body.Assignments)
	}
	return askCoordinator[protocol.CoordinatedGroup](ctx, h, call, group, protocol.SyncGroup, body)
}

// tell sends a member's heartbeat, or its request to leave.
func (h *Handler) tell(ctx context.Context, call *backend.Call, code int32, from protocol.GroupMember) error {
	_, err := askCoordinator[struct{}](ctx, h, call, from.Group, code, from)
	return err
}

// Heartbeat serves Heartbeat.
func (h *Handler) Heartbeat(ctx context.Context, call *backend.Call, req *kmsg.HeartbeatRequest, resp *kmsg.HeartbeatResponse) {
	group, err := call.Group(req.Group, auth.Sub)
	if err == nil {
		from := protocol.GroupMember{Group: group, ID: req.MemberID, Instance: text(req.InstanceID), Generation: req.Generation}
		err = h.tell(ctx, call, protocol.GroupHeartbeat, from)
	}
	resp.ErrorCode = codeOf(call, err)
}

// Leave serves LeaveGroup, with which tools also remove static members.
func (h *Handler) Leave(ctx context.Context, call *backend.Call, req *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) {
	group, err := call.Group(req.Group, auth.Sub)
	if err == nil && req.Version < 3 {
		err = h.tell(ctx, call, protocol.LeaveGroup, protocol.GroupMember{Group: group, ID: req.MemberID})
	}
	for _, m := range req.Members {
		if err != nil {
			break
		}
		refusal := h.tell(ctx, call, protocol.LeaveGroup, protocol.GroupMember{Group: group, ID: m.MemberID, Instance: text(m.InstanceID)})
		if !errors.Is(refusal, protocol.ErrUnknownMember) && !errors.Is(refusal, protocol.ErrFencedInstance) {
			err, refusal = refusal, nil // It does not concern this member alone.
		}
		left := kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ErrorCode: codeOf(call, refusal)}
		resp.Members = append(resp.Members, left)
	}
	resp.ErrorCode = codeOf(call, err)
	if err != nil {
		resp.Members = nil
	}
}
