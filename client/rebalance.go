// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/assign"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rebalanceRetryDelay is how long a consumer waits before it repeats a rebalance that could not be completed.
const rebalanceRetryDelay = time.Second

// registrationTime is the time that a group's members are given to register again with a restarted broker. During this
// time, the broker's list of members may be incomplete.
const registrationTime = 5 * time.Second

// rebalanceSoon requests a rebalance. It does not block.
func (c *Consumer) rebalanceSoon() {
	select {
	case c.rebalanceNow <- struct{}{}:
	default:
	}
}

// rebalanceLoop runs a rebalance in each of these cases:
//   - rebalanceSoon was called.
//   - The time set by RebalanceInterval has passed.
//   - The last rebalance was incomplete, and a short delay has passed.
func (c *Consumer) rebalanceLoop(balanced bool) {
	for {
		wait := c.cfg.rebalance
		if !balanced {
			wait = min(rebalanceRetryDelay, wait)
		}
		timer := time.NewTimer(wait)
		select {
		case <-c.ctx.Done():
			timer.Stop()
			return
		case <-c.rebalanceNow:
			timer.Stop()
		case <-timer.C:
		}
		balanced = c.rebalance(c.ctx)
	}
}

// rebalance updates the queues assigned to this member in all topics. It returns false if it could
// not be completed.
func (c *Consumer) rebalance(ctx context.Context) bool {
	var incomplete, changed atomic.Bool
	parallel.Each(maxParallelCalls, slices.Collect(maps.Keys(c.subscriptionsNow())), func(_ int, topic string) {
		complete, moved := c.rebalanceTopic(ctx, topic)
		if !complete {
			incomplete.Store(true)
		}
		if moved {
			changed.Store(true)
		}
	})
	if changed.Load() && ctx.Err() == nil {
		c.s.requestHeartbeat()
	}
	return !incomplete.Load()
}

// rebalanceTopic determines which queues of a topic belong to this member, and starts or stops consuming queues
// accordingly. changed reports whether it has added or dropped any.
//
// If complete is false, the caller must repeat the rebalance later. This happens, for example, if the topic's route or
// the list of the group's members is unavailable. Without that information, the member keeps its current queues.
func (c *Consumer) rebalanceTopic(ctx context.Context, topic string) (complete, changed bool) {
	log := c.s.cfg.logger.With("topic", topic, "group", c.cfg.group)
	r, err := c.s.routes.Get(ctx, topic)
	if err != nil {
		log.Debug("cannot rebalance: route unknown, keeping assigned queues", "err", err)
		return false, false
	}
	defer func() {
		if !complete && ctx.Err() == nil {
			c.s.refreshSoon(topic) // another broker may be the master now
		}
	}()
	readable := c.recent.extend(r, r.Read, time.Now())
	share, members := queuesOf(readable), []string(nil)
	switch {
	case c.cfg.broadcast:
	case c.cfg.assignedByBroker:
		if share, err = c.queryAssignment(ctx, r, topic); err != nil {
			if ctx.Err() == nil {
				log.Warn("cannot rebalance: no assignment from the broker, keeping assigned queues", "err", err)
			}
			return false, false
		}
	default:
		if members, err = c.groupMembers(ctx, r); ctx.Err() != nil {
			return false, false
		} else if err != nil {
			log.Warn("cannot rebalance: group members unknown, keeping assigned queues", "err", err)
			return false, false
		}
		queues := slices.Clone(readable)
		assign.Sort(queues, members)
		for i := range queues {
			queues[i].Topic = c.cfg.cluster.shortName(queues[i].Topic)
		}
		share = shareOf(c.cfg.strategy, topic, c.s.id, queues, members)
		for i := range share {
			share[i] = c.cfg.cluster.fullQueue(share[i])
		}
	}
	complete, changed = c.assignQueues(ctx, topic, share, c.cfg.assignedByBroker || len(members) > 1)
	if changed {
		log.Info("queues assigned", "members", len(members), "queues", len(readable), "own", len(share))
	}
	return complete, changed
}

// queryAssignment asks a broker which queues of a topic this member should consume. It returns an error if the broker
// has no assignment yet.
func (c *Consumer) queryAssignment(ctx context.Context, r *route.Route, topic string) ([]Queue, error) {
	op := "query assignment of topic " + topic
	if len(r.Brokers) == 0 {
		return nil, &Error{Code: CodeNoBroker, Op: op}
	}
	c.s.ensureHeartbeats(ctx)
	addr := r.Brokers[rand.IntN(len(r.Brokers))].Addr(protocol.MasterID)
	resp, err := c.s.callWithTimeout(ctx, op, addr, &remoting.Command{Code: protocol.QueryAssignment, Body: javajson.Append(nil, &protocol.QueryAssignmentBody{
		ClientID: c.s.id, ConsumerGroup: c.cfg.group, MessageModel: protocol.Clustering, StrategyName: c.cfg.strategy.Name(), Topic: topic,
	}, javajson.Bare)})
	if err != nil {
		return nil, err
	}
	var body protocol.QueueAssignments
	if err := javajson.Unmarshal(resp.Body, &body); err != nil {
		return nil, wrap(op, addr, err)
	}
	if body.MessageQueueAssignments == nil {
		return nil, wrap(op, addr, errors.New("the response has no assignment"))
	}
	share := []Queue{}
	for _, a := range body.MessageQueueAssignments {
		if a.Mode == "POP" {
			return nil, invalid(op, errors.New("the broker assigns the topic in mode POP, which this client does not support: set mode PULL with 'mqadmin setConsumeMode'"))
		}
		share = append(share, queueOf(a.MessageQueue))
	}
	return share, nil
}

