// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/bornhost"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Producer sends messages. Its methods may be called concurrently. It corresponds to RocketMQ's class
// DefaultMQProducer.
type Producer struct {
	cfg      producerConfig
	s        *session
	rotation *roundRobin
	// recent keeps each sharding key on its queue while a broker is briefly down. A key selects its queue from the list
	// of all queues, so a shorter list would move keys to other queues. recent therefore remembers the queues that have
	// just disappeared from a topic's route.
	recent *recentQueues
	// homes chooses the broker group (a master and its slaves) for a message, if the topic is set to drop duplicates.
	// Brokers recognize a duplicate only if they have stored the first copy, so all retries must go to the same broker
	// group.
	homes    route.Homes
	inFlight *inFlight
	batches  *openBatches // nil unless the option Linger is set
	tracer   *tracer      // nil unless the option Trace is set
	checks   *checks      // nil unless the option CheckTransaction is set
	replies  *replies

	// The next three fields carry out the work of SendAsync.
	merger merger // combines several messages into one request, if the broker supports that
	// flusher writes requests to the network in the background. It is not used for the messages that were given to
	// Producer.merger, which writes those itself.
	flusher flusher
	// callbacks runs the callback that the application has passed to SendAsync, once that send has a result.
	callbacks *callbackQueue
	// waitingSends counts the calls of Send and SendTo that are in progress, except those whose messages the option
	// Linger has put into a batch. When the count is at least the constant mergeSendsFrom, Send may combine several
	// messages into one request.
	waitingSends atomic.Int32

	// Close sets closed while it holds mu. A send holds mu for reading while it adds itself to the WaitGroup, so that no
	// send can start after Close has begun to wait.
	mu     sync.RWMutex
	closed atomic.Bool
	sends  sync.WaitGroup
}

// NewProducer returns a producer. It does not connect to any server. If options are invalid, the error names all of
// them.
func NewProducer(options ...ProducerOption) (*Producer, error) {
	cfg := defaultProducer()
	for _, o := range options {
		o.applyProducer(&cfg)
	}
	if err := cfg.validate(); err != nil {
		return nil, invalid("new producer", err)
	}
	p, err := newProducer(cfg)
	if err != nil {
		return nil, invalid("new producer", err)
	}
	return p, nil
}

func newProducer(cfg producerConfig) (*Producer, error) {
	group := cfg.group
	cfg.group = cfg.cluster.fullName(group)
	var c *checks
	if cfg.check != nil {
		c = newChecks(&cfg)
	}
	waiting := newReplies()
	role := roles{producer: cfg.group, handler: producerRequests{c, waiting}, allBrokers: c != nil}
	// Use binary request headers if possible, because JSON headers would take a fifth of the CPU time of a send.
	//
	// A producer that has turned off the auto-creation of topics must use JSON. Its header field defaultTopic, normally
	// "TBW102", is empty. Brokers require this field, and in a binary header an empty field counts as missing.
	if cfg.template != "" {
		role.headers = remoting.Binary
	}
	if f, ok := cfg.faults.(*faults); ok {
		role.changed = f.routeChanged
	}
	s, err := newSession(cfg.cluster, role)
	if err != nil {
		return nil, err
	}
	t, err := newTracer(cfg.cluster, cfg.traceTopic, group)
	if err != nil {
		s.close()
		return nil, err
	}
	p := &Producer{
		cfg:      cfg,
		s:        s,
		tracer:   t,
		checks:   c,
		replies:  waiting,
		rotation: newRoundRobin(),
		inFlight: newInFlight(cfg.inFlight),
		recent:   newRecentQueues(cfg.cluster.routeRefresh),
	}
	p.callbacks = newCallbackQueue(p.report)
	if cfg.linger > 0 {
		p.batches = &openBatches{p: p, byKey: map[batchKey]*openBatch{}}
	}
	return p, nil
}

// Close waits for the producer's running work and then closes its connections. It waits for sends, which take at most
// [SendTimeout], for the callbacks of SendAsync, for request-reply calls and for local transactions.
//
// After Close, all methods that need a server fail with [ErrClosed]. Close always returns nil.
func (p *Producer) Close() error {
	p.mu.Lock()
	closed := p.closed.Swap(true)
	p.mu.Unlock()
	p.batches.close()
	p.sends.Wait()
	<-p.inFlight.flushed()
	if !closed {
		p.callbacks.close()
		p.checks.close()
		p.tracer.close()
		p.s.close()
	}
	return nil
}

