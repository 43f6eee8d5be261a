// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openBatches implements the option [Linger]: it collects messages into batches, and sends each batch when it is full
// or has waited long enough. It corresponds to RocketMQ's class ProduceAccumulator.
//
// A producer without Linger has a nil *openBatches, on which only sendAll and close may be called.
type openBatches struct {
	p *Producer

	mu    sync.Mutex
	byKey map[batchKey]*openBatch
	// closing is true once Producer.Close has been called. A batch then no longer waits for more messages.
	closing bool
}

// openBatch is a batch that accepts messages until it is sent.
type openBatch struct {
	part  batchPart
	size  int
	timer *time.Timer

	*lingering      // the messages of the batch; nil after the batch has been sent
	awaited    bool // whether a call of Send waits for this batch and will read its results

	// done is closed when the fields below are set.
	done    chan struct{}
	results []SendResult
	errs    []*Error // the error of each message; the slice is nil if no request has failed
}

// lingering holds the messages of a batch that the option Linger is collecting (an openBatch). After that batch has
// been sent, another batch reuses this memory.
type lingering struct {
	copies   []Message
	encoded  batchMemory // the messages as the body of a request; the bodies of the copies point into it
	messages []*Message
	calls    []lingeringCall

	// resultBuffer has room for the result of each message in the batch.
	//
	// A later batch reuses the buffer only if all messages came from SendAsync. A caller of the blocking Send reads its
	// result on its own goroutine, and may not have done so yet when the later batch is sent.
	resultBuffer []SendResult
}

var lingerings = sync.Pool{New: func() any { return new(lingering) }}

// lingeringCall is a call of SendAsync that waits for its result while its message is in a batch. The producer collects
// such batches if the option Linger is set.
type lingeringCall struct {
	call  asyncCall
	index int
	// unwatch stops watching the context of the send. It is nil if the context can never be canceled.
	//
	// If unwatch returns false, the context has already ended, and the application's callback gets the context's error.
	// The batch must then not report a second result.
	unwatch func() bool
}

// keep adds a deep copy of m to the messages of the batch, and returns the copy's index in l.copies.
func (l *lingering) keep(m *Message) int {
	i := len(l.copies)
	l.copies = append(l.copies, *m)
	own := &l.copies[i]
	own.Body = l.encoded.add(m, time.Now())
	own.Keys = slices.Clone(m.Keys)
	own.Properties = maps.Clone(m.Properties)
	return i
}

func (l *lingering) release() {
	if cap(l.encoded.body) > maxPooledBytes {
		return
	}
	*l = lingering{
		copies:       emptied(l.copies),
		encoded:      l.encoded.emptied(),
		messages:     emptied(l.messages),
		calls:        emptied(l.calls),
		resultBuffer: emptied(l.resultBuffer),
	}
	lingerings.Put(l)
}

// emptied zeroes the elements of s, and returns s with length 0 so that its memory can be reused.
func emptied[T any](s []T) []T {
	clear(s)
	return s[:0]
}

// add appends a copy of m to a batch, and returns the batch and the index of the copy in it.
//
// SendAsync passes its call in c, and the batch reports the result to that call. Send passes a nil c, and gets the
// result from openBatch.wait.
//
// If a sharding key or the SelectQueue function chooses the queue, add may block while it requests the topic's route.
func (o *openBatches) add(ctx context.Context, m *Message, c *asyncCall) (*openBatch, int, *Error) {
	if err := ctx.Err(); err != nil {
		return nil, 0, wrap(opSend(m), "", err)
	}
	var deadline time.Time
	if o.p.cfg.selectsQueue(m) {
		deadline = time.Now().Add(o.p.cfg.sendTimeout)
	}
	key, err := o.p.keyOf(ctx, deadline, m)
	if err != nil {
		return nil, 0, err
	}
	key.noWait = m.NoWait
	size := itemBytes(m)
	o.mu.Lock()
	defer o.mu.Unlock()
	b := o.byKey[key]
	if b != nil && b.size+size > o.p.cfg.lingerBytes {
		o.sendLocked(b)
		b = nil
	}
	if b == nil {
		b = &openBatch{part: batchPart{batchKey: key}, done: make(chan struct{}), lingering: lingerings.Get().(*lingering)}
		// Make Close wait for this batch. Adding to the WaitGroup is safe even while Close is waiting on it: the
		// calling send is counted in it too, so the counter cannot be 0.
		o.p.sends.Add(1)
		// Give the closure a copy of b. Capturing b itself would move that variable to the heap, which costs an
		// allocation for each message and not only for each batch.
		opened := b
		b.timer = time.AfterFunc(o.p.cfg.linger, func() { o.send(opened) })
		o.byKey[key] = b
	}
	// Copy m, because a canceled send returns at once. The application may then reuse m while the batch is still
	// waiting.
	i := b.keep(m)
	b.size += size
	if c == nil {
		b.awaited = true
	} else {
		b.calls = append(b.calls, lingeringCall{call: *c, index: i, unwatch: o.watch(b, *c)})
	}
	b.part.messages = append(b.part.messages, i)
	if b.size >= o.p.cfg.lingerBytes || o.closing {
		o.sendLocked(b)
	}
	return b, i, nil
}

