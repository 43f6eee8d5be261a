// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SendBatch sends several messages in as few requests as possible, and blocks until brokers have stored them. It
// returns one result per message, in the same order. It refuses delayed messages.
//
// # Errors
//
// If a request fails, SendBatch returns the error of that request. Other requests may have succeeded, so check each
// result with [SendResult.Stored]. Messages that were not stored have a zero result. If SendBatch fails before its
// first request, for example because a message is invalid, the slice of results can be nil.
//
// If the error wraps [ErrNotDurable], all messages are stored, but some were not flushed to disk or not replicated in
// time.
//
// # Which messages share a request
//
// Messages with the same topic and sharding key share a request, and are stored consecutively in one queue. The
// messages of a topic that have no sharding key share a request too.
//
// A request is split into several in two cases:
//   - It would exceed [MaxMessageBytes].
//   - Its messages have no sharding key, and their topic deduplicates by [Message.Keys]. The keys then determine the
//     broker group of each message, and each broker group needs its own request.
//
// If messages without a sharding key need several requests, each request may go to a different queue.
//
// [Message.NoWait] takes effect only if all messages of a request set it.
func (p *Producer) SendBatch(ctx context.Context, batch []*Message) ([]SendResult, error) {
	const op = "send batch"
	if len(batch) == 0 {
		return nil, invalid(op, errors.New("the batch is empty"))
	}
	for i, m := range batch {
		if err := p.cfg.checkBatched(m); err != nil {
			return nil, invalid(op, fmt.Errorf("message %d of the batch: %w", i, err))
		}
	}
	end, err := p.beginSend(op)
	if err != nil {
		return nil, err
	}
	defer end()
	if len(p.cfg.tracers) == 0 {
		return p.sendBatch(ctx, batch)
	}
	traced, contexts := make([]*Message, len(batch)), make([]context.Context, len(batch))
	for i, m := range batch {
		contexts[i], traced[i] = p.cfg.tracers.sendStart(ctx, m)
	}
	results, err := p.sendBatch(ctx, traced)
	for i, m := range traced {
		var res SendResult
		failed := err
		if i < len(results) && results[i].Stored() {
			res = results[i]
			if !errors.Is(err, ErrNotDurable) {
				failed = nil
			}
		}
		p.cfg.tracers.sendEnd(contexts[i], m, res, failed)
	}
	return results, err
}

func (p *Producer) sendBatch(ctx context.Context, batch []*Message) ([]SendResult, error) {
	deadline := time.Now().Add(p.cfg.sendTimeout)
	parts, failed := p.split(ctx, deadline, batch)
	if failed != nil {
		return nil, failed
	}
	results := make([]SendResult, len(batch))
	if len(parts) == 1 {
		_, failed := p.sendPart(ctx, deadline, parts[0], batch, results)
		return results, asError(failed)
	}
	errs := make([]*Error, len(parts))
	parallel.Each(maxParallelCalls, parts, func(i int, part batchPart) {
		_, errs[i] = p.sendPart(ctx, deadline, part, batch, results)
	})
	return results, joinBatchErrors(errs)
}

// joinBatchErrors combines the errors of a batch that was sent in several requests. The result matches ErrNotDurable
// only if the messages of all requests were stored.
func joinBatchErrors(parts []*Error) error {
	var failed, notDurable []error
	for _, err := range parts {
		switch {
		case err == nil:
		case err.Result != nil:
			notDurable = append(notDurable, err)
		case err.MaybeStored:
			// This request may have stored its messages, and the application must learn that resending can create
			// duplicates. So put the error first, where errors.As finds it.
			failed = slices.Insert(failed, 0, error(err))
		default:
			failed = append(failed, err)
		}
	}
	if len(failed) > 0 {
		// Some requests have failed, so leave out any ErrNotDurable of the other requests. An application that sees
		// ErrNotDurable does not resend anything.
		return errors.Join(failed...)
	}
	return errors.Join(notDurable...)
}

// batchPart lists the messages of a batch that may share a request, because they have the same topic and queue.
type batchPart struct {
	batchKey
	messages []int // indexes in the batch
	// home is the broker group that must receive these messages, or "" if none is chosen yet. It is used only if the
	// topic drops duplicates. A duplicate must go to the broker group that has stored the original, because no other
	// group can recognize it.
	home string
	// encoded holds all of these messages if the option Linger has already encoded them, and is nil otherwise.
	encoded *batchMemory
}