// beginSend registers a running send. Close waits until the caller has called the returned function. beginSend
// returns an error if the producer is closed.
func (p *Producer) beginSend(op string) (end func(), err error) {
	if !p.register() {
		return nil, invalid(op, ErrClosed)
	}
	return p.sends.Done, nil
}

// register records that a send has started, so that Close waits for it. The caller must call p.sends.Done when the send
// has ended. If the producer is already closed, nothing is recorded, and the result is false.
func (p *Producer) register() bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.closed.Load() {
		return false
	}
	p.sends.Add(1)
	return true
}

// closedError returns the error for sending m with a closed producer. If m is also invalid, it returns the validation
// error instead.
func (p *Producer) closedError(m *Message) *Error {
	if err := p.cfg.checkMessage(m); err != nil {
		return invalid(opSend(m), err)
	}
	return invalid(opSend(m), ErrClosed)
}

// Send sends a message and blocks until a broker has stored it. The broker's settings decide whether that includes
// flushing to disk and replication. If a broker is unreachable or refuses the message temporarily, Send retries at
// other brokers, see [SendRetries].
//
// After some errors the message may be stored nevertheless, see [Error.MaybeStored] and [ErrNotDurable].
//
// If the message's ShardingKey or the [SelectQueue] function selects a queue, Send never tries another broker. It then
// follows the retry rules of [Producer.SendTo].
//
// # Topics with deduplication
//
// A topic may have a deduplication window: a period in which brokers recognize a repeated message and store it only
// once, see [SendResult.Duplicate].
//
// Only the broker group that has stored a message can recognize its duplicate, so all attempts go to the same broker
// group. While that group does not respond or has no master, Send keeps trying until [SendTimeout] has passed. Setting
// [SendRetries] to 0 turns this off.
//
// Send chooses the broker group by the first rule that applies:
//  1. If a ShardingKey or the SelectQueue function selects a queue, Send uses the broker group of that queue.
//  2. If the topic deduplicates by key and the message has keys, the keys determine the broker group.
//  3. Otherwise the message id determines the broker group.
//
// Each call of Send gives the message a new id. So if the application itself calls Send again for a message, brokers
// recognize the duplicate only if the topic deduplicates by message key.
func (p *Producer) Send(ctx context.Context, m *Message) (SendResult, error) {
	return p.sendMessage(ctx, m, Queue{})
}

// SendTo sends a message to the given queue and blocks until the broker has stored it.
//
// If the broker cannot be reached, SendTo keeps trying until [SendTimeout] has passed. It may give up at once if the
// topic's route does not list the broker.
//
// After other temporary failures, such as a lost response, SendTo retries only if the topic has a deduplication window.
// Within that period, brokers store a repeated message only once, so a retry is safe. See [Producer.Send].
//
// Setting [SendRetries] to 0 turns off all retries.
func (p *Producer) SendTo(ctx context.Context, q Queue, m *Message) (SendResult, error) {
	if m != nil && q.Topic != "" && q.Topic != m.Topic {
		return SendResult{}, invalid(opSend(m), fmt.Errorf("queue %s does not belong to topic %s", q, m.Topic))
	}
	if m != nil {
		q.Topic = p.cfg.cluster.fullName(m.Topic)
	}
	return p.sendMessage(ctx, m, q)
}

// sendMessage sends m to q, or to any queue if q is zero, and reports the send to the application's tracers.
func (p *Producer) sendMessage(ctx context.Context, m *Message, q Queue) (SendResult, error) {
	ctx, m = p.cfg.tracers.sendStart(ctx, m)
	res, err := p.sendAndWait(ctx, m, q)
	p.cfg.tracers.sendEnd(ctx, m, res, err)
	return res, err
}

// sendAndWait sends m to q, or to any queue if q is zero, and waits for the result. It does not call the
// application's tracers.
func (p *Producer) sendAndWait(ctx context.Context, m *Message, q Queue) (SendResult, error) {
	if !p.register() {
		return SendResult{}, p.closedError(m)
	}
	defer p.sends.Done()
	if q == (Queue{}) && p.lingers(m) {
		b, i, failed := p.batches.add(ctx, m, nil)
		if failed != nil {
			return SendResult{}, failed
		}
		return b.wait(ctx, i)
	}
	concurrent := p.waitingSends.Add(1)
	defer p.waitingSends.Add(-1)
	if q == (Queue{}) && p.mergesSend(int(concurrent)) {
		return p.sendMerged(ctx, m)
	}
	o, err := p.cfg.outgoing(m, time.Now())
	if err != nil {
		return SendResult{}, invalid(opSend(m), err)
	}
	return result(p.sendEncoded(ctx, m, o, q))
}

