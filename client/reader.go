// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Reader reads the queues of one topic, starting at any position. It returns the messages of each queue in order. A
// Reader does not join a consumer group, so every Reader of a queue receives all messages of that queue. If an
// ordered topic has grown, it returns the messages of a new queue after the earlier ones of its parent, unless the
// parent is paused or not read.
//
// A Reader's methods may be called concurrently. Concurrent calls of Poll receive different messages.
//
// A Reader corresponds to RocketMQ's DefaultLitePullConsumer, used with its methods assign and seek.
type Reader struct {
	cfg          readerConfig
	topic        string
	subscription *protocol.SubscriptionData
	s            *session
	deliveries   chan delivery // from readQueue.run to Poll
	routeUpdated chan struct{} // signals a change of the topic's route

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	work   sync.WaitGroup

	startLock chan struct{} // held by Reader.start; a channel, so that waiting for it can be canceled
	// startFailure is the error of the last attempt to start reading, and failedAt is the time when that attempt ended.
	// startLock guards both fields.
	startFailure error
	failedAt     time.Time

	// mu guards the fields below.
	mu          sync.Mutex
	started     bool
	fixedQueues bool // whether new queues of the topic are ignored, because of ReadQueues, Assign or UntilEnd
	queues      map[Queue]*readQueue
	// leftovers holds messages that the reader has pulled, but the application has not seen yet. They remain when the
	// application breaks out of the loop "for m, err := range r.Messages(ctx)".
	leftovers   []delivery
	earlyPauses earlyPauses
}

// delivery is what a readQueue passes to Poll: messages, an error, or the end of the queue.
type delivery struct {
	q     *readQueue
	epoch int
	next  int64 // the offset at which reading continues after this delivery, or -1 if it does not change
	msgs  []*Received
	err   error
	end   bool
}

// NewReader returns a reader of a topic. The reader does not connect to servers until a method needs them, such as Poll
// or Seek. If any options are invalid, the error names each invalid option.
func NewReader(topic string, options ...ReaderOption) (*Reader, error) {
	cfg := defaultReader()
	for _, o := range options {
		o.applyReader(&cfg)
	}
	op := "new reader of topic " + topic
	if err := cfg.validate(topic); err != nil {
		return nil, invalid(op, err)
	}
	topic, cfg.group = cfg.cluster.fullName(topic), cfg.cluster.fullName(cfg.group)
	cfg.queues = cfg.cluster.fullQueues(cfg.queues)
	subscription, err := cfg.filter.subscription(topic, time.Now().UnixMilli())
	if err != nil {
		return nil, invalid(op, err)
	}
	r := &Reader{
		cfg: cfg, topic: topic, subscription: subscription,
		deliveries: make(chan delivery), routeUpdated: make(chan struct{}, 1),
		startLock: make(chan struct{}, 1), queues: map[Queue]*readQueue{},
	}
	r.s, err = newSession(cfg.cluster, roles{changed: r.routeChanged})
	if err != nil {
		return nil, invalid(op, err)
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r, nil
}

// Close stops reading and waits for the reader's goroutines. A blocked call of Poll returns [ErrClosed]. Close
// always returns nil.
func (r *Reader) Close() error {
	r.mu.Lock()
	// Cancel r.ctx while holding mu. Code that starts a goroutine first checks r.ctx under mu, so no goroutine can
	// start after this call.
	r.cancel()
	r.mu.Unlock()
	r.work.Wait()
	r.s.close()
	return nil
}

func (r *Reader) routeChanged(*route.Route) {
	select {
	case r.routeUpdated <- struct{}{}:
	default:
	}
}

// startRetryDelay is the minimum pause after a failed attempt to start reading. Without it, an application that calls
// Poll again after each error would send requests to the servers in a tight loop.
const startRetryDelay = time.Second

// start looks up the queues of the topic and starts to read them. It does nothing if reading has already started. After
// an error, start may be called again.
func (r *Reader) start(ctx context.Context) error {
	op := "read topic " + r.topic
	select {
	case r.startLock <- struct{}{}:
		defer func() { <-r.startLock }()
	case <-ctx.Done():
		return wrap(op, "", ctx.Err())
	}
	if r.isStarted() {
		return nil
	}
	if r.startFailure != nil {
		timer := time.NewTimer(time.Until(r.failedAt.Add(startRetryDelay)))
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
			return r.startFailure
		case <-r.ctx.Done():
		}
	}
	r.startFailure = r.startOnce(ctx, op)
	r.failedAt = time.Now()
	return r.startFailure
}