// batchKey is what messages must have in common to be sent in one request.
type batchKey struct {
	topic string
	queue Queue // the zero Queue if the messages may go to any queue
	// noWait keeps messages with Message.NoWait in a batch of their own. In a mixed batch, they would have to wait for
	// the disk too.
	//
	// Only the batches that the producer collects itself (option Linger) use this field. SendBatch leaves it false, and
	// so does not split the application's batch by NoWait.
	noWait bool
}

// split divides a batch into parts, one for each combination of topic and queue. Within a part, the messages keep their
// order. There is no order between parts, because Producer.sendBatch sends them in parallel.
func (p *Producer) split(ctx context.Context, deadline time.Time, batch []*Message) ([]batchPart, *Error) {
	var parts []batchPart
	index := map[batchKey]int{}
	at := -1 // index in parts of the batchPart to which the previous message was added
	for i, m := range batch {
		key, err := p.keyOf(ctx, deadline, m)
		if err != nil {
			return nil, err
		}
		if at < 0 || parts[at].batchKey != key {
			found := false
			if at, found = index[key]; !found {
				at = len(parts)
				index[key] = at
				parts = append(parts, batchPart{batchKey: key, messages: make([]int, 0, len(batch)-i)})
			}
		}
		parts[at].messages = append(parts[at].messages, i)
	}
	return parts, nil
}

func (p *Producer) keyOf(ctx context.Context, deadline time.Time, m *Message) (batchKey, *Error) {
	key := batchKey{topic: m.Topic}
	if !p.cfg.selectsQueue(m) {
		return key, nil
	}
	r, err := p.route(ctx, deadline, p.cfg.cluster.fullName(m.Topic))
	if err == nil {
		key.queue, err = p.selectQueue(m, r)
	}
	return key, err
}

// sendPart sends one part of a batch: the message batch[i] for each index i in part.messages. It stores the result for
// batch[i] in results[i].
//
// The messages may need several requests. sendPart stops at the first request that fails, so that later messages do not
// overtake the failed ones. ErrNotDurable does not stop it, because those messages are stored.
// weak lists their indexes.
func (p *Producer) sendPart(
	ctx context.Context, deadline time.Time, part batchPart, batch []*Message, results []SendResult,
) (weak []int, _ *Error) {
	r, failed := p.route(ctx, deadline, p.cfg.cluster.fullName(part.topic))
	if failed != nil {
		return nil, failed
	}
	var notDurable *Error
	for _, part := range p.splitByHome(r, part, batch) {
		for left := part.messages; len(left) > 0; {
			o, n, err := p.cfg.nextRequest(part, batch, left)
			if err != nil {
				return weak, invalid("send batch", err)
			}
			o.home = part.home
			res, failed := p.send(ctx, deadline, o, part.queue)
			o.release()
			if failed != nil && failed.Result == nil {
				return weak, failed
			}
			setResults(results, left[:n], res)
			setPlaces(results, left[:n], o.places)
			if failed != nil {
				failed.Result = &results[left[0]]
				notDurable = failed
				weak = append(weak, left[:n]...)
			}
			left = left[n:]
		}
	}
	return weak, notDurable
}

// nextRequest returns the request for the first of the remaining messages of a part, and how many it contains.
func (c *producerConfig) nextRequest(part batchPart, batch []*Message, remaining []int) (*outgoing, int, error) {
	if part.encoded != nil && len(remaining) > 1 { // Linger's limit is at most MaxMessageBytes, so all messages fit.
		return c.batchRequest(part.encoded, batch, remaining, time.Now()), len(remaining), nil
	}
	return c.outgoingBatch(batch, remaining, time.Now())
}