// lingers reports whether the producer delays m briefly, to send it in one batch with other messages. That requires the
// option [Linger], and a message that is allowed in a batch.
func (p *Producer) lingers(m *Message) bool { return p.batches != nil && p.cfg.checkBatched(m) == nil }

// sendEncoded sends o, which is the encoded form of m, to the queue q. If q is the zero Queue, the queue is chosen by
// the application's SelectQueue function, or else by the sharding key of m. Without either, any queue is used.
func (p *Producer) sendEncoded(ctx context.Context, m *Message, o *outgoing, q Queue) (SendResult, *Error) {
	deadline := time.Now().Add(p.cfg.sendTimeout)
	if q == (Queue{}) && p.cfg.selectsQueue(m) {
		r, failed := p.route(ctx, deadline, o.topic)
		if failed != nil {
			return SendResult{}, failed
		}
		if q, failed = p.selectQueue(m, r); failed != nil {
			return SendResult{}, failed
		}
	}
	return p.send(ctx, deadline, o, q)
}

// result returns its arguments, with err converted to the type error. A nil *Error becomes a nil error. A plain
// assignment would produce an error that is not equal to nil.
func result(res SendResult, err *Error) (SendResult, error) {
	if err != nil {
		return res, err
	}
	return res, nil
}

// Queues returns the writable queues of a topic. If the topic's route is not cached, Queues blocks while it asks a
// name server.
func (p *Producer) Queues(ctx context.Context, topic string) ([]Queue, error) {
	end, err := p.beginSend("queues of topic " + topic)
	if err != nil {
		return nil, err
	}
	defer end()
	r, failed := p.route(ctx, time.Now().Add(p.cfg.sendTimeout), p.cfg.cluster.fullName(topic))
	if failed != nil {
		return nil, failed
	}
	return p.cfg.cluster.shortQueues(queuesOf(r.Write)), nil
}

func opSend(m *Message) string {
	if m == nil {
		return "send"
	}
	return "send to topic " + m.Topic
}

// selectsQueue reports whether m needs a particular queue, because m has a sharding key or the application has set
// a SelectQueue function.
func (c *producerConfig) selectsQueue(m *Message) bool {
	return m.ShardingKey != "" || c.selectQueue != nil
}

// selectQueue returns the queue for m. It returns the zero Queue if m may go to any queue.
func (p *Producer) selectQueue(m *Message, r *route.Route) (Queue, *Error) {
	writable := p.recent.extend(r, r.Write, time.Now())
	if p.cfg.selectQueue == nil {
		return queueOf(queueByKey(m.ShardingKey, writable)), nil
	}
	queues := p.cfg.cluster.shortQueues(queuesOf(writable))
	q := p.cfg.selectQueue(m, queues)
	if q != (Queue{}) && !slices.Contains(queues, q) {
		err := fmt.Errorf("the function of SelectQueue returned %s, which is not one of the topic's %d queues",
			q, len(queues))
		return q, &Error{Code: CodeClient, Op: opSend(m), Err: err}
	}
	return p.cfg.cluster.fullQueue(q), nil
}

// send looks up the route of the topic, and sends an encoded message to the given queue. If the caller passes the zero
// Queue, the method chooses the queue itself, and may try other queues after a failure.
func (p *Producer) send(ctx context.Context, deadline time.Time, o *outgoing, q Queue) (SendResult, *Error) {
	r, failed := p.route(ctx, deadline, o.topic)
	if failed != nil {
		return SendResult{}, failed
	}
	return p.sendByRoute(ctx, deadline, o, r, q)
}

// sendByRoute sends an encoded message, using the given route of its topic. The message goes to the given queue, or to
// any queue if the caller passes the zero Queue.
func (p *Producer) sendByRoute(
	ctx context.Context, deadline time.Time, o *outgoing, r *route.Route, q Queue,
) (res SendResult, failed *Error) {
	switch {
	case r.Dedup:
		res, failed = p.sendDeduplicated(ctx, deadline, o, r, q)
	case q != (Queue{}):
		res, failed = p.sendToQueue(ctx, deadline, o, r, q)
	default:
		res, failed = p.sendWithRetries(ctx, deadline, o, r)
	}
	// If ctx ended while the send was waiting for its next attempt, the error describes only the previous attempt.
	// Add the error of ctx to it.
	if ended := ctx.Err(); failed != nil && ended != nil && !errors.Is(failed, ended) {
		if failed.Err != nil {
			ended = fmt.Errorf("%w: %w", failed.Err, ended)
		}
		failed.Err = ended
	}
	return res, failed
}

