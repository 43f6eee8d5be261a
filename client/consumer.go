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

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Handler processes a message. The message is done when the handler returns nil.
//
// If the handler returns an error or panics, the message is delivered again later, to any member of
// the group. After too many attempts ([MaxAttempts]) it becomes a dead letter. [RetryAfter] and [DeadLetter] return errors
// that change this. Goddard brokers store the first 512 bytes of the error, see [Received.FailureReason].
//
// Handlers must not change the message, because it may be handled again from memory. They run concurrently, see
// [Concurrency], and in no particular order, unless the consumer is [Orderly]. The context
// is canceled after HandlerTimeout, and when Close has waited for DrainTimeout.
type Handler func(ctx context.Context, m *Received) error

// BatchHandler is a [Handler] for several messages. If it returns an error, all of them are delivered again, except with a
// [BatchError].
type BatchHandler func(ctx context.Context, batch []*Received) error

// Consumer is a member of a consumer group. Each message of the group's topics is delivered to one member, or to all with
// [Broadcast] (RocketMQ: DefaultMQPushConsumer).
//
// Messages are delivered at least once: they may be delivered again after a crash, or when a queue
// is assigned to another member.
type Consumer struct {
	cfg          consumerConfig
	handlers     map[string]*subscription // by topic
	s            *session
	progress     progressStore
	pool         *pool
	recent       *recentQueues
	tracer       *tracer       // nil without Trace
	rebalanceNow chan struct{} // requests a rebalance
	paused       atomic.Bool
	searching    atomic.Bool  // findRetryQueue runs
	cachedBytes  atomic.Int64 // total body size of the messages that wait for a handler

	ctx    context.Context // of pulls and rebalances; canceled when Close begins
	cancel context.CancelFunc
	work   sync.WaitGroup

	handlerCtx     context.Context // of handlers; canceled after DrainTimeout
	cancelHandlers context.CancelFunc
	lockRenewal    sync.WaitGroup // lockLoop, which ends with handlerCtx

	// startMu is held while Start and Close run.
	startMu       sync.Mutex
	started       bool
	closed        bool
	startedAt     time.Time
	queuesAtStart map[Queue]bool // queues that the topics had when Start was called

	// locking is held while an orderly consumer locks or unlocks queues. Otherwise a renewal could lock a queue again that has
	// just been unlocked for another member. It is locked before mu.
	locking sleep.Mutex

	// mu guards the fields below.
	mu            sync.Mutex
	subscriptions map[string]*protocol.SubscriptionData // by topic, including the retry topic; values are immutable
	queues        map[Queue]*groupQueue                 // assigned to this member
	members       memberList                            // the last complete one
}

// NewConsumer returns a consumer that joins the group when [Consumer.Run] or [Consumer.Start] is called. At least one
// [Subscribe] option is required. The error names every invalid option.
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
		cfg: cfg, handlers: map[string]*subscription{}, rebalanceNow: make(chan struct{}, 1), startedAt: time.Now(),
		subscriptions: map[string]*protocol.SubscriptionData{}, queues: map[Queue]*groupQueue{},
		recent: newRecentQueues(cfg.cluster.routeRefresh),
	}
	if err := c.subscribe(); err != nil {
		return nil, invalid(op, err)
	}
	s, err := newSession(cfg.cluster, roles{
		group: cfg.group, consumers: c.heartbeat, handler: brokerRequests{c},
		changed: func(*route.Route) { c.rebalanceSoon() },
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

// subscribe creates the subscriptions set by the options, and that of the group's retry topic,
// where failed messages are delivered again.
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
		c.subscriptions[topic], c.handlers[topic] = s, own
	}
	if c.cfg.broadcast {
		return nil
	}
	retry := protocol.RetryTopic(c.cfg.group)
	s, err := Filter{}.subscription(retry, version)
	c.subscriptions[retry] = s
	return err
}

// Run consumes until ctx is canceled, and then closes the consumer. It returns an error if the consumer cannot be started, see
// [Consumer.Start], or not be closed properly, see [Consumer.Close].
func (c *Consumer) Run(ctx context.Context) error {
	err := c.Start(ctx)
	if err == nil {
		<-ctx.Done()
	} else if ctx.Err() != nil {
		err = nil
	}
	return errors.Join(err, c.Close())
}

// Start joins the group and starts to consume. It blocks until queues have been assigned to this
// member. If a broker does not respond, or ctx ends meanwhile, the rest is assigned in the background.
// A topic that does not exist is not an error: it is consumed when it has been created.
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

