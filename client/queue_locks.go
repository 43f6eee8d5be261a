// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// An orderly consumer locks its queues at their brokers, so that no other member handles their messages. RocketMQ does
// this in RebalanceImpl.lock and ConsumeMessageOrderlyService. A broker releases a lock that was not renewed for 60 s.
// To be safe, the consumer treats the lock as lost well before that:
//
//	renewal 20 s  <  lockExpiry 30 s  <  expiry at the broker 60 s
const (
	lockRenewal = 20 * time.Second
	lockRetry   = time.Second // the pause before the next renewal if a broker did not answer
	lockExpiry  = 30 * time.Second
)

// locksQueues reports whether the consumer must lock its queues. An orderly consumer must, except in broadcast mode,
// where every member reads all queues.
func (c *Consumer) locksQueues() bool { return c.cfg.orderly && !c.cfg.broadcast }

// lockQueuesLocked asks the brokers to lock the given queues for this member. It returns the queues that are now
// locked, and the queues whose state is unknown because the request failed. The caller must hold c.queueLocksMu.
func (c *Consumer) lockQueuesLocked(queues []Queue) (locked, unknown map[Queue]bool) {
	// Use the session's context, so that Consumer.Close does not cancel the request. The broker may already have
	// granted the locks, and the consumer needs the response to know which queues it must unlock.
	ctx := c.s.ctx
	locked, unknown = map[Queue]bool{}, map[Queue]bool{}
	var mu sync.Mutex // guards the results
	c.eachBroker(queues, func(broker string, of []protocol.MessageQueue) {
		resp, err := c.requestLocks(ctx, protocol.LockBatchMQ, broker, of)
		var body protocol.LockBatchResponse
		if err == nil {
			err = javajson.Unmarshal(resp.Body, &body)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, q := range body.LockOKMQSet {
			locked[queueOf(q)] = true
		}
		if err == nil {
			return
		}
		for _, q := range of {
			unknown[queueOf(q)] = true
		}
		if ctx.Err() == nil {
			c.s.cfg.logger.Warn("cannot lock queues, will retry", "broker", broker, "group", c.cfg.group, "queues", len(of), "err", err)
		}
	})
	return locked, unknown
}

// unlockQueuesLocked releases the locks of queues, so that other members need not wait until the locks expire. The
// caller must hold c.queueLocksMu.
func (c *Consumer) unlockQueuesLocked(queues []Queue) {
	ctx := c.s.ctx
	c.eachBroker(queues, func(broker string, of []protocol.MessageQueue) {
		if _, err := c.requestLocks(ctx, protocol.UnlockBatchMQ, broker, of); err != nil && ctx.Err() == nil {
			c.s.cfg.logger.Warn("cannot unlock queues, their next owner has to wait for a minute", "broker", broker, "group", c.cfg.group,
				"queues", len(of), "err", err)
		}
	})
}

// eachBroker groups the given queues by broker, and calls f once for each broker. The calls run in parallel, and
// eachBroker waits for all of them.
func (c *Consumer) eachBroker(queues []Queue, f func(broker string, of []protocol.MessageQueue)) {
	byBroker := map[string][]protocol.MessageQueue{}
	var brokers []string
	for _, q := range queues {
		if byBroker[q.Broker] == nil {
			brokers = append(brokers, q.Broker)
		}
		byBroker[q.Broker] = append(byBroker[q.Broker], q.wire())
	}
	parallel.Each(maxParallelCalls, brokers, func(_ int, broker string) { f(broker, byBroker[broker]) })
}

func (c *Consumer) requestLocks(ctx context.Context, code int32, broker string, queues []protocol.MessageQueue) (*remoting.Command, error) {
	b, _ := c.s.broker(queueOf(queues[0]))
	body := javajson.Append(nil, &protocol.LockBatchBody{ClientID: c.s.id, ConsumerGroup: c.cfg.group, MQSet: queues}, javajson.Bare)
	req := newBrokerRequest(code, broker, nil)
	req.Body = body
	return c.s.callWithTimeout(ctx, "lock or unlock queues", b.Addr(protocol.MasterID), req)
}

// lockLoop periodically renews the locks that an orderly consumer holds on its queues at the brokers. It keeps running
// while Close waits for the handlers, so that no other member takes over a queue whose message is still being handled.
func (c *Consumer) lockLoop() {
	for wait := c.cfg.lockRenewal; sleep.For(c.handlerCtx, wait); {
		wait = c.cfg.lockRenewal
		if !c.renewLocks(c.handlerCtx) {
			wait = lockRetry
		}
	}
}

// renewLocks renews the locks of all queues. It returns false if a broker did not answer.
func (c *Consumer) renewLocks(ctx context.Context) bool {
	var queues []Queue
	c.queueLocksMu.Lock()
	held := c.assignedQueues()
	for _, q := range held {
		queues = append(queues, q.queue)
	}
	// Read the clock before sending the request, so that the consumer never underestimates the age of a lock.
	begin := time.Now()
	locked, unknown := c.lockQueuesLocked(queues)
	c.queueLocksMu.Unlock()
	for _, q := range held {
		switch {
		case locked[q.queue]:
			q.lockRenewed(begin)
		case ctx.Err() == nil && (!unknown[q.queue] || q.lockExpired()):
			c.lockLost(q)
		}
	}
	return len(unknown) == 0
}

// lockLost stops consuming a queue whose lock at the broker could not be renewed, because another member of the group
// may own the queue by now. It then requests a rebalance, which tries to lock the queue again.
func (c *Consumer) lockLost(q *groupQueue) {
	c.s.cfg.logger.Warn("lock of a queue lost, its latest messages may be delivered again", "topic", q.queue.Topic,
		"broker", q.queue.Broker, "queue", q.queue.ID, "group", c.cfg.group)
	if q.dropAfterLockLoss() {
		c.handOver(q)
	}
	c.rebalanceSoon()
}