// sendToQueue sends the encoded message o to the queue q. While the broker cannot be reached or is shutting down,
// sendToQueue tries again until the deadline. These retries cannot change the order of messages, because the failed
// attempts have stored nothing.
func (p *Producer) sendToQueue(
	ctx context.Context, deadline time.Time, o *outgoing, r *route.Route, q Queue,
) (SendResult, *Error) {
	// Retry only if the broker is likely to come back. That is so if a cached route still lists it, or if it has
	// disappeared less than one route refresh interval ago.
	_, known := p.s.broker(q)
	recent := p.recent.extend(r, r.Write, time.Now())
	known = known || slices.Contains(recent, q.wire())
	for {
		res, err := p.sendOnce(ctx, deadline, o, r, q)
		if err == nil || !err.unreachable() || !known || p.cfg.retries == 0 || !waitForMaster(ctx, deadline) {
			return res, err
		}
		r = p.recentRoute(ctx, deadline, r)
	}
}

// sendWithRetries sends o to one queue after another, until a broker stores it or the retries are used up. If no broker
// can be reached, it waits for a broker to restart or for a new master, at most until the deadline. If all brokers are
// busy, it pauses between attempts.
//
// The uncommitted message of a transaction (a half message) gets no retry after an attempt that may have stored it. A
// retry could leave two half messages for one transaction.
func (p *Producer) sendWithRetries(
	ctx context.Context, deadline time.Time, o *outgoing, r *route.Route,
) (SendResult, *Error) {
	var tried []string // names of the brokers at which an attempt has failed
	var notDurable, last *Error
	maybeStored := false
	retries := p.cfg.retries
	for {
		q := o.nextQueue(func() Queue { return p.pick(r, tried) })
		res, err := p.sendOnce(ctx, p.tryDeadline(time.Now(), deadline, r, tried, q.Broker, retries), o, r, q)
		if err == nil {
			return res, nil
		}
		tried = append(tried, q.Broker)
		maybeStored = maybeStored || err.MaybeStored
		// Remember the newest error, to return it if all attempts fail.
		//
		// The exception is a timeout before the request was sent (CodeTimeout with MaybeStored false). It only shows
		// that the send ran out of time. It must not replace an earlier error, which shows the real cause.
		if last == nil || err.Code != CodeTimeout || err.MaybeStored {
			last = err
		}
		if err.Result != nil {
			// The broker has stored the message, but not durably. A retry can store a duplicate, so it needs the option
			// RetryNotDurable. If notDurable is set, an earlier attempt has stored the message too, so stop rather than
			// store it a third time.
			if !p.cfg.retryNotDurable || o.half || notDurable != nil {
				return res, err
			}
			notDurable = err
		} else if !err.retryable() || (err.MaybeStored && (o.half || notDurable != nil)) {
			break
		}
		unreachable := err.unreachable() && p.cfg.retries > 0 &&
			(err.Code != CodeGoAway || !hasOther(r, nil, q.Broker))
		if (retries == 0 && !unreachable) || ctx.Err() != nil || !time.Now().Before(deadline) {
			break
		}
		// An attempt at an unreachable broker does not use up a retry, because the election of a new master may
		// last longer than all retries.
		if !unreachable {
			retries--
		}
		r = p.updatedRoute(r)
		if (unreachable || err.Code == CodeSystemBusy) && !hasOther(r, tried, q.Broker) {
			if !waitForMaster(ctx, deadline) {
				break
			}
			if unreachable {
				r = p.recentRoute(ctx, deadline, r)
			}
		}
	}
	if notDurable != nil {
		return *notDurable.Result, notDurable
	}
	last.MaybeStored = maybeStored
	if len(tried) > 1 {
		last.Op = fmt.Sprintf("send to topic %s, failed %d times, last attempt: %s", o.topic, len(tried), last.Op)
	}
	return SendResult{}, last
}

