// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ConsumeDirectly sends a message to one member of a group, which consumes it now, outside of its queues. Offsets do not change. If client is "",
// any member consumes it.
func ConsumeDirectly(ctx context.Context, a *admin.Conn, m *Stored, group, client string) (*protocol.ConsumeDirectlyResult, string, error) {
	// The broker with the message reads it, and forwards it to a member that is connected to this broker.
	from := admin.Target{Broker: m.Broker}
	if _, err := groupadmin.Group(ctx, a, from, group); err != nil {
		return nil, "", err
	}
	members, err := groupadmin.ReadMembers(ctx, a, from, group)
	if err != nil {
		return nil, "", err
	}
	if client == "" && len(members.Clients) > 0 {
		client = slices.Min(slices.Collect(maps.Keys(members.Clients)))
	}
	if _, ok := members.Clients[client]; !ok {
		return nil, "", fmt.Errorf("client %q: %w %s at broker %s", client, groupadmin.ErrNoMember, group, m.Broker)
	}
	resp, err := a.Ask(ctx, members.Brokers[client].Addr, &remoting.Command{Code: protocol.ConsumeMessageDirectly, Header: header.Of(
		&protocol.ConsumeDirectlyRequest{ConsumerGroup: group, ClientID: client, MsgID: m.OffsetID(), Topic: string(m.Topic)})})
	if err != nil {
		return nil, client, fmt.Errorf("consume message %s in client %s: %w", m.ID(), client, err)
	}
	result, err := admin.Read[protocol.ConsumeDirectlyResult](resp, "the result of client "+client)
	return result, client, err
}

// TrackState is what a group has done with a message.
type TrackState string

// The states, with RocketMQ's names (TrackType).
const (
	TrackConsumed    TrackState = "CONSUMED"
	TrackFiltered    TrackState = "CONSUMED_BUT_FILTERED" // the group's filter excludes it
	TrackPull        TrackState = "PULL"                  // the group pulls by itself: it is unknown whether it has consumed the message
	TrackBroadcast   TrackState = "CONSUME_BROADCASTING"  // its members store their offsets themselves
	TrackNotConsumed TrackState = "NOT_CONSUME_YET"
	TrackOffline     TrackState = "NOT_ONLINE" // the group has no members
	TrackUnknown     TrackState = "UNKNOWN"
)

// Track is the state of one group.
type Track struct {
	Group string
	protocol.MessageState
	State TrackState // as mqadmin shows it
	Err   error      // why the state is unknown
}

// Tracks returns what each consumer group of the message's topic has done with it.
func Tracks(ctx context.Context, a *admin.Conn, m *Stored) ([]Track, error) {
	groups, err := topicadmin.VisibleTopicGroups(ctx, a, admin.Target{}, string(m.Topic))
	if err != nil {
		return nil, err
	}
	var names []groupadmin.GroupName
	for _, g := range groups {
		names = append(names, groupadmin.GroupName(g))
	}
	return admin.Each("ask for the groups of the message", names, func(g groupadmin.GroupName) (Track, error) {
		t := Track{Group: string(g), Status: protocol.StatusUnknown, State: TrackUnknown}
		t.Err = t.read(ctx, a, m)
		return t, nil
	})
}

func (t *Track) read(ctx context.Context, a *admin.Conn, m *Stored) error {
	members, err := groupadmin.ReadMembers(ctx, a, admin.AllClusters.Around(string(m.Topic)), t.Group)
	if err != nil {
		return err
	}
	state, err := stateOf(ctx, a, m, t.Group, members)
	if err != nil {
		return err
	}
	finished := state.Status == protocol.StatusPassed || state.Status == protocol.StatusAcknowledged
	if finished && !state.Pops {
		state.Status = cmp.Or(statusElsewhere(ctx, a, m, t.Group, members), state.Status)
	}
	t.MessageState, t.State = *state, cmp.Or(trackStates[state.Status], TrackUnknown)
	if len(members.Clients) == 0 {
		t.State = TrackOffline
	} else if members.Type == protocol.ConsumeActively && t.State != TrackBroadcast {
		t.State = TrackPull
	}
	return nil
}

