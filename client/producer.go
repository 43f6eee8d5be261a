// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Producer sends messages. Its methods may be called concurrently (RocketMQ: DefaultMQProducer).
type Producer struct {
	cfg      producerConfig
	s        *session
	rotation *roundRobin
	recent   *recentQueues // for messages whose queue depends on their content
	homes    route.Homes   // for topics with a deduplication window
	inFlight *inFlight
	batches  *openBatches // nil without Linger
	tracer   *tracer      // nil without Trace
	checks   *checks      // nil without CheckTransaction
	replies  *replies

	// For SendAsync.
	flusher   flusher
	callbacks callbackQueue

	// mu guards closed. It is held for reading while a send is added to sends, so that no send
	// starts after Close has begun to wait.
	mu     sync.RWMutex
	closed bool
	sends  sync.WaitGroup
}

// NewProducer returns a producer. It does not connect to any server. The error names every invalid
// option.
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
	// JSON headers would take a fifth of the CPU time of a send. But brokers require the template's field, and a binary header drops empty fields.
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
		cfg: cfg, s: s, tracer: t, checks: c, replies: waiting, rotation: newRoundRobin(), inFlight: newInFlight(cfg.inFlight),
		recent: newRecentQueues(cfg.cluster.routeRefresh),
	}
	p.callbacks.report = p.report
	if cfg.linger > 0 {
		p.batches = &openBatches{p: p, byKey: map[batchKey]*openBatch{}}
	}
	return p, nil
}

// Close waits for running sends, which takes at most SendTimeout, for the done functions of SendAsync, and for
// running requests and local transactions. Then it closes the connections. Later calls fail with ErrClosed. The
// returned error is always nil.
func (p *Producer) Close() error {
	p.mu.Lock()
	closed := p.closed
	p.closed = true
	p.mu.Unlock()
	p.batches.sendAll()
	p.sends.Wait()
	<-p.inFlight.flushed()
	if !closed {
		p.checks.close()
		p.tracer.close()
		p.s.close()
	}
	return nil
}

// beginSend registers a send, for which Close waits until end is called. It fails if the producer
// is closed.
func (p *Producer) beginSend(op string) (end func(), err error) {
	if !p.register() {
		return nil, invalid(op, ErrClosed)
	}
	return p.sends.Done, nil
}

// register adds a send to p.sends. It returns false if the producer is closed.
func (p *Producer) register() bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if !p.closed {
		p.sends.Add(1)
	}
	return !p.closed
}

// closedError returns the error of a closed producer for m. A fault of the message takes precedence.
func (p *Producer) closedError(m *Message) *Error {
	if err := p.cfg.checkMessage(m); err != nil {
		return invalid(opSend(m), err)
	}
	return invalid(opSend(m), ErrClosed)
}

// Send sends a message and blocks until a broker has stored it, as safely as the broker is configured
// to store messages. If a broker is unreachable or refuses temporarily, Send retries at others, see
// [SendRetries]. A message with a ShardingKey is sent only once, to the queue of its key.
//
// If the topic has a deduplication window, all attempts go to the broker group of the message's id or keys, or to its chosen queue, and
// are repeated there until SendTimeout while there is no response or no master. The message is stored once, see [SendResult.Duplicate].
// Each call gives the message a new id, so only a window by key recognizes a message that the application sends again.
//
// After some errors the message may be stored nevertheless, see [Error.MaybeStored] and
// [ErrNotDurable].
func (p *Producer) Send(ctx context.Context, m *Message) (SendResult, error) {
	return p.sendMessage(ctx, m, Queue{})
}