// tryDeadline returns the deadline for one attempt to send to the given broker. The attempt normally ends after
// TryTimeout, to leave time for a retry at another broker. If no retry remains, or no other broker is left to try, the
// attempt may use all the time up to the deadline of the whole send.
func (p *Producer) tryDeadline(
	now, deadline time.Time, r *route.Route, tried []string, broker string, retries int,
) time.Time {
	if p.cfg.tryTimeout == 0 || retries == 0 {
		return deadline
	}
	if try := now.Add(p.cfg.tryTimeout); try.Before(deadline) && hasOther(r, tried, broker) {
		return try
	}
	return deadline
}

// hasOther reports whether a send can be retried at another broker. That broker must have a writable queue in the
// route, must differ from the given broker, and must not have been tried yet.
func hasOther(r *route.Route, tried []string, broker string) bool {
	for _, q := range r.Write {
		if q.BrokerName != broker && !slices.Contains(tried, q.BrokerName) {
			return true
		}
	}
	return false
}

// masterPoll is the pause between two attempts to reach the master of a queue. Between these attempts, the producer
// also refreshes the cached route if the route is older than masterPoll.
const masterPoll = 50 * time.Millisecond

// waitForMaster sleeps for masterPoll between two attempts to send, to give a broker time to restart or to become
// master. It returns false if the send must give up, because the pause would pass the deadline or ctx has ended.
func waitForMaster(ctx context.Context, deadline time.Time) bool {
	return time.Now().Add(masterPoll).Before(deadline) && sleep.For(ctx, masterPoll)
}

// recentRoute returns an up-to-date route for the topic of r. It asks a name server if the cached route is older than
// the duration masterPoll. Concurrent sends share one such request.
//
// If the request fails, or if the new route has no writable queue, recentRoute returns the old route r.
func (p *Producer) recentRoute(ctx context.Context, deadline time.Time, r *route.Route) *route.Route {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	latest, err := p.s.routes.GetOrTemplate(ctx, r.Topic, p.cfg.template, int32(p.cfg.templateQueues), masterPoll)
	if err != nil || len(latest.Write) == 0 {
		return r
	}
	return latest
}

// updatedRoute returns the cached route of the topic, which may be newer than r. It returns r if the cache has no
// route with a writable queue. It is called after a failed attempt.
func (p *Producer) updatedRoute(r *route.Route) *route.Route {
	if latest, ok := p.s.routes.Cached(r.Topic); ok && len(latest.Write) > 0 {
		return latest
	}
	return r
}

// sendOnce makes one attempt to send the encoded message o to the queue q.
//
// SendAsync may already have begun that attempt (o.firstAttempt). If it has sent the request, sendOnce does not send it
// again, but continues with the response or the error that SendAsync got.
func (p *Producer) sendOnce(
	ctx context.Context, deadline time.Time, o *outgoing, r *route.Route, q Queue,
) (SendResult, *Error) {
	var t trip
	if o.firstAttempt != nil {
		t = o.firstAttempt.trip
		o.firstAttempt = nil
	}
	var failed *Error
	if t.conn == nil {
		if t.addr, failed = p.master(r, q); failed != nil {
			p.s.refreshSoon(o.topic)
			return SendResult{}, failed
		}
		p.merger.awaitWritten()
		t.begin = time.Now()
	}
	req := o.command(q)
	bornhost.SetFromContext(ctx, req)
	resp, err := p.s.finishTrip(ctx, deadline, t, req)
	addr := t.addr
	took := time.Since(t.begin)
	var res SendResult
	if err != nil {
		failed = p.s.failure(opQueue(q), addr, err)
		failed.MaybeStored = failed.maybeExecuted()
	} else {
		res, failed = sendResult(addr, o, p.cfg.cluster.shortQueue(q), resp)
	}
	if res.Stored() {
		p.tracer.messageSent(o, addr, took, resp, &res)
		p.merger.noteOffer(o.topic, q, p.s.conns.Current(addr), resp)
	}
	p.attempted(o.topic, q.Broker, addr, took, failed)
	return res, failed
}

// attempted is called after each attempt to send to a broker. It reports the attempt's duration and error to the
// producer's LatencyFaultTolerance, so that later messages avoid a slow or failing broker.
func (p *Producer) attempted(topic, broker, addr string, took time.Duration, failed *Error) {
	if failed != nil && (failed.Is(protocol.ErrTopicFull) || failed.Is(protocol.ErrNamespaceFull)) {
		failed = nil // The broker is healthy, and accepts the messages of other topics.
	}
	// The built-in LatencyFaultTolerance avoids a whole broker group after a failure. If the master that has failed is
	// already replaced, the producer would avoid the healthy new master. So do not record such a failure. An
	// application's own LatencyFaultTolerance gets every attempt.
	_, isDefault := p.cfg.faults.(*faults)
	outdated := isDefault && failed != nil && p.replaced(topic, broker, addr)
	if p.cfg.faults != nil && !outdated {
		p.cfg.faults.Record(broker, took, asError(failed))
	}
	if failed != nil && failed.retryable() {
		p.s.refreshSoon(topic) // the route may be outdated, for example after a change of the master
	}
}

