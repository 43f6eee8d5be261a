// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// OffsetPlan lists new offsets of a group. PlanReset, PlanSkip and PlanClone create it, and SetOffsets applies it.
type OffsetPlan struct {
	Group   string
	Changes []OffsetChange // sorted by topic, broker and queue
	// OtherSides has the lanes of the group, or its base. The numbers of a reset include their messages, which the reset
	// neither repeats nor skips.
	OtherSides []string

	// at is the time that the offsets were calculated from, in ms, or latest. It is set if the plan contains all queues of a topic.
	// Brokers then calculate the offsets again when they apply the plan, unless it is fixed.
	at    *int64
	fixed bool             // see Fix
	until map[string]int64 // replaces at for the broker groups at which Confine has lowered an offset
	// notify is set if members get the offsets at once. A member that is stuck at a message stops pulling when its cache is full, and
	// would never get them with a pull.
	notify bool
	// verify, if set, returns an error if the plan has become outdated, for example while the user was asked to confirm it.
	verify func(context.Context) error
}

// latest is the time that brokers read as the end of a queue.
const latest int64 = -1

// OffsetChange is the change of a group's offset in one queue.
type OffsetChange struct {
	Broker     admin.Broker
	Topic      string
	QueueID    int32
	From, To   int64 // From is 0 if the group has no offset
	First, End int64 // offsets of the first message in the queue and after the last one
	// Busy is the id of a pull consumer that cannot continue after a skip until its handler returns, or "".
	Busy string

	afterNewest int64 // is the time after the newest message of the topic at the broker, or 0

	ahead finishedAhead
	lite  *liteChange // set if QueueID is protocol.AllLiteTopics
	skip  *skipChange // may be nil
	// departed is the progress of the slowest departed member, if that is behind From.
	departed *protocol.OffsetWrapper
}

// finishedAhead is what a group has finished behind its offset: count of the messages before end. For a member that
// pulls and consumes concurrently, it is all that the member has received.
type finishedAhead struct{ count, end int64 }

// forgotten returns how many messages behind From are finished, and are consumed again. If To is among them, that is an upper limit.
func (c *OffsetChange) forgotten() int64 {
	return min(c.ahead.count, max(c.ahead.end-max(c.To, c.First), 0))
}

// Again returns the number of messages that the group consumes again.
func (c *OffsetChange) Again() int64 {
	if c.lite != nil {
		return c.lite.effect.Again
	}
	return max(max(c.From, c.First)-max(c.To, c.First), 0) + c.forgotten()
}

// Skipped returns the number of messages that the group does not consume.
func (c *OffsetChange) Skipped() int64 {
	if c.skip.pops() {
		return c.skip.effect.Skipped
	}
	if c.lite != nil {
		return c.lite.effect.Skipped
	}
	c = c.ofSlowest()
	return max(max(c.To, c.First)-max(c.From, c.First)-(c.ahead.count-c.forgotten()), 0)
}

// ofSlowest returns the change as it affects the member that is furthest behind, even if that has departed.
func (c *OffsetChange) ofSlowest() *OffsetChange {
	if c.departed == nil {
		return c
	}
	own := *c
	own.From = c.departed.ConsumerOffset
	own.ahead = finishedAhead{c.departed.FinishedAhead(), c.departed.PullOffset}
	return &own
}

// Position is a position in a queue. The zero value is the first message.
type Position struct {
	At     time.Time // the first message that was stored then or later
	Latest bool      // after the last message
	Offset *int64
	AsOf   time.Time // where the group was then, according to its history
}

// millis returns a position without Offset as the time that brokers take.
func (p Position) millis() int64 {
	switch {
	case p.Latest:
		return latest
	case p.At.IsZero():
		return 0
	}
	return p.At.UnixMilli()
}

// QueueRef selects a queue of a topic at one broker. nil selects all queues.
type QueueRef struct {
	Broker string // by name
	ID     int32
}

// queueState is the state of a group in one queue.
type queueState struct {
	broker     admin.Broker
	id         int32
	committed  int64
	pulled     int64
	ahead      finishedAhead
	first, end int64

	afterNewest int64                   // see OffsetChange
	departed    *protocol.OffsetWrapper // see OffsetChange
}

// changeTo returns the change that moves the group to an offset.
func (q *queueState) changeTo(topic string, to int64) OffsetChange {
	return OffsetChange{
		Broker: q.broker, Topic: topic, QueueID: q.id, From: q.committed, To: to, First: q.first, End: q.end, ahead: q.ahead, departed: q.departed,
	}
}

