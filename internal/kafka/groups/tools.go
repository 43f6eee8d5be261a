// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file serves ListGroups, DescribeGroups, DeleteGroups and OffsetDelete.

package groups

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// states has Kafka's name for each phase.
var states = map[protocol.GroupPhase]string{
	protocol.PhaseMissing:   "Dead",
	protocol.PhaseEmpty:     "Empty",
	protocol.PhaseJoining:   "PreparingRebalance",
	protocol.PhaseAssigning: "CompletingRebalance",
	protocol.PhaseStable:    "Stable",
}

const classicType = "classic"

// List serves ListGroups. Clients ask all endpoints and add up the responses, so only the one that is nearest to a group's
// coordinator lists it. A group without Kafka's clients as members is empty.
func (h *Handler) List(ctx context.Context, call *backend.Call, req *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) {
	results, err := askAll[protocol.CoordinatedGroups](ctx, h, call, protocol.ListCoordinatedGroups, struct{}{})
	var masters coordinator.Masters
	var nodes *backend.Nodes
	if err == nil {
		masters, err = h.masters(ctx, call)
	}
	if err == nil {
		nodes, err = call.Cluster.Nodes(ctx)
	}
	resp.ErrorCode = offsetCodeOf(call, err)
	if err != nil || !selects(req.TypesFilter, classicType) {
		return
	}
	groups := map[string]protocol.CoordinatedGroup{}
	for _, r := range results {
		for _, g := range r.Groups {
			if _, known := groups[g.Group]; !known || g.Phase != protocol.PhaseEmpty {
				groups[g.Group] = g
			}
		}
	}
	for _, stored := range slices.Sorted(maps.Keys(groups)) {
		if nearest, known := nodes.Leader(masters.Of(stored)); known && nearest != call.Cluster.Self {
			continue
		}
		g := groups[stored]
		if name, visible := call.Shown(reads, auth.Group, stored); visible && selects(req.StatesFilter, states[g.Phase]) {
			listed := kmsg.ListGroupsResponseGroup{Group: name, ProtocolType: typeOf(&g), GroupState: states[g.Phase], GroupType: classicType}
			resp.Groups = append(resp.Groups, listed)
		}
	}
}

// selects reports whether a filter is empty or has a value.
func selects(filter []string, value string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(s string) bool { return strings.EqualFold(s, value) })
}

// typeOf returns the protocol type of a group. Only consumers leave something behind.
func typeOf(g *protocol.CoordinatedGroup) string {
	if g.Phase == protocol.PhaseEmpty {
		return consumerType
	}
	return g.ProtocolType
}

func (h *Handler) describe(ctx context.Context, call *backend.Call, group string) (*protocol.CoordinatedGroup, error) {
	return askCoordinator[protocol.CoordinatedGroup](ctx, h, call, group, protocol.DescribeCoordinatedGroup, protocol.GroupMember{Group: group})
}

// maxDescribed limits the bytes of metadata and assignments in a response, which may name a large group many times.
const maxDescribed = 32 << 20

// maxDescribing is the number of groups that one request describes at the same time.
const maxDescribing = 4

// Describe serves DescribeGroups.
func (h *Handler) Describe(ctx context.Context, call *backend.Call, req *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) {
	resp.Groups = make([]kmsg.DescribeGroupsResponseGroup, len(req.Groups))
	var size atomic.Int64
	parallel.Each(maxDescribing, req.Groups, func(i int, name string) {
		answer := &resp.Groups[i]
		answer.Default()
		answer.Group = name
		var g *protocol.CoordinatedGroup
		group, err := call.Group(name, reads)
		if err == nil && size.Load() > maxDescribed {
			err = backend.Refuse(kerr.InvalidRequest, "the descriptions take more than %d MiB: ask for fewer groups", maxDescribed>>20)
		}
		if err == nil {
			g, err = h.describe(ctx, call, group)
		}
		if err == nil && g.Phase == protocol.PhaseMissing { // The group may exist only at other broker groups.
			if _, err = groupadmin.Group(ctx, call.Cluster.Admin, targetOf(call), group); err == nil {
				g.Phase = protocol.PhaseEmpty
			} else if errors.Is(err, groupadmin.ErrNoGroup) {
				err = nil
			}
		}
		if err != nil {
			answer.ErrorCode = codeOf(call, err)
			return
		}
		answer.State, answer.ProtocolType, answer.Protocol = states[g.Phase], typeOf(g), g.Protocol
		for _, m := range g.Members {
			addr, _ := netip.ParseAddrPort(m.Addr) // An endpoint has written it.
			size.Add(int64(len(m.ID) + len(m.Client) + len(m.Metadata) + len(m.Assignment)))
			answer.Members = append(answer.Members, kmsg.DescribeGroupsResponseGroupMember{
				MemberID:         m.ID,
				InstanceID:       nullable(m.Instance),
				ClientID:         m.Client,
				ClientHost:       "/" + addr.Addr().String(),
				ProtocolMetadata: m.Metadata,
				MemberAssignment: m.Assignment,
			})
		}
	})
}