// replaced reports whether the master of the named broker group now has an address other than addr.
func (p *Producer) replaced(topic, broker, addr string) bool {
	b, _ := p.s.broker(Queue{Topic: topic, Broker: broker})
	return b.Master() != "" && b.Master() != addr
}

// asError converts an *Error to the type error. A nil *Error becomes a nil error. A plain assignment would produce an
// error that is not equal to nil.
func asError(err *Error) error {
	if err == nil {
		return nil
	}
	return err
}

// master returns the address of the master that stores the messages of q.
func (p *Producer) master(r *route.Route, q Queue) (string, *Error) {
	b, ok := r.Broker(q.Broker)
	if !ok {
		b, ok = p.s.routes.Broker(q.Broker)
	}
	if !ok || b.Master() == "" {
		err := fmt.Errorf("broker %s has no registered master", q.Broker)
		return "", &Error{Code: CodeNoBroker, Op: opQueue(q), Err: err}
	}
	return b.Master(), nil
}

// masterOf returns the address of the master of the named broker group. It finds the address in the route of the given
// topic. Unlike Producer.route, it also works if the topic has no writable queue.
func (p *Producer) masterOf(ctx context.Context, topic, broker string) (string, *Error) {
	r, err := p.s.routes.GetOrTemplate(ctx, topic, p.cfg.template, int32(p.cfg.templateQueues), 0)
	if err != nil {
		return "", p.s.routeError("find route of topic "+topic, err)
	}
	addr, failed := p.master(r, Queue{Topic: topic, Broker: broker})
	if failed != nil {
		failed.Op = "find broker of topic " + topic
	}
	return addr, failed
}

func opQueue(q Queue) string { return "send to queue " + q.String() }

// pick returns the queue for the next attempt to send. tried lists the brokers of the earlier attempts. pick prefers
// brokers in this order:
//  1. An untried broker that the producer is not avoiding for being slow or failing.
//  2. Any untried broker.
//  3. Any broker other than that of the previous attempt.
//  4. Any broker.
func (p *Producer) pick(r *route.Route, tried []string) Queue {
	return p.pickAt(p.rotation.count(r.Topic), r, tried)
}

// pickAt is like pick, for a turn of round robin that the caller has taken.
func (p *Producer) pickAt(turn uint32, r *route.Route, tried []string) Queue {
	isNew := func(b string) bool { return !slices.Contains(tried, b) }
	isHealthy := func(b string) bool { return isNew(b) && (p.cfg.faults == nil || p.cfg.faults.Available(b)) }
	isOther := func(b string) bool { return len(tried) == 0 || b != tried[len(tried)-1] }
	return queueOf(queueAt(turn, r.Write, isHealthy, isNew, isOther))
}

// route returns the route of a topic. The result has at least one writable queue. If the topic does not exist yet, the
// result is the route that the topic will have once it is auto-created.
func (p *Producer) route(ctx context.Context, deadline time.Time, topic string) (*route.Route, *Error) {
	if r, ok := p.s.routes.Cached(topic); ok && len(r.Write) > 0 {
		return r, nil
	}
	op := "find route of topic " + topic
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	r, err := p.s.routes.GetOrTemplate(ctx, topic, p.cfg.template, int32(p.cfg.templateQueues), 0)
	if err != nil {
		return nil, p.s.routeError(op, err)
	}
	if len(r.Write) > 0 {
		return r, nil
	}
	// The cached route has no writable queue, but it may be outdated. So request the route again. While the route lacks
	// a master, keep asking, because an election may soon provide one.
	for {
		r, err = p.s.routes.GetRecent(ctx, topic, masterPoll)
		if err == nil && len(r.Write) > 0 {
			return r, nil
		}
		if err != nil || p.cfg.retries == 0 || !r.LacksMaster() || !waitForMaster(ctx, deadline) {
			return nil, &Error{Code: CodeNoRoute, Op: op, Err: ErrNotWritable}
		}
	}
}