// queuesOf returns the state of a group in the queues of a topic at the brokers of the target. Groups and topics that do not exist
// are errors.
func queuesOf(ctx context.Context, a *admin.Conn, t admin.Target, group, topic string, queue *QueueRef) ([]queueState, error) {
	if _, err := Group(ctx, a, t.Around(topic), group); err != nil {
		return nil, err
	}
	var brokers []admin.Broker
	var err error
	if queue == nil {
		brokers, err = topicadmin.EveryMaster(ctx, a, t, topic)
	} else {
		brokers, err = a.MastersOfTopic(ctx, t, topic)
	}
	if err != nil {
		return nil, err
	}
	if queue != nil {
		i := slices.IndexFunc(brokers, func(b admin.Broker) bool { return b.Name == queue.Broker })
		if i < 0 {
			return nil, admin.UnknownName("topic %s has no queue at broker %s", topic, queue.Broker)
		}
		brokers = brokers[i : i+1]
	}
	results, err := admin.Each("ask for the offsets of group "+group+" in topic "+topic, brokers, func(b admin.Broker) ([]queueState, error) {
		return queuesAt(ctx, a, b, group, topic)
	})
	if err != nil {
		return nil, err
	}
	all := slices.Concat(results...)
	if queue != nil && isLite(all) {
		return nil, errLiteQueues(group, topic)
	}
	if queue != nil {
		all = slices.DeleteFunc(all, func(q queueState) bool { return q.id != queue.ID })
		if len(all) == 0 {
			return nil, admin.UnknownName("topic %s has no queue %d at broker %s", topic, queue.ID, queue.Broker)
		}
	}
	return all, nil
}

func queuesAt(ctx context.Context, a *admin.Conn, b admin.Broker, group, topic string) ([]queueState, error) {
	req := &remoting.Command{Code: protocol.GetTopicStatsInfo, Header: header.Of(&protocol.TopicHeader{Topic: topic})}
	stats, err := admin.Fetch[protocol.TopicStats](ctx, a, b.Addr, req, "the queues of topic "+topic)
	if err != nil {
		return nil, err
	}
	progress, err := ProgressAt(ctx, a, b, group, topic)
	if err != nil {
		return nil, err
	}
	stored, err := askProgress(ctx, a, b, &protocol.ConsumeStatsHeader{ConsumerGroup: group, Topic: topic, Stored: true})
	if err != nil {
		return nil, err
	}
	after := afterNewest(stats.OffsetTable)
	if sum, ok := progress.OffsetTable[protocol.MessageQueue{BrokerName: b.Name, Topic: topic, QueueID: protocol.AllLiteTopics}]; ok {
		return []queueState{{broker: b, id: protocol.AllLiteTopics, end: sum.BrokerOffset, afterNewest: after}}, nil
	}
	var all []queueState
	for q, o := range stats.OffsetTable {
		p := progress.OffsetTable[q]
		state := queueState{broker: b, id: q.QueueID, first: o.MinOffset, end: o.MaxOffset}
		if slowest := stored.OffsetTable[q]; slowest.ConsumerOffset < p.ConsumerOffset {
			state.departed = &slowest
		} else {
			p = slowest // It differs if no present member reads the topic.
		}
		state.committed = max(p.ConsumerOffset, 0)
		state.pulled = p.PullOffset
		state.afterNewest = after
		if n := p.FinishedAhead(); n > 0 {
			state.ahead = finishedAhead{n, p.PullOffset}
		}
		all = append(all, state)
	}
	slices.SortFunc(all, func(a, b queueState) int { return int(a.id - b.id) })
	return all, nil
}

// PlanReset returns the changes that set the offsets of a group in a topic to a position. With a queue, only this queue changes.
func PlanReset(ctx context.Context, a *admin.Conn, t admin.Target, group, topic string, queue *QueueRef, to Position) (*OffsetPlan, error) {
	queues, err := queuesOf(ctx, a, t, group, topic, queue)
	if err != nil {
		return nil, err
	}
	plan := &OffsetPlan{Group: group}
	if !to.AsOf.IsZero() {
		plan.OtherSides = noteFamily(ctx, a, queues, group)
		plan.Changes, err = planAsOf(ctx, a, group, topic, queues, to.AsOf)
		return plan, err
	}
	if isLite(queues) {
		if to.Offset != nil {
			return nil, errLiteQueues(group, topic)
		}
		return plan, plan.addLite(ctx, a, queues, protocol.LiteMoveHeader{Topic: topic, Group: group, Timestamp: to.millis()})
	}
	plan.OtherSides = noteFamily(ctx, a, queues, group)
	for _, q := range queues {
		c := q.changeTo(topic, q.first)
		c.afterNewest = q.afterNewest
		switch {
		case to.Offset != nil && (*to.Offset < q.first || *to.Offset > q.end):
			return nil, admin.Invalid("offset %d is outside of queue %s:%d of topic %s, which has %d to %d", *to.Offset, q.broker.Name, q.id, topic, q.first, q.end)
		case to.Offset != nil:
			c.To = *to.Offset
		case to.Latest:
			c.To = q.end
		case !to.At.IsZero():
			if c.To, err = topicadmin.OffsetAt(ctx, a, &topicadmin.QueueSpan{Broker: q.broker, Topic: topic, QueueID: q.id}, to.At); err != nil {
				return nil, err
			}
		}
		plan.Changes = append(plan.Changes, c)
	}
	if queue == nil && to.Offset == nil {
		plan.at = new(to.millis())
	}
	return plan, nil
}