// findQueues requests the routes of the topics and stores their queues in queuesAtStart.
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
			c.s.cfg.logger.Warn("topic does not exist yet, it is consumed once it has been created", "topic", topic, "group", c.cfg.group)
		default:
			return c.s.failure(op, "", err)
		}
	}
	return nil
}

// checkFilters sends SQL92 expressions to the first broker that can be reached, which returns an error if it cannot compile
// one. Without this check an invalid expression would only mean that no messages arrive.
func (c *Consumer) checkFilters(ctx context.Context) error {
	for topic, s := range c.subscriptionsNow() {
		if protocol.IsTagExpression(s.ExpressionType) {
			continue
		}
		r, ok := c.s.routes.Cached(topic)
		if !ok {
			continue
		}
		body := javajson.Append(nil, &protocol.CheckClientBody{ClientID: c.s.id, Group: c.cfg.group, SubscriptionData: s}, javajson.Bare)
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

// Close stops the consumer: it waits for running handlers, at most DrainTimeout, stores the group's
// progress and leaves the group. If a handler does not return in time or the progress cannot be
// stored, Close returns an error, and messages may be delivered again. The consumer is closed in
// any case. A handler must not call Close, which waits for it: cancel the context of [Consumer.Run] instead.
func (c *Consumer) Close() error {
	c.startMu.Lock()
	defer c.startMu.Unlock()
	if c.closed {
		return nil
	}
	c.closed = true
	c.mu.Lock()
	c.cancel() // under the lock, so that no goroutine starts after this
	c.mu.Unlock()
	c.work.Wait()
	_ = c.commitAll(c.s.ctx, true) // in case this process is killed while it waits for the handlers
	late := c.pool.drain(c.cfg.drain)
	// Store the progress before canceling the handlers that still run: a handler that returns nil
	// because it was canceled has not processed its message.
	errs := c.commitAll(c.s.ctx, false)
	c.cancelHandlers()
	c.lockRenewal.Wait()
	if late > 0 {
		errs = append(errs, fmt.Errorf("%d handlers still run after %s: their messages will be delivered again", late, c.cfg.drain))
	}
	var unused []Queue
	for _, q := range c.assignedQueues() {
		if q.drop() {
			unused = append(unused, q.queue)
		}
	}
	if c.locksQueues() {
		c.locking.Lock()
		c.unlockQueuesLocked(unused) // the broker unlocks the others after a minute
		c.locking.Unlock()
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

// Resume continues after Pause.
func (c *Consumer) Resume() { c.paused.Store(false) }

// Queues returns the queues that are currently assigned to this member, sorted.
func (c *Consumer) Queues() []Queue {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cfg.cluster.shortQueues(slices.SortedFunc(maps.Keys(c.queues), func(a, b Queue) int { return a.wire().Compare(b.wire()) }))
}

func (c *Consumer) assignedQueues() []*groupQueue {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.queues))
}

// heartbeat returns the consumer's part of a heartbeat.
func (c *Consumer) heartbeat() []protocol.ConsumerData {
	subscriptions := c.subscriptionsNow()
	data := protocol.ConsumerData{
		GroupName: c.cfg.group, ConsumeType: protocol.ConsumePassively,
		MessageModel: protocol.Clustering, ConsumeFromWhere: fromWhere(c.cfg.pull.start),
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

// commitLoop stores the progress at the interval set by CommitInterval.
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

// commitAll stores the progress of all queues of this member, see [groupQueue.commit]. After a failure of the connection to a broker it
// leaves out the other queues there, because each could take as long as CallTimeout.
func (c *Consumer) commitAll(ctx context.Context, last bool) []error {
	queues := c.assignedQueues()
	errs := make([]error, len(queues)+1)
	var failed sync.Map // by name of the broker
	inParallel(queues, func(i int, q *groupQueue) {
		if _, skip := failed.Load(q.queue.Broker); skip {
			return
		}
		if errs[i] = q.commit(ctx, last); errs[i] != nil {
			c.s.refreshSoon(q.queue.Topic) // another broker may be the master now
		}
		if err := (*Error)(nil); errors.As(errs[i], &err) && err.isNetwork() {
			failed.Store(q.queue.Broker, true)
		}
	})
	errs[len(queues)] = c.progress.flush()
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

// membersAt requests the client ids of the group's members from a broker.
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