func (r *Reader) startOnce(ctx context.Context, op string) error {
	if r.ctx.Err() != nil {
		return invalid(op, ErrClosed)
	}
	rt, err := r.s.routes.Get(ctx, r.topic)
	if err != nil {
		return r.s.routeError(op, err)
	}
	queues := queuesOf(rt.Read)
	if err := checkQueues(r.cfg.queues, queues); err != nil {
		return invalid(op, err)
	}
	if len(r.cfg.queues) > 0 {
		queues = r.cfg.queues
	}
	if len(queues) == 0 {
		return &Error{Code: CodeNoRoute, Op: op, Err: errors.New("the topic has no readable queue")}
	}
	placed, err := r.newReadQueues(ctx, queues, r.cfg.pull.start)
	if err != nil {
		return err
	}
	return r.startReading(placed)
}

// checkQueues returns an error if a wanted queue is not among the existing queues of the topic.
func checkQueues(wanted, existing []Queue) error {
	for _, q := range wanted {
		if !slices.Contains(existing, q) {
			return noQueue(q, existing)
		}
	}
	return nil
}

// noQueue returns the error for a queue that the topic does not have.
func noQueue(q Queue, queues []Queue) error {
	var brokers []string
	n := 0
	for _, other := range queues {
		if !slices.Contains(brokers, other.Broker) {
			brokers = append(brokers, other.Broker)
		}
		if other.Broker == q.Broker {
			n++
		}
	}
	if n == 0 {
		return fmt.Errorf("there is no queue %s: broker %s has none of the topic, %s has", q, q.Broker, strings.Join(brokers, ", "))
	}
	return fmt.Errorf("there is no queue %s: broker %s has %d of the topic, 0 to %d", q, q.Broker, n, n-1)
}

// startReading marks the reader as started. It starts one goroutine for each given queue to pull its messages, and one
// that watches the topic's route for new queues.
func (r *Reader) startReading(placed []*readQueue) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return invalid("read topic "+r.topic, ErrClosed)
	}
	r.started = true
	r.fixedQueues = len(r.cfg.queues) > 0 || r.cfg.untilEnd
	for _, rq := range placed {
		rq.paused = r.earlyPauses.isPaused(rq.queue)
	}
	r.addLocked(placed)
	r.work.Go(r.followRoute)
	return nil
}

func (r *Reader) isStarted() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.started
}

// newReadQueues returns a readQueue for each given queue, but does not start to read. It asks the brokers for the
// offset of the start position in each queue. With the option UntilEnd, it also asks for each queue's current end,
// where reading will stop.
func (r *Reader) newReadQueues(ctx context.Context, queues []Queue, start Start) ([]*readQueue, error) {
	placed := make([]*readQueue, len(queues))
	errs := make([]error, len(queues))
	parallel.Each(maxParallelCalls, queues, func(i int, q Queue) {
		rq := &readQueue{r: r, queue: q, end: -1}
		if r.cfg.untilEnd {
			if rq.end, errs[i] = r.s.maxOffset(ctx, q); errs[i] != nil {
				return
			}
		}
		rq.position, errs[i] = r.s.startOffset(ctx, r.cfg.group, q, start)
		placed[i] = rq
	})
	var outside []*offsetRangeError
	for _, err := range errs {
		if o, ok := errors.AsType[*offsetRangeError](err); ok {
			outside = append(outside, o)
		} else if err != nil {
			return nil, err
		}
	}
	if len(outside) > 0 && len(outside) == len(queues) {
		return nil, invalid("read topic "+r.topic, noQueueHasOffset(outside))
	}
	return placed, nil
}

