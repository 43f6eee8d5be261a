// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Handler processes a message. The message is done when the handler returns nil. A handler must not change the message,
// because the consumer may pass the same value to a handler again.
//
// Up to [Concurrency] handlers run at the same time. They run in no particular order, unless the consumer is [Orderly].
// A handler's context is canceled after [HandlerTimeout], or when [Consumer.Close] has waited for [DrainTimeout].
//
// # Failures
//
// If the handler returns an error or panics, the message is delivered again later, to any member of the consumer group.
// When the message has used up [MaxAttempts], it is moved to the group's dead-letter queue. To choose the delay, or to
// give up at once, return the error of [RetryAfter] or [DeadLetter]. The options [Orderly] and [Broadcast] change these
// rules.
//
// Goddard brokers store the first 512 bytes of the error text with the message. The next receiver can read them from
// [Received.FailureReason].
type Handler func(ctx context.Context, m *Received) error

// BatchHandler is a [Handler] that processes several messages in one call. If it returns an error, all messages of
// the batch are delivered again. To report a separate result for each message, return a [BatchError].
type BatchHandler func(ctx context.Context, batch []*Received) error

// Consumer is a member of a consumer group. Each message of the group's topics is delivered to one member. With the
// option [Broadcast], it is delivered to all members. This type corresponds to RocketMQ's class DefaultMQPushConsumer.
//
// Messages are delivered at least once: they may be delivered again after a crash, or when a queue is assigned to
// another member.
type Consumer struct {
	cfg          consumerConfig
	handlers     map[string]*subscription // the key is the topic, with its namespace
	s            *session
	progress     progressStore
	pool         *pool
	recent       *recentQueues
	tracer       *tracer       // nil unless the option Trace is set
	rebalanceNow chan struct{} // a value on this channel requests a rebalance
	unfit        chan error    // receives why this kind of consumer cannot work in its group
	paused       atomic.Bool
	searching    atomic.Bool  // whether findRetryQueue is refreshing the route of the retry topic
	cachedBytes  atomic.Int64 // total body size of the messages in groupQueue.pending, summed over all queues

	// ctx is the context of pulls and rebalances. It is canceled when Close begins.
	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup

	// handlerCtx is the parent of the contexts of all handlers. Close cancels it after the handlers have returned
	// or DrainTimeout has passed.
	handlerCtx     context.Context
	cancelHandlers context.CancelFunc
	// lockRenewal lets Close wait for lockLoop, the goroutine that renews the locks of an orderly consumer's queues at
	// their brokers. lockLoop returns when handlerCtx is canceled.
	lockRenewal sync.WaitGroup

	// startMu is held while Start and Close run.
	startMu       sync.Mutex
	started       bool
	closed        bool
	startedAt     time.Time
	queuesAtStart map[Queue]bool // queues that the topics had when Start was called

	// queueLocksMu is held while an orderly consumer locks or unlocks queues at their brokers. Without it, the periodic
	// renewal could lock a queue again just after the consumer has given it up. The queue's next owner would then have
	// to wait for that lock to expire.
	//
	// Acquire this mutex before Consumer.mu.
	queueLocksMu vsync.QueuedMutex

	// mu guards the fields below.
	mu sync.Mutex
	// subscriptions is a map with the subscription of each topic, including the consumer group's retry topic. Neither
	// the map nor its values change after NewConsumer has returned.
	subscriptions map[string]*protocol.SubscriptionData
	// queues holds the queues that are assigned to this member.
	queues map[Queue]*groupQueue
	// members is the list of the consumer group's members that the latest rebalance has used. Consumer.acceptMembers
	// compares new lists with it, to detect a restarted broker that does not know all members yet.
	members memberList
}