// SendTo sends a message to the given queue and blocks until the broker has stored it. It does not
// retry, unless the topic has a deduplication window, but waits for a broker that cannot be reached, see [SendRetries].
func (p *Producer) SendTo(ctx context.Context, q Queue, m *Message) (SendResult, error) {
	if m != nil && q.Topic != "" && q.Topic != m.Topic {
		return SendResult{}, invalid(opSend(m), fmt.Errorf("queue %s does not belong to topic %s", q, m.Topic))
	}
	if m != nil {
		q.Topic = p.cfg.cluster.fullName(m.Topic)
	}
	return p.sendMessage(ctx, m, q)
}

// sendMessage sends m to q, or to any queue if q is zero.
func (p *Producer) sendMessage(ctx context.Context, m *Message, q Queue) (SendResult, error) {
	ctx, m = p.cfg.tracers.sendStart(ctx, m)
	res, err := p.sendAndWait(ctx, m, q)
	p.cfg.tracers.sendEnd(ctx, m, res, err)
	return res, err
}

// sendAndWait is sendMessage without the tracers.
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
	o, err := p.cfg.outgoing(m, time.Now())
	if err != nil {
		return SendResult{}, invalid(opSend(m), err)
	}
	return result(p.sendEncoded(ctx, m, o, q))
}

// lingers reports whether m waits for other messages, see [Linger].
func (p *Producer) lingers(m *Message) bool { return p.batches != nil && p.cfg.checkBatched(m) == nil }

// sendEncoded sends m, encoded as o.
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

// result converts a nil *Error to a nil error.
func result(res SendResult, err *Error) (SendResult, error) {
	if err != nil {
		return res, err
	}
	return res, nil
}

// Queues returns the writable queues of a topic. It blocks while the route is requested.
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

// selectsQueue reports whether the queue of m depends on the message.
func (c *producerConfig) selectsQueue(m *Message) bool {
	return m.ShardingKey != "" || c.selectQueue != nil
}

// selectQueue returns the queue for m, or the zero Queue if any queue will do.
func (p *Producer) selectQueue(m *Message, r *route.Route) (Queue, *Error) {
	writable := p.recent.add(r, r.Write, time.Now())
	if p.cfg.selectQueue == nil {
		return queueOf(queueByKey(m.ShardingKey, writable)), nil
	}
	queues := p.cfg.cluster.shortQueues(queuesOf(writable))
	q := p.cfg.selectQueue(m, queues)
	if q != (Queue{}) && !slices.Contains(queues, q) {
		return q, &Error{Code: CodeClient, Op: opSend(m), Err: fmt.Errorf("the function of SelectQueue returned %s, which is not one of the topic's %d queues", q, len(queues))}
	}
	return p.cfg.cluster.fullQueue(q), nil
}

// send sends o to q, or with retries to any queue if q is zero.
func (p *Producer) send(ctx context.Context, deadline time.Time, o *outgoing, q Queue) (SendResult, *Error) {
	r, failed := p.route(ctx, deadline, o.topic)
	if failed != nil {
		return SendResult{}, failed
	}
	return p.sendByRoute(ctx, deadline, o, r, q)
}

// sendByRoute is send with the route of the topic.
func (p *Producer) sendByRoute(ctx context.Context, deadline time.Time, o *outgoing, r *route.Route, q Queue) (res SendResult, failed *Error) {
	switch {
	case r.Dedup:
		res, failed = p.sendDeduplicated(ctx, deadline, o, r, q)
	case q != (Queue{}):
		res, failed = p.sendToQueue(ctx, deadline, o, r, q)
	default:
		res, failed = p.sendWithRetries(ctx, deadline, o, r)
	}
	if ended := ctx.Err(); failed != nil && ended != nil && !errors.Is(failed, ended) { // it has waited for another attempt
		if failed.Err != nil {
			ended = fmt.Errorf("%w: %w", failed.Err, ended)
		}
		failed.Err = ended
	}
	return res, failed
}