// addLocked starts to read the given queues. The caller must have checked that the reader is still open.
func (r *Reader) addLocked(placed []*readQueue) {
	for _, rq := range placed {
		if r.queues[rq.queue] == nil {
			r.queues[rq.queue] = rq
			rq.restartLocked(rq.position)
		}
	}
}

// followRoute starts to read each queue that appears in the topic's route after reading has begun. Start.ofLaterQueues
// chooses the position at which such a queue is read. followRoute runs until the reader is closed.
func (r *Reader) followRoute() {
	start := r.cfg.pull.start.ofLaterQueues(time.Now())
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.routeUpdated:
		}
		rt, ok := r.s.routes.Cached(r.topic)
		if !ok {
			continue
		}
		var missing []Queue
		r.mu.Lock()
		for _, q := range queuesOf(rt.Read) {
			if r.queues[q] == nil && !r.fixedQueues {
				missing = append(missing, q)
			}
		}
		r.mu.Unlock()
		placed, err := r.newReadQueues(r.ctx, missing, start)
		if err != nil {
			r.s.logFailure("cannot read the new queues of a topic yet, will retry", err, "topic", r.topic)
			if sleep.For(r.ctx, startRetryDelay) {
				r.routeChanged(rt)
			}
			continue
		}
		r.mu.Lock()
		if r.ctx.Err() == nil && !r.fixedQueues {
			r.addLocked(placed)
		}
		r.mu.Unlock()
	}
}

// Poll blocks until a queue has messages, and returns one or more of them. All messages of one call come from the same
// queue. With [UntilEnd], Poll returns io.EOF after the last message.
//
// If a queue cannot be read, or a message cannot be decompressed ([ErrUnreadable]), Poll returns an error. Reading
// continues, so a later call may succeed.
//
// If ctx ends while Poll waits for messages, Poll returns no messages. Its error then depends on the situation:
//   - If a queue currently cannot be read, Poll returns the error of that queue.
//   - Otherwise, the error is nil if the deadline of ctx has passed, and the error of ctx if ctx was canceled.
//
// If ctx had already ended before the call, Poll always returns the error of ctx.
func (r *Reader) Poll(ctx context.Context) ([]*Received, error) {
	d, err := r.poll(ctx)
	if err == nil && len(d.msgs) > 0 {
		d.q.moveTo(d.epoch, d.next)
	}
	return d.msgs, err
}

// Messages returns an iterator over the messages, for a range loop:
//
//	for m, err := range r.Messages(ctx) {
//		if err != nil {
//			return err
//		}
//		fmt.Println(string(m.Body))
//	}
//
// The loop ends when ctx ends or after an error. [Reader.Poll] describes the possible errors. With the option
// [UntilEnd], the loop also ends after the last message.
//
// If the application leaves the loop early, a later loop continues with the first unread message. Inside the loop,
// [Reader.Position] and [Reader.Commit] count the message of the current iteration as read.
func (r *Reader) Messages(ctx context.Context) iter.Seq2[*Received, error] {
	return func(yield func(*Received, error) bool) {
		for ctx.Err() == nil {
			d, err := r.poll(ctx)
			switch {
			case errors.Is(err, io.EOF), err != nil && errors.Is(ctx.Err(), context.Canceled):
				return
			case err != nil:
				yield(nil, err)
				return
			}
			if !r.yieldAll(d, yield) {
				return
			}
		}
	}
}

