// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// fill writes the numbers from first up to end to the first partitions of a topic, in turn.
func (s *site) fill(topic string, partitions, first, end int) {
	s.t.Helper()
	var records []*kgo.Record
	for i := first; i < end; i++ {
		r := &kgo.Record{Topic: topic, Partition: int32(i % partitions), Key: fmt.Append(nil, "k", i), Value: fmt.Append(nil, i)}
		records = append(records, r)
	}
	s.produce(records...)
}

// reader is a member of a group that reads in the background, and commits every second.
type reader struct {
	*kgo.Client
	mu   sync.Mutex
	seen []string
}

func (s *site) reader(group, topic string, opts ...kgo.Opt) *reader {
	usual := []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.AutoCommitInterval(time.Second), kgo.GreedyAutoCommit()}
	r := &reader{Client: s.client(append(usual, opts...)...)}
	go func() {
		for s.t.Context().Err() == nil {
			fetches := r.PollFetches(s.t.Context())
			if fetches.IsClientClosed() {
				return
			}
			r.mu.Lock()
			for record := range fetches.RecordsAll() {
				r.seen = append(r.seen, string(record.Value))
			}
			r.mu.Unlock()
		}
	}()
	return r
}

// valuesRead returns the different values that some readers have got.
func valuesRead(readers ...*reader) (all []string) {
	for _, r := range readers {
		r.mu.Lock()
		all = append(all, r.seen...)
		r.mu.Unlock()
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (s *site) await(what string, condition func() bool) {
	s.t.Helper()
	testrun.Within(s.t, 3*time.Minute, what, func() bool {
		time.Sleep(250 * time.Millisecond)
		return condition()
	})
}

// groupView is the output of 'goddard group describe'.
type groupView struct {
	Lag      int64
	Members  []struct{ Client, Addr, Fault string }
	Progress []struct{ Client string }
}

func (s *site) view(group string) (v groupView) {
	s.t.Helper()
	if output, code := s.try("", "group", "describe", group, "-o", "json"); code == 0 {
		if err := json.Unmarshal([]byte(output), &v); err != nil {
			s.t.Fatal(err)
		}
	}
	return v
}

// wantRefused runs a command that must fail with a text.
func (s *site) wantRefused(line, text string) {
	s.t.Helper()
	if output, code := s.try("", strings.Fields(line)...); code == 0 || !strings.Contains(output, text) {
		s.t.Errorf("%s: exit code %d: %s", line, code, output)
	}
}

// seat is a member whose requests the test sends. Its session lasts for the whole test.
type seat struct {
	group, id  string
	generation int32
}

func joinRequest(group, id string, topics ...string) *kmsg.JoinGroupRequest {
	metadata := (&kmsg.ConsumerMemberMetadata{Topics: topics}).AppendTo(nil)
	return &kmsg.JoinGroupRequest{
		Version: 3, Group: group, MemberID: id, SessionTimeoutMillis: 1_800_000, RebalanceTimeoutMillis: 10_000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata}},
	}
}

// join makes a client the only member of a group, with partition 0 of a topic.
func (w wire) join(group, id, topic string) seat {
	w.t.Helper()
	joined := ask[*kmsg.JoinGroupResponse](w, joinRequest(group, id, topic))
	wantCode(w.t, "JoinGroup", joined.ErrorCode, nil)
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic, Partitions: []int32{0}}}}
	synced := ask[*kmsg.SyncGroupResponse](w, &kmsg.SyncGroupRequest{
		Version: 3, Group: group, MemberID: joined.MemberID, Generation: joined.Generation,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}},
	})
	wantCode(w.t, "SyncGroup", synced.ErrorCode, nil)
	return seat{group, joined.MemberID, joined.Generation}
}

func (w wire) wantJoinRefused(want *kerr.Error, group string) {
	w.t.Helper()
	wantCode(w.t, "JoinGroup of "+group, ask[*kmsg.JoinGroupResponse](w, joinRequest(group, "", "orders")).ErrorCode, want)
}

// outsider returns the seat of a client that is no member.
func outsider(group string) seat { return seat{group: group, generation: -1} }