// PlanClone returns the changes that set the offsets of a group to those of another group. Without topics, these are all topics of
// the other group except its retry topic.
func PlanClone(ctx context.Context, a *admin.Conn, t admin.Target, from, to string, topics ...string) (*OffsetPlan, error) {
	if len(topics) == 0 {
		if _, err := Group(ctx, a, t, from); err != nil {
			return nil, err
		}
		progress, err := Progress(ctx, a, t, from)
		if err != nil {
			return nil, err
		}
		for q := range progress {
			if !slices.Contains(topics, q.Topic) && !protocol.IsRetryTopic(q.Topic) {
				topics = append(topics, q.Topic)
			}
		}
		if len(topics) == 0 {
			return nil, admin.Invalid("group %s has no offsets that could be copied", from)
		}
		slices.Sort(topics)
	}
	plan := &OffsetPlan{Group: to}
	for _, topic := range topics {
		source, err := queuesOf(ctx, a, t, from, topic, nil)
		if err != nil {
			return nil, err
		}
		target, err := queuesOf(ctx, a, t, to, topic, nil)
		if err != nil {
			return nil, err
		}
		if isLite(source) || isLite(target) { // brokers refuse this unless both are
			if err := plan.addLite(ctx, a, target, protocol.LiteMoveHeader{Topic: topic, Group: to, Source: from}); err != nil {
				return nil, err
			}
			continue
		}
		if err := lowerToFamily(ctx, a, source, from, to, topic); err != nil {
			return nil, err
		}
		noteFamily(ctx, a, target, to)
		for _, s := range source {
			for _, q := range target {
				if q.broker == s.broker && q.id == s.id {
					plan.Changes = append(plan.Changes, q.changeTo(topic, min(max(s.committed, q.first), q.end)))
				}
			}
		}
	}
	return plan, nil
}

// SetOffsets applies a plan and returns the brokers that applied it completely. Running members continue at the new offsets. Brokers
// that lack the group get it, with its settings at another one.
func SetOffsets(ctx context.Context, a *admin.Conn, plan *OffsetPlan) ([]admin.Broker, error) {
	if plan.verify != nil {
		if err := plan.verify(ctx); err != nil {
			return nil, err
		}
	}
	var brokers []admin.Broker
	for i := range plan.Changes {
		if b := plan.Changes[i].Broker; !slices.Contains(brokers, b) {
			brokers = append(brokers, b)
		}
	}
	done, err := admin.Change("set the offsets of group "+plan.Group, brokers, func(b admin.Broker) error {
		var changes []*OffsetChange
		for i := range plan.Changes {
			switch c := &plan.Changes[i]; {
			case c.Broker != b:
			case c.skip != nil:
				if err := c.skip.send(ctx, a, b, protocol.SkipMessages); err != nil {
					return err
				}
				if c.skip.pops() {
					c.From, c.To = c.skip.effect.Before, c.skip.effect.After
				} else {
					changes = append(changes, c)
				}
			case c.lite == nil:
				changes = append(changes, c)
			default:
				if err := c.lite.apply(ctx, a, b); err != nil {
					return err
				}
			}
		}
		if len(changes) == 0 {
			return nil
		}
		err := setOffsetsAt(ctx, a, b, plan, changes)
		if !admin.IsCode(err, protocol.SubscriptionGroupNotExist) {
			return err
		}
		settings, err := Group(ctx, a, admin.Target{Cluster: b.Cluster}, plan.Group)
		if len(settings) == 0 {
			return err
		}
		if _, err := setGroupAtAll(ctx, a, []admin.Broker{b}, false, settings[admin.SortedKeys(settings)[0]]); err != nil {
			return err
		}
		return setOffsetsAt(ctx, a, b, plan, changes)
	})
	if err == nil || len(done) == 0 {
		return done, err
	}
	var flags []string
	for _, b := range brokers {
		if !slices.Contains(done, b) {
			flags = append(flags, "--broker "+b.Name)
		}
	}
	return done, fmt.Errorf("%w. To finish without moving the other offsets again, repeat the command with %s",
		err, strings.Join(flags, ", and then with "))
}