// yieldAll passes the messages of d to the application's range loop over Reader.Messages. It advances the read position
// for each message.
//
// It returns false if the application leaves its loop. The remaining messages are then saved in r.leftovers.
func (r *Reader) yieldAll(d delivery, yield func(*Received, error) bool) bool {
	for i, m := range d.msgs {
		next := d.next
		if i+1 < len(d.msgs) {
			next = d.msgs[i+1].Offset
		}
		if !d.q.moveTo(d.epoch, next) {
			return true // Seek, Pause or Assign has discarded the remaining messages
		}
		if yield(m, nil) {
			continue
		}
		if d.msgs = d.msgs[i+1:]; len(d.msgs) > 0 {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.leftovers = append(r.leftovers, d)
		}
		return false
	}
	return true
}

// takeLeftovers removes and returns the next messages that were still unread when the application broke out of a range
// loop over Reader.Messages. If there are none, the result has no messages.
//
// It discards messages that Seek, Pause or Assign has made outdated.
func (r *Reader) takeLeftovers() delivery {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.leftovers) > 0 {
		d := r.leftovers[0]
		r.leftovers = r.leftovers[1:]
		if d.epoch == d.q.epoch {
			return d
		}
	}
	return delivery{}
}

// poll waits for the next messages of any queue and returns them. It does not advance the read position past these
// messages. The caller does that with readQueue.moveTo, when it passes the messages to the application.
func (r *Reader) poll(ctx context.Context) (delivery, error) {
	op := "poll topic " + r.topic
	if err := ctx.Err(); err != nil {
		return delivery{}, invalid(op, err)
	}
	if err := r.start(ctx); err != nil {
		return delivery{}, err
	}
	if d := r.takeLeftovers(); len(d.msgs) > 0 {
		return d, nil
	}
	for {
		if r.cfg.untilEnd && r.atEnd() {
			return delivery{}, io.EOF
		}
		select {
		case d := <-r.deliveries:
			if !d.q.accept(d) {
				continue // outdated by Seek, Pause or Assign
			}
			if d.err != nil || len(d.msgs) > 0 {
				return d, d.err
			}
		case <-ctx.Done():
			if err := r.failure(); err != nil {
				return delivery{}, err
			}
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return delivery{}, nil
			}
			return delivery{}, invalid(op, ctx.Err())
		case <-r.ctx.Done():
			return delivery{}, invalid(op, ErrClosed)
		}
	}
}

// failure returns the error of a queue that currently cannot be read, or nil.
func (r *Reader) failure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, q := range r.queues {
		if q.failure != nil {
			return q.failure
		}
	}
	return nil
}

func (r *Reader) atEnd() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, q := range r.queues {
		if !q.ended {
			return false
		}
	}
	return true
}

// Queues returns the queues that this reader reads, in sorted order.
func (r *Reader) Queues(ctx context.Context) ([]Queue, error) {
	if err := r.start(ctx); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cfg.cluster.shortQueues(slices.SortedFunc(maps.Keys(r.queues), func(a, b Queue) int { return a.wire().Compare(b.wire()) })), nil
}

// Position returns the offset at which reading continues in q. The offset begins at the position set by [StartAt] or
// [Reader.Seek], and advances past the messages that the reader returns. The second result is false if the reader does
// not read q.
func (r *Reader) Position(q Queue) (int64, bool) {
	q = r.cfg.cluster.fullQueue(q)
	r.mu.Lock()
	defer r.mu.Unlock()
	rq := r.queues[q]
	if rq == nil {
		return 0, false
	}
	return rq.position, true
}

var errNotRead = errors.New("this reader does not read the queue")