// NewConsumer returns a consumer that joins the consumer group when [Consumer.Run] or [Consumer.Start] is called. At
// least one [Subscribe] option is required. If options are invalid, the error names all of them.
func NewConsumer(group string, options ...ConsumerOption) (*Consumer, error) {
	cfg := defaultConsumer()
	cfg.group = group
	for _, o := range options {
		o.applyConsumer(&cfg)
	}
	op := "new consumer of group " + group
	if err := cfg.validate(); err != nil {
		return nil, invalid(op, err)
	}
	if cfg.broadcast && cfg.cluster.instance == "" {
		cfg.cluster.instance = broadcastInstance
	}
	cfg.group = cfg.cluster.fullName(group)
	c := &Consumer{
		cfg:           cfg,
		handlers:      map[string]*subscription{},
		rebalanceNow:  make(chan struct{}, 1),
		unfit:         make(chan error, 1),
		startedAt:     time.Now(),
		subscriptions: map[string]*protocol.SubscriptionData{},
		queues:        map[Queue]*groupQueue{},
		recent:        newRecentQueues(cfg.cluster.routeRefresh),
	}
	if err := c.subscribe(); err != nil {
		return nil, invalid(op, err)
	}
	s, err := newSession(cfg.cluster, roles{
		group:     cfg.group,
		consumers: c.heartbeat,
		handler:   brokerRequests{c},
		changed:   func(*route.Route) { c.rebalanceSoon() },
	})
	if err != nil {
		return nil, invalid(op, err)
	}
	c.s = s
	c.progress = brokerProgress{s, cfg.group}
	if c.tracer, err = newTracer(cfg.cluster, cfg.traceTopic, group); err != nil {
		s.close()
		return nil, invalid(op, err)
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.handlerCtx, c.cancelHandlers = context.WithCancel(context.Background())
	c.pool = newPool(cfg.concurrency)
	return c, nil
}

// subscribe creates the subscriptions that the options ask for. Unless the consumer broadcasts, it also subscribes
// to the group's retry topic, through which failed messages are delivered again.
func (c *Consumer) subscribe() error {
	version := time.Now().UnixMilli()
	for i := range c.cfg.subscriptions {
		own := &c.cfg.subscriptions[i]
		own.rates = new(rates)
		topic := c.cfg.cluster.fullName(own.topic)
		s, err := own.filter.subscription(topic, version)
		if err != nil {
			return fmt.Errorf("subscribe to topic %s: %w", own.topic, err)
		}
		c.subscriptions[topic] = s
		c.handlers[topic] = own
	}
	if c.cfg.broadcast {
		return nil
	}
	retry := protocol.RetryTopic(c.cfg.group)
	s, err := Filter{}.subscription(retry, version)
	c.subscriptions[retry] = s
	return err
}

// Run starts the consumer, consumes until ctx is canceled, and then closes the consumer. It returns the errors of
// [Consumer.Start] and [Consumer.Close]. The cancellation of ctx is not an error.
//
// Run also ends with an error if the group has deliver.to=all, and the consumer lacks the option [Broadcast].
func (c *Consumer) Run(ctx context.Context) error {
	err := c.Start(ctx)
	if err == nil {
		select {
		case <-ctx.Done():
		case err = <-c.unfit:
		}
	} else if ctx.Err() != nil {
		err = nil
	}
	return errors.Join(err, c.Close())
}

// Start joins the consumer group and starts to consume. It normally blocks until this member has been assigned its
// share of the queues. If a broker does not respond or ctx ends during that assignment, Start still returns nil, and
// the remaining queues are assigned in the background.
//
// Start also succeeds if a topic does not exist. The consumer begins to consume the topic once it has been created.
// Likewise, if the brokers refuse its keys or rights, the consumer logs an error and keeps trying (see [Consumer.Err]).
//
// After an error, for example if no name server responds, Start may be called again.
func (c *Consumer) Start(ctx context.Context) error {
	op := "start consumer of group " + c.cfg.group
	c.startMu.Lock()
	defer c.startMu.Unlock()
	switch {
	case c.closed:
		return invalid(op, ErrClosed)
	case c.started:
		return invalid(op, errors.New("already started"))
	}
	if err := c.findQueues(ctx, op); err != nil {
		return err
	}
	if err := c.checkFilters(ctx); err != nil {
		return err
	}
	if c.cfg.broadcast {
		p, err := openProgressFile(c.cfg.offsetDir, c.s.id, c.cfg.group)
		if err != nil {
			return invalid(op, err)
		}
		c.progress = p
	}
	c.s.sendHeartbeats(ctx)
	c.pool.start(c.run)
	assigned := c.pool.expect(len(c.handlers), len(c.queuesAtStart))
	balanced := c.rebalance(ctx)
	assigned()
	c.work.Go(func() { c.rebalanceLoop(balanced) })
	c.work.Go(c.commitLoop)
	if c.locksQueues() {
		c.lockRenewal.Go(c.lockLoop)
	}
	c.started = true
	return nil
}

// findQueues records in c.queuesAtStart which queues the subscribed topics have now. The consumer uses this set to
// recognize a queue that appears later, because such a queue can need an earlier start position (see
// Start.ofLaterQueues).
func (c *Consumer) findQueues(ctx context.Context, op string) error {
	c.queuesAtStart = map[Queue]bool{}
	for topic := range c.handlers {
		r, err := c.s.routes.Get(ctx, topic)
		switch code := protocol.CodeOf(err); {
		case err == nil:
			for _, q := range queuesOf(r.Read) {
				c.queuesAtStart[q] = true
			}
		case code == protocol.TopicNotExist:
			c.s.cfg.logger.Warn("topic does not exist yet, it is consumed once it has been created",
				"topic", topic, "group", c.cfg.group)
		default:
			return c.s.failure(op, "", err)
		}
	}
	return nil
}

// checkFilters asks a broker to compile each SQL92 filter expression, and returns the error if that fails. It asks
// the first broker of the topic that can be reached. Without this check, the only sign of an invalid expression
// would be that no messages arrive.
func (c *Consumer) checkFilters(ctx context.Context) error {
	for topic, s := range c.subscriptionsNow() {
		if protocol.IsTagExpression(s.ExpressionType) {
			continue
		}
		r, ok := c.s.routes.Cached(topic)
		if !ok {
			continue
		}
		check := &protocol.CheckClientBody{ClientID: c.s.id, Group: c.cfg.group, SubscriptionData: s}
		body := javajson.Append(nil, check, javajson.Bare)
		for _, b := range r.Brokers {
			_, err := c.s.callWithTimeout(ctx, "check filter of topic "+topic, b.Addr(protocol.MasterID),
				&remoting.Command{Code: protocol.CheckClientConfig, Body: body})
			if err == nil {
				break
			}
			if !wrap("", "", err).isNetwork() {
				return err
			}
		}
	}
	return nil
}

func (c *Consumer) subscriptionsNow() map[string]*protocol.SubscriptionData {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.subscriptions)
}