// statusElsewhere returns the status of a message that has become a dead letter at another broker group, or "" if it has
// not. A broker knows only its own copies, but Java's orderly consumer sends a dead letter to any broker group.
func statusElsewhere(ctx context.Context, a *admin.Conn, m *Stored, group string, members *groupadmin.Members) string {
	dead := DeadLetterOf(ctx, a, m, group)
	if dead == nil || dead.Broker == m.Broker || dead.StoreTimestamp < m.StoreTimestamp {
		return ""
	}
	resent := newestCopy(ctx, a, m, protocol.RetryTopic(group))
	if resent == nil || resent.StoreTimestamp < dead.StoreTimestamp {
		return protocol.StatusDeadLetter
	}
	state, err := stateOf(ctx, a, resent, group, members)
	if err != nil {
		return protocol.StatusUnknown
	}
	return state.Status
}

// stateOf returns what a consumer group has done with a message, according to the broker group that stores it.
func stateOf(ctx context.Context, a *admin.Conn, m *Stored, group string, members *groupadmin.Members) (*protocol.MessageState, error) {
	brokers, err := a.Readable(ctx, admin.Target{Broker: m.Broker})
	if err != nil {
		return nil, err
	}
	h := &protocol.MessageStateHeader{Group: group, Topic: string(m.Topic), QueueID: m.QueueID, Offset: m.QueueOffset}
	state, err := askState(ctx, a, brokers[0], h)
	if admin.IsCode(err, protocol.RequestCodeNotSupported) || admin.IsCode(err, protocol.NoPermission) { // Sub suffices for the offsets
		return stateByOffset(ctx, a, brokers[0], m, group, members)
	}
	return state, err
}

func askState(ctx context.Context, a *admin.Conn, b admin.Broker, h *protocol.MessageStateHeader) (*protocol.MessageState, error) {
	req := &remoting.Command{Code: protocol.GetMessageState, Header: header.Of(h)}
	return admin.Fetch[protocol.MessageState](ctx, a, b.Addr, req, "the state of the message")
}

// trackStates maps a status to RocketMQ's name, which has none for dead letters.
var trackStates = map[string]TrackState{
	protocol.StatusWaiting: TrackNotConsumed, protocol.StatusInFlight: TrackNotConsumed,
	protocol.StatusAcknowledged: TrackConsumed, protocol.StatusPassed: TrackConsumed, protocol.StatusDeadLetter: TrackConsumed,
	protocol.StatusFiltered: TrackFiltered, protocol.StatusBroadcast: TrackBroadcast, protocol.StatusOtherSide: TrackFiltered,
}

// stateByOffset derives the state of a message from the offset and the dead letters of a group, for brokers that do not report it.
func stateByOffset(ctx context.Context, a *admin.Conn, b admin.Broker, m *Stored, group string, members *groupadmin.Members) (*protocol.MessageState, error) {
	progress, err := groupadmin.ProgressAt(ctx, a, b, group, string(m.Topic))
	if err != nil {
		return nil, err
	}
	state := &protocol.MessageState{Status: protocol.StatusPassed, Pops: members.Type == protocol.ConsumePop}
	switch s := members.Subscriptions[string(m.Topic)]; {
	case members.Model == protocol.Broadcasting:
		state.Status = protocol.StatusBroadcast
	case progress.OffsetTable[protocol.MessageQueue{BrokerName: m.Broker, QueueID: m.QueueID, Topic: string(m.Topic)}].ConsumerOffset <= m.QueueOffset:
		state.Status = protocol.StatusWaiting
	case s != nil && len(s.TagsSet) > 0 && !slices.Contains(s.TagsSet, m.Tag()) && !slices.Contains(s.TagsSet, protocol.SubscribeAll):
		state.Status = protocol.StatusFiltered
	case DeadLetterOf(ctx, a, m, group) != nil:
		state.Status = protocol.StatusDeadLetter
	}
	return state, nil
}

// DeadLetterOf returns the newest dead letter that a group has made of a message, or nil if none is found.
func DeadLetterOf(ctx context.Context, a *admin.Conn, m *Stored, group string) *Stored {
	return newestCopy(ctx, a, m, protocol.DeadLetterTopic(group))
}

// newestCopy returns the newest copy of a message in a retry or dead-letter topic, or nil if none is found.
func newestCopy(ctx context.Context, a *admin.Conn, m *Stored, topic string) *Stored {
	copies, _ := ByKey(ctx, a, admin.AllClusters, KeyQuery{Topic: topic, Key: m.ID(), Unique: true}) // The topic need not exist.
	if len(copies) == 0 {
		return nil
	}
	return copies[len(copies)-1]
}