func (w wire) heartbeat(m seat) int16 {
	w.t.Helper()
	return ask[*kmsg.HeartbeatResponse](w, &kmsg.HeartbeatRequest{Version: 4, Group: m.group, MemberID: m.id, Generation: m.generation}).ErrorCode
}

func (w wire) leave(m seat) {
	w.t.Helper()
	wantCode(w.t, "LeaveGroup", ask[*kmsg.LeaveGroupResponse](w, &kmsg.LeaveGroupRequest{Version: 1, Group: m.group, MemberID: m.id}).ErrorCode, nil)
}

// commit commits the offsets of the first partitions of a topic, with a text.
func (w wire) commit(want *kerr.Error, m seat, topic, note string, offsets ...int64) {
	w.t.Helper()
	t := kmsg.OffsetCommitRequestTopic{Topic: topic}
	for i, offset := range offsets {
		t.Partitions = append(t.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: int32(i), Offset: offset, Metadata: &note})
	}
	req := &kmsg.OffsetCommitRequest{Version: 8, Group: m.group, MemberID: m.id, Generation: m.generation}
	req.Topics = append(req.Topics, t)
	for _, p := range ask[*kmsg.OffsetCommitResponse](w, req).Topics[0].Partitions {
		wantCode(w.t, "OffsetCommit", p.ErrorCode, want)
	}
}

func (w wire) committed(group, topic string, partitions int) *kmsg.OffsetFetchResponse {
	w.t.Helper()
	t := kmsg.OffsetFetchRequestTopic{Topic: topic}
	for i := range partitions {
		t.Partitions = append(t.Partitions, int32(i))
	}
	return ask[*kmsg.OffsetFetchResponse](w, &kmsg.OffsetFetchRequest{Version: 7, Group: group, Topics: []kmsg.OffsetFetchRequestTopic{t}})
}

func (w wire) wantCommitted(group, topic string, want ...int64) {
	w.t.Helper()
	var got []int64
	for _, p := range w.committed(group, topic, len(want)).Topics[0].Partitions {
		wantCode(w.t, "OffsetFetch", p.ErrorCode, nil)
		got = append(got, p.Offset)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("%s has the offsets %v in %s, want %v", group, got, topic, want)
	}
}

func (w wire) describeGroup(group string) kmsg.DescribeGroupsResponseGroup {
	w.t.Helper()
	return ask[*kmsg.DescribeGroupsResponse](w, &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{group}}).Groups[0]
}

// awaitStable waits until a group has divided its work among some members.
func (s *site) awaitStable(w wire, group string, members int) {
	s.t.Helper()
	s.await("the group is stable", func() bool {
		g := w.describeGroup(group)
		return g.State == "Stable" && len(g.Members) == members
	})
}

// groups adds up the lists of groups at some endpoints. It returns each group as NAME:TYPE:STATE.
func groups(endpoints []wire, states ...string) string {
	var all []string
	for _, w := range endpoints {
		w.t.Helper()
		resp := ask[*kmsg.ListGroupsResponse](w, &kmsg.ListGroupsRequest{Version: 5, StatesFilter: states})
		wantCode(w.t, "ListGroups", resp.ErrorCode, nil)
		for _, g := range resp.Groups {
			all = append(all, g.Group+":"+g.ProtocolType+":"+g.GroupState)
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// dialAll returns a connection of a user to each server. Without access control, any user is accepted.
func (s *site) dialAll(user string) (all []wire) {
	s.t.Helper()
	for i := range s.Servers {
		all = append(all, s.dial(i))
		wantCode(s.t, "the login of "+user, all[i].logIn(user, secretKey), nil)
	}
	return all
}

func (w wire) deleteGroup(want *kerr.Error, group string) {
	w.t.Helper()
	resp := ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{group}})
	wantCode(w.t, "DeleteGroups", resp.Groups[0].ErrorCode, want)
}

func (w wire) deleteOffset(want *kerr.Error, group, topic string, partition int32) {
	w.t.Helper()
	t := kmsg.OffsetDeleteRequestTopic{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: partition}}}
	resp := ask[*kmsg.OffsetDeleteResponse](w, &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{t}})
	if resp.ErrorCode == 0 {
		resp.ErrorCode = resp.Topics[0].Partitions[0].ErrorCode
	}
	wantCode(w.t, "OffsetDelete", resp.ErrorCode, want)
}