// Close stops the consumer. It waits up to [DrainTimeout] for running handlers, stores the progress (the consumer
// offsets), and leaves the consumer group. If a handler does not return in time, or if the progress cannot be stored,
// Close returns an error, and messages may be delivered again. The consumer is closed in any case.
//
// A handler must not call Close, because Close waits for the handler. Cancel the context of [Consumer.Run] instead.
func (c *Consumer) Close() error {
	c.startMu.Lock()
	defer c.startMu.Unlock()
	if c.closed {
		return nil
	}
	c.closed = true
	c.mu.Lock()
	// Cancel c.ctx while holding mu. Code that starts a background goroutine first checks c.ctx under mu, so no such
	// goroutine can start after this call.
	c.cancel()
	c.mu.Unlock()
	c.work.Wait()
	// Store the consumer offsets before waiting for the running handlers, because the process may be killed during that
	// wait. The offsets are stored again after the wait.
	_ = c.commitAll(c.s.ctx, true)
	late := c.pool.drain(c.cfg.drain)
	// Store the progress before canceling the handlers that still run. The opposite order could lose a message:
	//  1. A canceled handler returns nil without having processed its message.
	//  2. The result nil marks the message as done.
	//  3. The stored progress moves past the message.
	errs := c.commitAll(c.s.ctx, false)
	c.cancelHandlers()
	c.lockRenewal.Wait()
	if late > 0 {
		errs = append(errs, fmt.Errorf("%d handlers still run after %s: their messages will be delivered again",
			late, c.cfg.drain))
	}
	var unused []Queue
	for _, q := range c.assignedQueues() {
		if q.drop() {
			unused = append(unused, q.queue)
		}
	}
	if c.locksQueues() {
		c.queueLocksMu.Lock()
		// Unlock only the queues that have no running handler. The other queues stay locked, so that no other member
		// handles their messages at the same time. The brokers let those locks expire after a minute.
		c.unlockQueuesLocked(unused)
		c.queueLocksMu.Unlock()
	}
	errs = append(errs, c.progress.close())
	c.tracer.close()
	c.s.close()
	if err := errors.Join(errs...); err != nil {
		return invalid("close consumer of group "+c.cfg.group, err)
	}
	return nil
}