func targetOf(call *backend.Call) admin.Target { return admin.Target{Cluster: call.ClusterName()} }

// deletable returns the stored name and the members, of any protocol, of a group from which a client wants to delete.
func deletable(ctx context.Context, call *backend.Call, name string, right auth.Actions) (group string, members *groupadmin.Members, err error) {
	if group, err = call.Group(name, right); err != nil {
		return "", nil, err
	}
	configs, err := groupadmin.Group(ctx, call.Cluster.Admin, targetOf(call), group)
	if err != nil {
		return "", nil, err
	}
	if configs.LaneOf() != "" { // Its deletion needs a right to its base, too.
		return "", nil, backend.Refuse(kerr.PolicyViolation, "group %s is a lane: use 'goddard group delete'", name)
	}
	members, err = groupadmin.ReadMembers(ctx, call.Cluster.Admin, targetOf(call), group)
	return group, members, err
}

// Delete serves DeleteGroups. It deletes the offsets too.
func (*Handler) Delete(ctx context.Context, call *backend.Call, req *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) {
	for _, name := range req.Groups {
		group, members, err := deletable(ctx, call, name, auth.Delete)
		switch {
		case err != nil:
		case len(members.Clients) > 0:
			err = kerr.NonEmptyGroup
		default:
			_, err = groupadmin.DeleteGroup(ctx, call.Cluster.Admin, targetOf(call), group, true)
		}
		resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: name, ErrorCode: codeOf(call, err)})
	}
}

// DeleteOffsets serves OffsetDelete.
func (*Handler) DeleteOffsets(ctx context.Context, call *backend.Call, req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) {
	group, members, err := deletable(ctx, call, req.Group, auth.Update)
	if err != nil {
		resp.ErrorCode = codeOf(call, err)
		return
	}
	for _, t := range req.Topics {
		asked := map[int32]bool{}
		for _, p := range t.Partitions {
			asked[p.Partition] = true
		}
		count, err := deleteOffsets(ctx, call, group, members, t.Topic, asked)
		code := offsetCodeOf(call, err)
		answer := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			result := kmsg.OffsetDeleteResponseTopicPartition{Partition: p.Partition, ErrorCode: code}
			if code == 0 && (p.Partition < 0 || int(p.Partition) >= count) {
				result.ErrorCode = kerr.UnknownTopicOrPartition.Code
			}
			answer.Partitions = append(answer.Partitions, result)
		}
		resp.Topics = append(resp.Topics, answer)
	}
}

// deleteOffsets removes the offsets of a group in some partitions of a topic, and returns the number of its partitions.
// If no offset remains, the group becomes one that has never read the topic.
func deleteOffsets(
	ctx context.Context, call *backend.Call, group string, members *groupadmin.Members, name string, asked map[int32]bool,
) (int, error) {
	stored, err := call.Topic(name, auth.Update)
	if err != nil {
		return 0, err
	}
	if members.Subscriptions[stored] != nil {
		return 0, kerr.GroupSubscribedToTopic
	}
	all, err := allSlots(ctx, call, name, stored)
	if err == nil {
		err = fetch(ctx, call, group, auth.Update, []topicSlots{all})
	}
	if err != nil {
		return 0, err
	}
	removed, remains := []topicSlots{{name: name}}, false
	for _, s := range all.slots {
		switch {
		case s.err != nil:
			return 0, s.err
		case s.Offset == protocol.NoOffset:
		case asked[s.partition]:
			s.Offset, s.Note = protocol.NoOffset, ""
			removed[0].slots = append(removed[0].slots, s)
		default:
			remains = true
		}
	}
	switch {
	case len(removed[0].slots) == 0:
	case !remains:
		var plan *groupadmin.OffsetDeletion
		if plan, err = groupadmin.PlanOffsetDeletion(ctx, call.Cluster.Admin, admin.AllClusters, group, stored); err == nil {
			_, err = groupadmin.DeleteOffsets(ctx, call.Cluster.Admin, plan)
		}
		if protocol.HasCode(err, protocol.IllegalOperation) {
			err = backend.Refuse(kerr.PolicyViolation, "%v", err)
		}
	case len(members.Clients) > 0:
		err = backend.Refuse(kerr.NonEmptyGroup, "while group %s has members, only all its offsets in a topic can be deleted", group)
	default:
		exchange(ctx, call, protocol.CommitOffsets, protocol.GroupOffsets{Group: group}, removed)
		for s := range each(removed) {
			err = cmp.Or(err, s.err)
		}
	}
	return len(all.slots), err
}
