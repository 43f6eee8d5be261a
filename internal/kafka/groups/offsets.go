// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file serves OffsetCommit and OffsetFetch. Retention times and leader epochs are ignored.

package groups

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A client needs one of these actions on both the group and the topic, as with RocketMQ's requests.
const (
	commits = auth.Sub | auth.Update
	reads   = auth.Sub | auth.Get
)

// Commit serves OffsetCommit.
func (h *Handler) Commit(ctx context.Context, call *backend.Call, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) {
	topics := make([]topicSlots, len(req.Topics))
	for i, t := range req.Topics {
		topics[i].name = t.Topic
		for _, p := range t.Partitions {
			at := protocol.GroupOffset{Offset: p.Offset, Note: text(p.Metadata)}
			topics[i].slots = append(topics[i].slots, slot{partition: p.Partition, GroupOffset: at})
		}
	}
	refused := codeOf(call, h.commit(ctx, call, req, topics))
	for _, t := range topics {
		answer := kmsg.OffsetCommitResponseTopic{Topic: t.name}
		for _, s := range t.slots {
			code := refused
			if code == 0 {
				code = offsetCodeOf(call, s.err)
			}
			answer.Partitions = append(answer.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: s.partition, ErrorCode: code})
		}
		resp.Topics = append(resp.Topics, answer)
	}
}

// commit stores offsets. The error concerns all of them.
func (h *Handler) commit(ctx context.Context, call *backend.Call, req *kmsg.OffsetCommitRequest, topics []topicSlots) error {
	group, err := call.Group(req.Group, commits)
	if err != nil {
		return err
	}
	locate(ctx, call, commits, call.Cluster.Numbered, topics)
	from := protocol.GroupMember{Group: group, ID: req.MemberID, Instance: text(req.InstanceID), Generation: req.Generation, Commits: true}
	isMember := from.ID != "" || from.Generation >= 0
	if isMember {
		if err := h.tell(ctx, call, protocol.GroupHeartbeat, from); err != nil {
			return err
		}
	}
	exchange(ctx, call, protocol.CommitOffsets, protocol.GroupOffsets{Group: group, Member: from.ID}, topics)
	for s := range each(topics) {
		if isMember && errors.Is(s.err, protocol.ErrStalePosition) {
			// The member must drop its positions, and ask for the offsets of the group. franz-go keeps them if the response to
			// a commit says that it is no member. So it repeats the commit, until a heartbeat tells it.
			if err := h.tell(ctx, call, protocol.LeaveGroup, from); err != nil {
				return err
			}
			return backend.Refuse(kerr.CoordinatorLoadInProgress, "the member must join again: topic %s: %v", s.Topic, s.err)
		}
	}
	if isMember {
		h.enlist(ctx, call, from, topics)
	}
	return nil
}

// Fetch serves OffsetFetch.
func (h *Handler) Fetch(ctx context.Context, call *backend.Call, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	if req.Version >= 8 {
		resp.Groups = make([]kmsg.OffsetFetchResponseGroup, len(req.Groups))
		parallel.Each(backend.Parallel, req.Groups, func(i int, g kmsg.OffsetFetchRequestGroup) {
			var topics []topicSlots
			for _, t := range g.Topics {
				topics = append(topics, newTopicSlots(t.Topic, t.Partitions))
			}
			resp.Groups[i] = h.fetchGroup(ctx, call, g.Group, g.Topics == nil, topics)
		})
		return
	}
	var topics []topicSlots
	for _, t := range req.Topics {
		topics = append(topics, newTopicSlots(t.Topic, t.Partitions))
	}
	g := h.fetchGroup(ctx, call, req.Group, req.Topics == nil && req.Version >= 2, topics)
	resp.ErrorCode = g.ErrorCode
	for _, t := range g.Topics {
		answer := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			answer.Partitions = append(answer.Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		resp.Topics = append(resp.Topics, answer)
	}
}

// fetchGroup returns the offsets of a group in some topics, or all that it has.
//
// If one offset is not available, the whole request fails, and clients repeat it. They do not repeat single partitions,
// and some would take the error for a missing offset, and skip messages.
func (h *Handler) fetchGroup(ctx context.Context, call *backend.Call, name string, all bool, topics []topicSlots) kmsg.OffsetFetchResponseGroup {
	group, err := call.Group(name, reads)
	if err == nil && all {
		topics, err = h.topicsOf(ctx, call, group)
	}
	if err == nil {
		err = fetch(ctx, call, group, reads, topics)
	}
	result := kmsg.OffsetFetchResponseGroup{Group: name, ErrorCode: offsetCodeOf(call, err)}
	for _, t := range topics {
		answer := kmsg.OffsetFetchResponseGroupTopic{Topic: t.name}
		for _, s := range t.slots {
			p := kmsg.OffsetFetchResponseGroupTopicPartition{Partition: s.partition, Offset: protocol.NoOffset, LeaderEpoch: -1, Metadata: new("")}
			switch {
			case err != nil:
				p.ErrorCode = result.ErrorCode
			case s.err != nil:
				p.ErrorCode = offsetCodeOf(call, s.err)
			default:
				p.Offset, p.Metadata = s.Offset, &s.Note
			}
			if !all || p.Offset != protocol.NoOffset {
				answer.Partitions = append(answer.Partitions, p)
			}
		}
		if len(answer.Partitions) > 0 {
			result.Topics = append(result.Topics, answer)
		}
	}
	return result
}

// fetch sets the offsets in slots. A partition that does not exist has none. Only a missing right stays in its slot as an error.
func fetch(ctx context.Context, call *backend.Call, group string, actions auth.Actions, topics []topicSlots) error {
	locate(ctx, call, actions, call.Cluster.Queried, topics)
	exchange(ctx, call, protocol.FetchOffsets, protocol.GroupOffsets{Group: group}, topics)
	for s := range each(topics) {
		switch {
		case s.err == nil, errors.Is(s.err, kerr.TopicAuthorizationFailed):
		case isMissing(s.err) && s.Code == protocol.Success: // A master that lacks a known queue may be about to get it.
			s.err = nil
		case isMissing(s.err):
			call.Cluster.ForgetTopic(s.Topic)
			return kerr.CoordinatorLoadInProgress
		default:
			return s.err
		}
	}
	return nil
}

// topicsOf returns all partitions of the topics in which a group has offsets, and that the client may see.
func (h *Handler) topicsOf(ctx context.Context, call *backend.Call, group string) (topics []topicSlots, err error) {
	results, err := askAll[protocol.GroupOffsets](ctx, h, call, protocol.FetchOffsets, protocol.GroupOffsets{Group: group, All: true})
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, r := range results {
		for _, o := range r.Offsets {
			names[o.Topic] = true
		}
	}
	for _, stored := range slices.Sorted(maps.Keys(names)) {
		if name, visible := call.Shown(reads, auth.Topic, stored); visible {
			t, err := allSlots(ctx, call, name, stored)
			if err != nil {
				return nil, err
			}
			topics = append(topics, t)
		}
	}
	return topics, nil
}

// allSlots returns a slot for each partition of a topic. A missing topic has none.
func allSlots(ctx context.Context, call *backend.Call, name, stored string) (topicSlots, error) {
	t, err := call.Cluster.Topic(ctx, stored, backend.JustNow)
	if err != nil && isMissing(err) {
		return topicSlots{name: name}, nil
	}
	if err != nil {
		return topicSlots{}, err
	}
	partitions := make([]int32, len(t.Queues))
	for i := range partitions {
		partitions[i] = int32(i)
	}
	return newTopicSlots(name, partitions), nil
}