// watch arranges for the callback in c to get an error as soon as c.ctx ends. It returns the stop function of
// context.AfterFunc, which ends the watching. It returns nil if the context can never be canceled.
func (o *openBatches) watch(b *openBatch, c asyncCall) (unwatch func() bool) {
	if c.ctx.Done() == nil {
		return nil
	}
	return context.AfterFunc(c.ctx, func() { o.p.complete(c, SendResult{}, b.abandoned(c.ctx)) })
}

// send starts to send the batch b. It does nothing if the sending of b has already started.
func (o *openBatches) send(b *openBatch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byKey[b.part.batchKey] == b {
		o.sendLocked(b)
	}
}

// sendAll starts to send all open batches now, without waiting for more messages.
func (o *openBatches) sendAll() {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.byKey {
		o.sendLocked(b)
	}
}

// close starts to send all open batches now. A send that is already in progress may still add its message afterwards.
// That message is then sent at once.
func (o *openBatches) close() {
	if o == nil {
		return
	}
	o.mu.Lock()
	o.closing = true
	o.mu.Unlock()
	o.sendAll()
}

// sendLocked removes b from the batches that accept more messages, and sends it in a new goroutine.
func (o *openBatches) sendLocked(b *openBatch) {
	delete(o.byKey, b.part.batchKey)
	b.timer.Stop()
	go b.send(o.p)
}

// send sends the messages of b to the brokers, and reports each result to the Send or SendAsync call that added the
// message. No message may be added to b any more.
func (b *openBatch) send(p *Producer) {
	defer p.sends.Done()
	for i := range b.copies {
		b.messages = append(b.messages, &b.copies[i])
	}
	b.resultBuffer = slices.Grow(b.resultBuffer, len(b.copies))[:len(b.copies)]
	if b.results = b.resultBuffer; b.awaited {
		b.resultBuffer = nil
	}
	b.sendOrHalve(p, time.Now().Add(p.cfg.sendTimeout), b.part.messages)
	close(b.done)
	var buffer [16]finishedCall
	for calls := range slices.Chunk(b.calls, len(buffer)) {
		finished := buffer[:0]
		for _, c := range calls {
			if c.unwatch == nil || c.unwatch() {
				res, err := b.result(c.index)
				finished = append(finished, finishedCall{c.call, res, err})
			}
		}
		p.completeAll(finished)
	}
	b.release()
	b.lingering = nil
}

// sendOrHalve sends the messages with the given indexes, and sets their results and errors.
//
// A broker refuses a whole batch if one message is illegal, or if the batch exceeds the broker's size limit.
// sendOrHalve then splits the batch in two and calls itself for each half, so that in the end only the bad messages
// fail.
func (b *openBatch) sendOrHalve(p *Producer, deadline time.Time, indexes []int) {
	part := batchPart{batchKey: b.part.batchKey, messages: indexes}
	if len(indexes) == len(b.messages) {
		part.encoded = &b.encoded
	}
	weak, err := p.sendPart(context.Background(), deadline, part, b.messages, b.results)
	if err == nil {
		return
	}
	if b.errs == nil {
		b.errs = make([]*Error, len(b.results))
	}
	// Split the batch if the broker has refused it as illegal or too large. Brokers report a batch that is too large
	// with the general code SYSTEM_ERROR. Do not resend a batch that may have been stored.
	halve := len(indexes) > 1 && !err.MaybeStored && (err.Code == CodeMessageIllegal || err.Code == Code(protocol.SystemError))
	var again []int
	for _, i := range indexes {
		switch res := &b.results[i]; {
		case res.Stored() && !slices.Contains(weak, i):
			// One batch can take several requests, and some of them can succeed while another fails. This message was
			// in a request that succeeded, so do not report the batch's error for it.

		case halve && !res.Stored():
			again = append(again, i)
		default:
			b.errs[i] = err
		}
	}
	for half := range slices.Chunk(again, max((len(again)+1)/2, 1)) {
		b.sendOrHalve(p, deadline, half)
	}
}

// wait blocks until message i has a result or ctx ends.
func (b *openBatch) wait(ctx context.Context, i int) (SendResult, error) {
	select {
	case <-b.done:
		return b.result(i)
	case <-ctx.Done():
		return SendResult{}, b.abandoned(ctx)
	}
}

// abandoned returns the error for a send whose context ended before its batch had a result. The error has MaybeStored
// set, because the message is still sent with the batch.
func (b *openBatch) abandoned(ctx context.Context) error {
	err := wrap(opSend(&Message{Topic: b.part.topic}), "", ctx.Err())
	err.MaybeStored = true
	return err
}

// result returns the result of message i of a batch that has been sent.
func (b *openBatch) result(i int) (SendResult, error) {
	res := b.results[i]
	if b.errs == nil || b.errs[i] == nil {
		return res, nil
	}
	err := *b.errs[i]
	if err.Result != nil {
		err.Result = new(res)
	}
	return res, &err
}