// Seek moves the reader to another position in the queue q. Messages that were already pulled from the old position
// are discarded. If Seek returns an error, reading continues at the old position.
func (r *Reader) Seek(ctx context.Context, q Queue, to Start) error {
	q = r.cfg.cluster.fullQueue(q)
	if err := r.start(ctx); err != nil {
		return err
	}
	op := fmt.Sprintf("seek %s in queue %s", to, q)
	r.mu.Lock()
	rq := r.queues[q]
	r.mu.Unlock()
	if rq == nil {
		return invalid(op, errNotRead)
	}
	offset, err := r.s.startOffset(ctx, r.cfg.group, q, to)
	if err != nil {
		return invalid(op, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.ctx.Err() != nil:
		return invalid(op, ErrClosed)
	case r.queues[q] != rq: // Assign has removed the queue in the meantime
		return invalid(op, errNotRead)
	}
	rq.restartLocked(offset)
	return nil
}

// Assign replaces the set of queues that this reader reads. Queues that the reader already reads keep their
// position, and the other queues start at the position set by [StartAt]. After Assign, the reader no longer adds
// queues that are created later. If Assign returns an error, nothing has changed.
func (r *Reader) Assign(ctx context.Context, queues ...Queue) error {
	queues = r.cfg.cluster.fullQueues(queues)
	if err := r.start(ctx); err != nil {
		return err
	}
	op := "assign queues of topic " + r.topic
	rt, err := r.s.routes.Get(ctx, r.topic)
	if err != nil {
		return r.s.routeError(op, err)
	}
	if err := checkQueues(queues, queuesOf(rt.Read)); err != nil {
		return invalid(op, err)
	}
	var missing []Queue
	r.mu.Lock()
	for _, q := range queues {
		if r.queues[q] == nil {
			missing = append(missing, q)
		}
	}
	r.mu.Unlock()
	placed, err := r.newReadQueues(ctx, missing, r.cfg.pull.start)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return invalid(op, ErrClosed)
	}
	r.fixedQueues = true
	for q, rq := range r.queues {
		if !slices.Contains(queues, q) {
			rq.stopLocked()
			delete(r.queues, q)
		}
	}
	r.addLocked(placed)
	return nil
}

// Range returns the offset of the oldest message in q, and the offset that the next message in q will get. The two
// offsets are equal if q is empty.
func (r *Reader) Range(ctx context.Context, q Queue) (first, end int64, err error) {
	q = r.cfg.cluster.fullQueue(q)
	if err := r.start(ctx); err != nil {
		return 0, 0, err
	}
	if first, err = r.s.minOffset(ctx, q); err != nil {
		return 0, 0, err
	}
	end, err = r.s.maxOffset(ctx, q)
	return first, end, err
}

// Commit stores the reader's position in each queue as the progress of the group set by [ReadGroup]. A Reader or
// Consumer of that group that starts at [Committed] continues from these positions.
func (r *Reader) Commit(ctx context.Context) error {
	positions := map[Queue]int64{}
	r.mu.Lock()
	for q, rq := range r.queues {
		if rq.position >= 0 {
			positions[q] = rq.position
		}
	}
	r.mu.Unlock()
	queues := slices.Collect(maps.Keys(positions))
	errs := make([]error, len(queues))
	parallel.Each(maxParallelCalls, queues, func(i int, q Queue) { errs[i] = r.commitQueue(ctx, q, positions[q]) })
	return errors.Join(errs...)
}

// commitQueue stores offset as the consumer group's progress in the queue q.
func (r *Reader) commitQueue(ctx context.Context, q Queue, offset int64) error {
	err := r.s.commit(ctx, r.cfg.group, q, offset)
	if !errors.Is(err, CodeGroupNotExist) {
		return err
	}
	// The consumer group does not exist at this broker. A broker creates a group when it gets the group's first pull,
	// and this reader may not have sent any, for example with UntilEnd and an empty queue. Send one short pull to
	// create the group, and then store the offset again.
	pullCtx, cancel := context.WithTimeout(ctx, r.s.cfg.callTimeout)
	defer cancel()
	cfg := r.cfg.pull
	cfg.hold = time.Millisecond
	req := &pullRequest{queue: q, group: r.cfg.group, offset: offset, commit: -1, inline: true, subscription: r.subscription}
	if _, failed := r.s.pull(pullCtx, &cfg, req); failed != nil {
		return err
	}
	return r.s.commit(ctx, r.cfg.group, q, offset)
}