// Pause stops pulling messages. Messages that have already been pulled are still handled, and the
// member keeps its queues.
func (c *Consumer) Pause() { c.paused.Store(true) }

// Resume continues to pull messages after [Consumer.Pause].
func (c *Consumer) Resume() { c.paused.Store(false) }

// Queues returns the queues that are currently assigned to this member, in sorted order.
func (c *Consumer) Queues() []Queue {
	c.mu.Lock()
	defer c.mu.Unlock()
	compare := func(a, b Queue) int { return a.wire().Compare(b.wire()) }
	return c.cfg.cluster.shortQueues(slices.SortedFunc(maps.Keys(c.queues), compare))
}

func (c *Consumer) assignedQueues() []*groupQueue {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.queues))
}

// heartbeat returns this consumer's part of the heartbeat that is sent to brokers: its consumer group and its
// subscriptions.
func (c *Consumer) heartbeat() []protocol.ConsumerData {
	subscriptions := c.subscriptionsNow()
	data := protocol.ConsumerData{
		GroupName:        c.cfg.group,
		ConsumeType:      protocol.ConsumePassively,
		MessageModel:     protocol.Clustering,
		ConsumeFromWhere: fromWhere(c.cfg.pull.start),
	}
	if c.cfg.broadcast {
		data.MessageModel = protocol.Broadcasting
	}
	for _, topic := range slices.Sorted(maps.Keys(subscriptions)) {
		data.SubscriptionDataSet = append(data.SubscriptionDataSet, subscriptions[topic])
	}
	return []protocol.ConsumerData{data}
}

func fromWhere(s Start) protocol.ConsumeFromWhere {
	switch s.kind {
	case startLatest:
		return protocol.ConsumeFromLastOffset
	case startTime:
		return protocol.ConsumeFromTimestamp
	}
	return protocol.ConsumeFromFirstOffset
}

// commitLoop stores the consumer offsets periodically, at the interval set by CommitInterval, until Close begins.
func (c *Consumer) commitLoop() {
	tick := time.NewTicker(c.cfg.commitInterval)
	defer tick.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-tick.C:
			for _, err := range c.commitAll(c.ctx, false) {
				if c.ctx.Err() == nil {
					c.s.logFailure("cannot store progress, will retry", err, "group", c.cfg.group)
				}
			}
		}
	}
}

// commitAll stores the consumer offsets of this member's queues, if they have changed. If leaving is true, it stores
// unchanged offsets too, because a broker may have lost them in a crash.
func (c *Consumer) commitAll(ctx context.Context, leaving bool) []error {
	queues := c.assignedQueues()
	errs := make([]error, len(queues)+1)
	var failed sync.Map // set of the names of brokers that had a network error
	parallel.Each(maxParallelCalls, queues, func(i int, q *groupQueue) {
		// After a network error, skip the broker's remaining queues. Their requests would probably fail too, and each
		// could take as long as CallTimeout.
		if _, skip := failed.Load(q.queue.Broker); skip {
			return
		}
		errs[i] = q.commit(ctx, leaving)
		if errs[i] != nil {
			c.s.refreshSoon(q.queue.Topic) // refresh the route, because another broker may have become the master
		}
		if err, ok := errors.AsType[*Error](errs[i]); ok && err.isNetwork() {
			failed.Store(q.queue.Broker, true)
		}
	})
	errs[len(queues)] = c.progress.flush()
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

// membersAt requests the client ids of the consumer group's members from a broker.
func (c *Consumer) membersAt(ctx context.Context, b route.Broker) ([]string, error) {
	op := fmt.Sprintf("members of group %s", c.cfg.group)
	addr := b.Addr(protocol.MasterID)
	resp, err := c.s.callWithTimeout(ctx, op, addr, &remoting.Command{
		Code:   protocol.GetConsumerListByGroup,
		Header: header.Of(&protocol.ConsumerGroupHeader{ConsumerGroup: c.cfg.group}),
	})
	if err != nil {
		return nil, err
	}
	var list protocol.ConsumerIDList
	if err := javajson.Unmarshal(resp.Body, &list); err != nil {
		return nil, wrap(op, addr, err)
	}
	return list.ConsumerIDList, nil
}