// groupMembers returns the client ids of the group's members. It asks a random broker of the topic, and tries the next
// broker after each failure.
//
// A broker may not know this member, for example after a restart. groupMembers then sends a heartbeat and asks that
// broker again.
func (c *Consumer) groupMembers(ctx context.Context, r *route.Route) ([]string, error) {
	c.s.ensureHeartbeats(ctx)
	errs := []error{errors.New("the topic has no broker")}
	first := 0
	if len(r.Brokers) > 0 {
		first, errs = rand.IntN(len(r.Brokers)), nil
	}
	announce := sync.OnceFunc(func() { c.s.sendHeartbeats(ctx) }) // One call reaches all brokers.
	for i := range r.Brokers {
		b := r.Brokers[(first+i)%len(r.Brokers)]
		members, err := c.membersAt(ctx, b)
		if err == nil && !slices.Contains(members, c.s.id) || CodeOf(err) == CodeSystemError {
			announce()
			members, err = c.membersAt(ctx, b)
		}
		if err == nil && !c.acceptMembers(members, c.s.conns.Current(b.Addr(protocol.MasterID))) {
			err = fmt.Errorf("broker %s has restarted, and may not know all members yet", b.Name)
		}
		if err == nil {
			return members, nil
		}
		errs = append(errs, err)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, errors.Join(errs...)
}

// acceptMembers reports whether a rebalance may use a broker's list of the group's members, and stores the list if so.
// conn is the connection to that broker.
func (c *Consumer) acceptMembers(members []string, conn *remoting.Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.members.firstListAt.IsZero() {
		c.members.firstListAt = now
	}
	// A broker that has just restarted can omit members that are still consuming. Refuse such a list. If this member
	// took over their queues, messages would be delivered twice.
	if conn != nil && c.members.mayBeIncomplete(members, conn.Opened(), now) {
		return false
	}
	c.members.ids = members
	return true
}

// memberList holds the client ids of a group's members, as a broker returned them.
type memberList struct {
	ids         []string
	firstListAt time.Time // when this consumer first received a list of the group's members
}

// mayBeIncomplete reports whether a broker's list of the group's members, newIDs, may be too short because the broker
// has just restarted. A restarted broker lists a member only after that member's next heartbeat.
//
// The client cannot see a restart directly, so it takes a recent reconnection as a sign of one. The result is true if
// all of these are true:
//   - A member of the previous list is missing from newIDs.
//   - The connection to the broker was opened less than registrationTime ago.
//   - The connection was opened after the client received its first member list. This excludes the connections that the
//     client opens when it starts.
func (l memberList) mayBeIncomplete(newIDs []string, connectedAt, now time.Time) bool {
	return connectedAt.After(l.firstListAt) && now.Sub(connectedAt) < registrationTime &&
		slices.ContainsFunc(l.ids, func(id string) bool { return !slices.Contains(newIDs, id) })
}

// assignQueues drops and adds queues of a topic, so that this member consumes exactly the queues in share. complete is
// false if a queue could not be added. changed reports whether any queue was dropped or added.
//
// If mayHavePreviousOwner is true, another member may have consumed the added queues until now. The first pull from
// these queues may then be delayed, so that the other member can store its progress.
func (c *Consumer) assignQueues(ctx context.Context, topic string, share []Queue, mayHavePreviousOwner bool) (complete, changed bool) {
	var removed []*groupQueue
	for _, q := range c.assignedQueues() {
		if q.queue.Topic == topic && !slices.Contains(share, q.queue) && !q.isDropped() {
			removed = append(removed, q)
		}
	}
	parallel.Each(maxParallelCalls, removed, func(_ int, q *groupQueue) {
		if q.drop() {
			c.handOver(q)
		}
	})
	var missing []Queue
	c.mu.Lock()
	for _, q := range share {
		if c.queues[q] == nil {
			missing = append(missing, q)
		}
	}
	subscription := c.subscriptions[topic]
	c.mu.Unlock()
	// An orderly consumer needs no delay for a previous owner, because it waits for the queue's lock instead.
	added := c.addQueues(ctx, missing, subscription, mayHavePreviousOwner && !c.cfg.orderly)
	return added == len(missing), len(removed)+added > 0
}

// addQueues starts to consume the given queues, and returns the number of queues that it has added. An orderly consumer
// first locks the queues at their brokers, and skips those that it cannot lock.
func (c *Consumer) addQueues(ctx context.Context, queues []Queue, subscription *protocol.SubscriptionData, mayHavePreviousOwner bool) int {
	if len(queues) == 0 {
		return 0
	}
	var lockedAt time.Time
	if c.locksQueues() {
		c.queueLocksMu.Lock()
		defer c.queueLocksMu.Unlock()
		lockedAt = time.Now()
		locked, _ := c.lockQueuesLocked(queues)
		queues = slices.DeleteFunc(slices.Clone(queues), func(q Queue) bool { return !locked[q] })
	}
	defer c.pool.expect(0, len(queues))()
	added := make([]bool, len(queues))
	parallel.Each(maxParallelCalls, queues, func(i int, q Queue) {
		added[i] = c.addQueue(ctx, q, subscription, mayHavePreviousOwner, lockedAt)
	})
	// A queue is not added if the consumer is closing, or if the queue's offset could not be fetched or stored.
	var failed []Queue
	for i, q := range queues {
		if !added[i] {
			failed = append(failed, q)
		}
	}
	if c.locksQueues() {
		c.unlockQueuesLocked(failed)
	}
	return len(queues) - len(failed)
}

// handOver is the last step of giving up a queue, after this member has stopped consuming it. It stores the consumer
// offset for the queue's next owner, unlocks the queue at the broker if it is locked, and removes the queue from
// c.queues. Consumer.Close does not cancel these requests.
func (c *Consumer) handOver(q *groupQueue) {
	if err := q.commit(c.s.ctx, true); err != nil {
		c.s.cfg.logger.Warn("cannot store progress, messages will be delivered again", "topic", q.queue.Topic,
			"broker", q.queue.Broker, "queue", q.queue.ID, "group", c.cfg.group, "err", err)
	}
	if locked := q.freezeAndCancel(); c.locksQueues() {
		c.queueLocksMu.Lock()
		defer c.queueLocksMu.Unlock()
		if locked {
			c.unlockQueuesLocked([]Queue{q.queue})
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queues[q.queue] == q {
		delete(c.queues, q.queue)
	}
}

// addQueue starts to consume q from the offset that groupStart returns. It returns false if it has not added the queue,
// for example because that offset could not be fetched or stored.
//
// For an orderly consumer, lockedAt is the time when it asked the broker to lock q.
func (c *Consumer) addQueue(
	ctx context.Context, q Queue, subscription *protocol.SubscriptionData, mayHavePreviousOwner bool, lockedAt time.Time,
) bool {
	offset, found, err := c.groupStart(ctx, q)
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		c.s.cfg.logger.Warn("cannot request start offset, queue not consumed yet, will retry", "topic", q.Topic, "broker", q.Broker,
			"queue", q.ID, "group", c.cfg.group, "err", err)
		return false
	}
	if !found {
		// Store the start offset now, because the group has no consumer offset for this queue yet. Otherwise messages
		// could be skipped:
		//  1. This member starts at Latest, which is offset 100, and stops before its first commit.
		//  2. The queue's next owner also starts at Latest, which is offset 120 by then. It skips offsets 100 to 119.
		if err := c.progress.store(ctx, q, offset); ctx.Err() != nil {
			return false
		} else if err != nil {
			c.s.cfg.logger.Warn("cannot store start offset, will retry", "topic", q.Topic, "broker", q.Broker,
				"queue", q.ID, "group", c.cfg.group, "err", err)
			return false
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil || c.queues[q] != nil {
		return false
	}
	g := newGroupQueue(c, q, subscription, offset)
	// A previous owner may still be consuming q, so give it time to store its progress before the first pull.
	g.awaitsPreviousOwner, g.hadStoredOffset, g.lockedAt = mayHavePreviousOwner && found, found, lockedAt
	c.queues[q] = g
	c.work.Go(g.pullLoop)
	return true
}

// groupStart returns the offset at which this member starts to consume q. That is the group's stored offset, if there
// is one, and found is then true. Otherwise the option StartAt decides, except that a queue of the retry topic is read
// from its first message.
func (c *Consumer) groupStart(ctx context.Context, q Queue) (offset int64, found bool, err error) {
	offset, found, err = c.progress.load(ctx, q)
	if err != nil || found {
		return offset, found, err
	}
	start := c.cfg.pull.start
	if start.unchosen && !c.cfg.broadcast && !protocol.IsRetryTopic(q.Topic) {
		if offset, first, err := c.s.groupOffset(ctx, c.cfg.group, q, true); err != nil || first {
			return offset, false, err
		}
	}
	switch {
	case protocol.IsRetryTopic(q.Topic):
		start = Beginning()
	case !c.queuesAtStart[q]:
		// q has appeared after the consumer started. Do not skip the messages that q has received since then.
		start = start.ofLaterQueues(c.startedAt)
	}
	if start.kind == startBeginning {
		// Start at offset 0, which saves asking the broker for its oldest offset. If message 0 has been deleted, the
		// response to the first pull names the oldest offset, and the consumer continues there.
		return 0, false, nil
	}
	offset, err = c.s.startOffset(ctx, c.cfg.group, q, start)
	if _, outside := errors.AsType[*offsetRangeError](err); outside {
		c.s.cfg.logger.Warn("start offset does not exist, using the nearest one", "group", c.cfg.group, "offset", offset, "err", err)
		err = nil
	}
	return offset, false, err
}