// setOffsetsAt applies the changes at one broker.
//
// Brokers since 5.2 (useServerSideResetOffset) set the offsets themselves and tell running members. Older ones send them to the
// members, and only by time for all queues; if there are no members, the offsets are committed as a member would do it.
func setOffsetsAt(ctx context.Context, a *admin.Conn, b admin.Broker, plan *OffsetPlan, changes []*OffsetChange) error {
	var byTime error
	if plan.at != nil {
		at, planned := plan.byTime(changes)
		h := protocol.ResetOffsetHeader{Topic: changes[0].Topic, Group: plan.Group, Timestamp: at, IsForce: true}
		table, err := resetAt(ctx, a, b, &h, planned)
		if err == nil {
			for _, c := range changes {
				if to, ok := table[protocol.MessageQueue{BrokerName: b.Name, QueueID: c.QueueID, Topic: c.Topic}]; ok {
					c.To = to
				}
			}
			return nil
		}
		if !admin.IsCode(err, protocol.ConsumerNotOnline) && !admin.IsCode(err, protocol.SystemError) {
			return err
		}
		byTime = err
	}
	settings, err := a.SettingsAt(ctx, admin.NodeSettings(admin.Node{Broker: b}))
	if err != nil {
		return err
	}
	if settings["useServerSideResetOffset"] == "true" && admin.IsCode(byTime, protocol.SystemError) {
		return byTime // the broker may have moved the offsets without saving them, and a second reset would repeat the messages once more
	}
	if settings["useServerSideResetOffset"] != "true" {
		members, err := MembersAt(ctx, a, b, plan.Group)
		if err != nil {
			return err
		}
		if members != nil {
			return fmt.Errorf("the broker cannot set the offsets of single queues while the group has members: stop them first")
		}
	}
	for _, c := range changes {
		if settings["useServerSideResetOffset"] == "true" {
			_, err = resetAt(ctx, a, b, &protocol.ResetOffsetHeader{
				Topic: c.Topic, Group: plan.Group, IsForce: true, QueueID: &c.QueueID, Offset: &c.To, Notify: plan.notify,
			}, nil)
		} else {
			err = Commit(ctx, a, b, plan.Group, c.Topic, c.QueueID, c.To)
		}
		if err != nil {
			return fmt.Errorf("queue %d of topic %s: %w", c.QueueID, c.Topic, err)
		}
	}
	return nil
}

// resetAt resets offsets at most once, even if it has to repeat its request. planned is the body, and may be nil.
//
// A master may pass the reset on to consumers, and fail before its slaves have it. So if one master may have received
// the request, the next master is only asked whether it has the reset.
func resetAt(
	ctx context.Context, a *admin.Conn, b admin.Broker, h *protocol.ResetOffsetHeader, planned []byte,
) (map[protocol.MessageQueue]int64, error) {
	id := rand.Int64()
	receiver := ""
	resp, err := a.ChangeMasterWith(ctx, &b, func() (*remoting.Command, error) {
		attempt := *h
		attempt.RequestID = id
		attempt.ConfirmOnly = receiver != "" && receiver != b.Addr
		req := &remoting.Command{Code: protocol.InvokeBrokerToResetOffset, Header: header.Of(&attempt), Body: planned}
		resp, err := a.Ask(ctx, b.Addr, req)
		_, unsent := errors.AsType[*remoting.ConnectError](err)
		if receiver == "" && !unsent && !admin.IsCode(err, protocol.GoAway) {
			receiver = b.Addr
		}
		return resp, err
	})
	if err != nil {
		return nil, err
	}
	body, err := admin.Read[protocol.ResetOffsetBody](resp, "the new offsets")
	if err != nil {
		return nil, err
	}
	return body.OffsetTable, nil
}

// Commit stores an offset of a group as its members do.
func Commit(ctx context.Context, a *admin.Conn, b admin.Broker, group, topic string, queue int32, offset int64) error {
	_, err := a.ChangeMaster(ctx, &b, &remoting.Command{Code: protocol.UpdateConsumerOffset, Header: &protocol.UpdateOffsetHeader{
		ConsumerGroup: []byte(group), Topic: []byte(topic), QueueID: queue, CommitOffset: offset,
	}})
	return err
}