// outgoingBatch encodes the next request of a batch. remaining lists the unsent messages, as indexes into batch. The
// caller must have validated these messages.
//
// The request contains the first n of the remaining messages: as many as fit into MaxMessageBytes, but at least one.
func (c *producerConfig) outgoingBatch(batch []*Message, remaining []int, now time.Time) (o *outgoing, n int, err error) {
	size := 0
	for _, i := range remaining {
		item := itemBytes(batch[i])
		if n > 0 && size+item > c.maxBytes {
			break
		}
		size += item
		n++
	}
	first := batch[remaining[0]]
	if n == 1 {
		// Encode a single message as an ordinary send and not as a batch.
		o, err = c.outgoing(first, now)
		return o, 1, err
	}
	mem := batchMemories.Get().(*batchMemory)
	*mem = mem.emptied()
	mem.body = slices.Grow(mem.body, size)
	for _, i := range remaining[:n] {
		mem.add(batch[i], now)
	}
	o = c.batchRequest(mem, batch, remaining[:n], now)
	o.memory = mem
	return o, n, nil
}

// batchRequest returns the request for the messages with the given indexes in batch, which are encoded in mem.
func (c *producerConfig) batchRequest(mem *batchMemory, batch []*Message, indexes []int, now time.Time) *outgoing {
	o := &outgoing{
		topic: c.cluster.fullName(batch[indexes[0]].Topic),
		code:  protocol.SendBatchMessage,
		id:    string(mem.ids),
		body:  mem.body,
	}
	if c.traceTopic != "" {
		for at, id := range strings.Split(o.id, ",") {
			o.events = append(o.events, sendEvent(batch[indexes[at]], id))
		}
	}
	waits := slices.ContainsFunc(indexes, func(i int) bool { return !batch[i].NoWait })
	o.header = c.header(o.topic, now)
	o.header.Batch = true
	o.header.Properties = appendProperties(nil, &Message{NoWait: !waits}, message.NewUniqueID())
	return o
}

// itemOverhead is the size of a message in an encoded batch, without its body and its properties.
const itemOverhead = 22

// itemBytes returns the approximate size of m in an encoded batch.
func itemBytes(m *Message) int {
	return itemOverhead + len(m.Body) + propertyBytes(m)
}

// batchMemory is the memory in which a batch is encoded.
type batchMemory struct{ body, ids, properties []byte }

// emptied returns the same memory without any messages.
func (b *batchMemory) emptied() batchMemory {
	return batchMemory{body: b.body[:0], ids: b.ids[:0], properties: b.properties[:0]}
}

// add appends a valid message to the batch, with a new id. It returns the copy of the message's body.
func (b *batchMemory) add(m *Message, now time.Time) []byte {
	if len(b.ids) > 0 {
		b.ids = append(b.ids, ',')
	}
	begin := len(b.ids)
	b.ids = message.AppendUniqueIDAt(b.ids, now)
	b.properties = appendProperties(b.properties[:0], m, b.ids[begin:])
	if size := itemOverhead + len(m.Body) + len(b.properties); size > cap(b.body)-len(b.body) {
		// Double the buffer. With the smaller steps of append, earlier copies would keep many old buffers alive.
		b.body = append(make([]byte, 0, max(2*len(b.body), len(b.body)+size)), b.body...)
	}
	b.body = message.AppendBatchItem(b.body, message.BatchItem{Flag: m.Flag, Body: m.Body, Properties: b.properties})
	const lengthOfProperties = 2 // the bytes between the body and the properties
	end := len(b.body) - len(b.properties) - lengthOfProperties
	return b.body[end-len(m.Body) : end : end]
}

// batchMemories holds the buffers of batches that have been sent, for reuse by later batches.
var batchMemories = sync.Pool{New: func() any { return new(batchMemory) }}

// maxPooledBytes is the capacity of the largest body buffer that is reused for later batches. Larger buffers are left
// to the garbage collector.
const maxPooledBytes = 2 << 20

// release makes the memory of a batch available to the next one. The batch must not be sent again.
func (o *outgoing) release() {
	if o.memory != nil && cap(o.memory.body) <= maxPooledBytes {
		batchMemories.Put(o.memory)
	}
	o.memory, o.body = nil, nil
}

// checkBatched returns an error if m cannot be part of a batch.
func (c *producerConfig) checkBatched(m *Message) error {
	if err := c.checkMessage(m); err != nil {
		return err
	}
	switch {
	case !m.Delivery.Immediate():
		return errors.New("delayed messages cannot be sent in a batch")
	case protocol.IsRetryTopic(m.Topic):
		return errors.New("messages to a retry topic cannot be sent in a batch")
	}
	return nil
}