// sendToQueue sends o to q once. While the broker cannot be reached or is shutting down, it tries again until the deadline, which does
// not change the order of the messages. If no route contains the broker, it fails immediately.
func (p *Producer) sendToQueue(ctx context.Context, deadline time.Time, o *outgoing, r *route.Route, q Queue) (SendResult, *Error) {
	_, known := p.s.broker(q)
	recent := p.recent.add(r, r.Write, time.Now())
	known = known || slices.Contains(recent, q.wire())
	for {
		res, err := p.sendOnce(ctx, deadline, o, r, q)
		if err == nil || !err.unreachable() || !known || p.cfg.retriesOf(o) == 0 || !waitForMaster(ctx, deadline) {
			return res, err
		}
		r = p.recentRoute(ctx, deadline, r)
	}
}

// sendWithRetries sends o to one queue after another until a broker stores it. If none can be reached, it waits for a restart
// or for a new master until the deadline. If all are busy, it pauses between attempts.
//
// A half message that may have been stored is not sent again: the transaction check would find both.
func (p *Producer) sendWithRetries(ctx context.Context, deadline time.Time, o *outgoing, r *route.Route) (SendResult, *Error) {
	var tried []string // brokers of failed attempts
	var notDurable, last *Error
	maybeStored := false
	retries := p.cfg.retriesOf(o)
	for {
		q := o.nextQueue(func() Queue { return p.pick(r, tried) })
		res, err := p.sendOnce(ctx, p.tryDeadline(time.Now(), deadline, r, tried, q.Broker, retries), o, r, q)
		if err == nil {
			return res, nil
		}
		tried = append(tried, q.Broker)
		maybeStored = maybeStored || err.MaybeStored
		if last == nil || err.Code != CodeTimeout || err.MaybeStored { // no time left to connect: the error before tells more
			last = err
		}
		if err.Result != nil {
			if !p.cfg.retryNotDurable || o.half || notDurable != nil {
				return res, err // with RetryNotDurable, two copies are enough
			}
			notDurable = err
		} else if !err.retryable() || err.MaybeStored && (o.half || notDurable != nil) {
			break
		}
		unreachable := err.unreachable() && p.cfg.retriesOf(o) > 0 && (err.Code != CodeGoAway || !hasOther(r, nil, q.Broker))
		if retries == 0 && !unreachable || ctx.Err() != nil || !time.Now().Before(deadline) {
			break
		}
		if !unreachable { // an election may take more attempts than there are retries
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

// tryDeadline returns the deadline of one attempt. TryTimeout applies only while there is a broker
// that was not tried: it would not help to send the message to the same broker again.
func (p *Producer) tryDeadline(now, deadline time.Time, r *route.Route, tried []string, broker string, retries int) time.Time {
	if p.cfg.tryTimeout == 0 || retries == 0 {
		return deadline
	}
	if try := now.Add(p.cfg.tryTimeout); try.Before(deadline) && hasOther(r, tried, broker) {
		return try
	}
	return deadline
}

// hasOther reports whether a topic has a writable queue at a broker other than the given one and those in tried.
func hasOther(r *route.Route, tried []string, broker string) bool {
	for _, q := range r.Write {
		if q.BrokerName != broker && !slices.Contains(tried, q.BrokerName) {
			return true
		}
	}
	return false
}

// masterPoll is the time between two attempts to reach the master of a queue.
const masterPoll = 50 * time.Millisecond

// waitForMaster waits for masterPoll. It returns false if the deadline passes or ctx is canceled first.
func waitForMaster(ctx context.Context, deadline time.Time) bool {
	return time.Now().Add(masterPoll).Before(deadline) && sleep.For(ctx, masterPoll)
}

// recentRoute requests the route of the topic of r again. Concurrent sends share the request. If there is no writable queue it
// returns r.
func (p *Producer) recentRoute(ctx context.Context, deadline time.Time, r *route.Route) *route.Route {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	latest, err := p.s.routes.GetOrTemplate(ctx, r.Topic, p.cfg.template, int32(p.cfg.templateQueues), masterPoll)
	if err != nil || len(latest.Write) == 0 {
		return r
	}
	return latest
}

// updatedRoute returns the current route of the topic of r, after a send has failed.
func (p *Producer) updatedRoute(r *route.Route) *route.Route {
	if latest, ok := p.s.routes.Cached(r.Topic); ok && len(latest.Write) > 0 {
		return latest
	}
	return r
}

// sendOnce sends o to one queue, without retrying. If SendAsync has begun the attempt, sendOnce finishes that.
func (p *Producer) sendOnce(ctx context.Context, deadline time.Time, o *outgoing, r *route.Route, q Queue) (SendResult, *Error) {
	var t trip
	if o.first != nil {
		t, o.first = o.first.trip, nil
	}
	var failed *Error
	if t.conn == nil {
		if t.addr, failed = p.master(r, q); failed != nil {
			p.s.refreshSoon(o.topic)
			return SendResult{}, failed
		}
		t.begin = time.Now()
	}
	resp, err := p.s.finishTrip(ctx, deadline, t, o.command(q))
	addr, took := t.addr, time.Since(t.begin)
	var res SendResult
	if err != nil {
		failed = p.s.failure(opQueue(q), addr, err)
		failed.MaybeStored = failed.maybeExecuted()
	} else {
		res, failed = sendResult(addr, o, p.cfg.cluster.shortQueue(q), resp)
	}
	if res.Stored() {
		p.tracer.messageSent(o, addr, took, resp, &res)
	}
	p.attempted(o.topic, q.Broker, addr, took, failed)
	return res, failed
}

// attempted is called after each attempt to send to a broker. Later messages avoid a broker that has failed.
func (p *Producer) attempted(topic, broker, addr string, took time.Duration, failed *Error) {
	_, isDefault := p.cfg.faults.(*faults) // the rules of an application get each attempt
	if outdated := isDefault && failed != nil && p.replaced(topic, broker, addr); p.cfg.faults != nil && !outdated {
		p.cfg.faults.Record(broker, took, asError(failed))
	}
	if failed != nil && failed.retryable() {
		p.s.refreshSoon(topic) // the queue may have moved
	}
}

// replaced reports whether a broker has another master than the one at addr.
func (p *Producer) replaced(topic, broker, addr string) bool {
	b, _ := p.s.broker(Queue{Topic: topic, Broker: broker})
	return b.Master() != "" && b.Master() != addr
}

// asError returns err as an error that is nil if err is nil.
func asError(err *Error) error {
	if err == nil {
		return nil
	}
	return err
}

// master returns the address of the broker that stores messages of q.
func (p *Producer) master(r *route.Route, q Queue) (string, *Error) {
	b, ok := r.Broker(q.Broker)
	if !ok {
		b, ok = p.s.routes.Broker(q.Broker)
	}
	if !ok || b.Master() == "" {
		return "", &Error{Code: CodeNoBroker, Op: opQueue(q), Err: fmt.Errorf("broker %s has no registered master", q.Broker)}
	}
	return b.Master(), nil
}

// masterOf returns the address of a broker of a topic, also if the topic is read-only now.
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

// pick returns the queue for the next attempt. tried holds the brokers of earlier attempts. Every
// broker is tried once before one is tried again, and no broker twice in a row unless it is the
// only one.
func (p *Producer) pick(r *route.Route, tried []string) Queue {
	isNew := func(b string) bool { return !slices.Contains(tried, b) }
	isHealthy := func(b string) bool { return isNew(b) && (p.cfg.faults == nil || p.cfg.faults.Available(b)) }
	isOther := func(b string) bool { return len(tried) == 0 || b != tried[len(tried)-1] }
	return queueOf(p.rotation.next(r.Topic, r.Write, isHealthy, isNew, isOther))
}

// route returns the route of a topic, or the route that it will have if it does not exist yet.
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
	// The cached route has no writable queue. Request it again: it may be outdated, or a new master is being elected.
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
