// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	maxResponse = 1 << 20               // bytes of messages after which a pop reads no further queue
	maxScan     = 20 * time.Millisecond // time after which a pop stops passing over messages in a queue that its filter does not match

	maxContention = 250 * time.Millisecond // see lockReading
)

// taking is an attempt to take messages for a pop.
type taking struct {
	*Service
	*request
	demand
	broker     Broker
	result     protocol.PopResult
	unfinished bool // see outcome
	noMemory   bool // a message did not fit into request.memory
	allowed    int  // messages in the response: request.limit, or fewer
	share      int  // see portion
	byKey      bool // see request.ordersByKey
	tookFIFO   bool // the last read without order has found a FIFO message
	*buffers

	grant permit.Grant
	// retryAfter is not 0 if a queue has held messages back, for example during a cut-over of consumer lanes.
	retryAfter time.Duration
	// taken is what the response has from the topic and from each of its retry topics. The index is a protocol.RetryMark.
	taken [protocol.RetriedV2 + 1]struct{ messages, bytes int }
}

// buffers is the memory that an attempt reads into.
type buffers struct {
	body, records []byte
	offsets       []int64
}

var bufferPool = sync.Pool{New: func() any { return new(buffers) }}

func (b *buffers) release() {
	if b.body = b.body[:0]; cap(b.body)+cap(b.records) <= 2*maxResponse {
		bufferPool.Put(b)
	}
}

// take tries to take messages. The pop is answered when their leases are committed, so that its handles are valid at every later master.
func (s *Service) take(p *poll, c settings, grant permit.Grant, part portion) outcome {
	if part.reserved > 0 {
		defer p.worker.Settle(part.reserved)
	}
	if err := s.admitPop(); err != nil {
		p.end(err)
		return answered
	}
	now := s.d.Now()
	t := &taking{Service: s, request: p.request, broker: s.d.Broker(), buffers: bufferPool.Get().(*buffers),
		demand: demand{ordered: p.ordered, attempt: p.attempt, retries: c.group.RetryLimit(), popTime: now, visibleAt: now + p.invisible,
			worker: p.worker}}
	defer t.buffers.release()
	t.result.PopTime, t.result.InvisibleTime = now, p.invisible
	t.result.ReviveQueue = p.reviveQueue()
	t.grant = grant
	t.allowed, t.share = part.most, part.share
	if grant.Verdict == permit.Limited {
		p.pause = grant.RetryAfter
	}
	var repeated *queue
	if t.byKey = p.ordersByKey(c); t.byKey {
		t.demand.attempt = "" // the id stands for one key, not for all leases of the queue
	}
	if t.byKey || p.repeats {
		repeated = s.repeatedIn(p.request, t.byKey)
	}
	// A pop that is held back visits its queues, too. That starts the group in them, and counts the waiting messages.
	failed := t.takeFromAll(c, repeated)
	t.grant.Delivered(len(t.result.Messages))
	if n := len(t.result.Messages); n > 0 && n < p.limit && (p.prefetch == 0 || p.worker.Held() < p.prefetch) {
		s.polls.expect(p, false)
	} else {
		s.polls.dismiss(p)
	}
	s.saveMoved()
	p.pause = max(p.pause, t.retryAfter)
	switch {
	case len(t.result.Messages) > 0:
	case t.noMemory && p.exceedsMaxBytes(p.memory.Missing()):
		p.end(nil)
		return answered
	case t.noMemory:
		p.memory.Notify(func() { s.polls.wake(p.topic, p.group) })
		return starved
	case failed != nil:
		p.end(failed)
		return answered
	case t.unfinished:
		p.memory.Release()
		return unfinished
	default:
		if part.reserved > 0 { // For example, the queue waits for a lane.
			p.claimAt = time.Now().Add(max(p.pause, claimPause))
		}
		p.memory.Release()
		return nothing
	}
	if len(t.body) > maxResponse { // too large for the pool
		t.result.Body, t.body, t.records = t.body, nil, nil
	} else {
		t.result.Body = bytes.Clone(t.body)
	}
	s.mu.Lock()
	s.commitAndUnlock(waiterFunc(func(err error) {
		if err != nil {
			s.giveBack(p.name, t.result.Messages)
			p.end(err)
			return
		}
		t.countDelivered()
		s.traceDelivered(p.request, t.result.Messages)
		p.done(&t.result, nil)
	}))
	return answered
}

// countDelivered adds the messages of the response to the statistics. As in RocketMQ, retries count for their retry topic.
func (t *taking) countDelivered() {
	group := t.request.base()
	for mark, taken := range t.taken {
		if taken.messages > 0 {
			topic := protocol.RetryMark(mark).Topic(group, t.request.topic)
			t.d.Stats.Get(group, topic, taken.messages, taken.bytes)
		}
	}
}

// admitPop returns an error if leases would probably not be committed.
func (s *Service) admitPop() error {
	if err := s.admit(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.journal.failed != nil {
		return s.journal.failed
	}
	return s.changeableLocked()
}

// giveBack ends the leases of messages that no consumer has received.
func (s *Service) giveBack(n name, messages []protocol.PoppedMessage) {
	s.mu.Lock()
	defer s.unlock()
	for _, m := range messages {
		h := &m.Handle
		s.table.renew(s.table.get(key{name{n.group, h.StoredTopic(n.base(), n.topic)}, h.QueueID}), h.Offset, h.PopTime, renewal{uncounted: true}, s.d.Now())
	}
}

// maxCounted is the number of further queues whose messages a full response counts in Rest.
const maxCounted = 32

// takeFromAll takes messages from the sources of the pop, or if only is not nil from that queue. It returns the last error.
func (t *taking) takeFromAll(c settings, only *queue) (failed error) {
	opening, counted := make([]*readySet, 0, 3), 0
	for from := range t.sources(t.request, c) {
		switch {
		case only != nil && only.key != from.key:
			continue
		case only != nil || from.ready == nil:
		case !from.ready.opened.Load():
			if !slices.Contains(opening, from.ready) {
				opening = append(opening, from.ready)
			}
		case t.room() <= 0:
			counted++
		}
		if counted > maxCounted {
			break
		}
		if err := t.takeFrom(from); errors.Is(err, budget.ErrNoMemory) {
			t.noMemory = true
		} else if err != nil {
			failed = err // other queues may be readable
		}
	}
	for _, set := range opening {
		set.opened.Store(true)
	}
	return failed
}

// takeFrom takes messages from a queue, and adds those that remain to the result's Rest.
func (t *taking) takeFrom(from source) (err error) {
	q, cursor, leased := t.open(from.key)
	defer q.users.Add(-1)
	_, end := t.d.Store.QueueRange(from.topic, from.id)
	if cursor >= end && !leased {
		t.drained(from, cursor)
	} else if t.room() > 0 && len(t.result.Messages) < t.share {
		if err = t.lockReading(q, cursor); err == nil {
			messages := len(t.result.Messages)
			size := len(t.body)
			cursor, err = t.read(q, from)
			t.taken[from.mark].messages += len(t.result.Messages) - messages
			t.taken[from.mark].bytes += len(t.body) - size
			q.contendedSince.Store(nil)
			q.reading.Unlock()
		}
	}
	t.result.Rest += max(end-cursor, 0)
	return err
}

// lockReading locks q.reading. The pop that holds this lock may be reading from tiered storage, which can be slow. Each
// waiting pop occupies a goroutine that could serve other requests. So in that case lockReading gives up, and returns
// an error, once pops have waited for maxContention.
func (t *taking) lockReading(q *queue, cursor int64) error {
	for !q.reading.TryLock() {
		if local, _ := t.d.Store.Local().Range(q.topic, q.id); cursor >= local {
			q.reading.Lock()
			break
		}
		if since := q.contendedSince.Load(); since == nil {
			q.contendedSince.CompareAndSwap(nil, new(time.Now()))
		} else if time.Since(*since) > maxContention {
			return unreadable(q.key, cursor, protocol.ErrTierFetching)
		}
		time.Sleep(time.Millisecond)
	}
	return nil
}

// open returns the state of the group in a queue, its cursor, and whether it may have messages to deliver again. The caller
// decrements q.users.
func (t *taking) open(k key) (q *queue, cursor int64, leased bool) {
	t.mu.Lock()
	if q = t.currentLocked(k); q == nil {
		t.unlock()
		initial := t.initial(k, t.initMode, t.choseEnd)
		t.mu.Lock()
		q = t.openLocked(k, initial)
	}
	defer t.unlock()
	q.observe(t.request)
	q.usedAt = t.popTime
	q.users.Add(1)
	return q, q.cursor, q.leases.count > 0 && (q.ordered || t.demand.ordered)
}

// room returns how many more messages the response can have.
func (t *taking) room() int {
	if len(t.body) >= maxResponse || t.noMemory {
		return 0
	}
	return t.allowed - len(t.result.Messages)
}

// overflows reports whether more bytes of records must wait for the next pop, because the response has some already
// and would not fit into a frame.
func overflows(taken, more int) bool { return taken > 0 && taken+more > protocol.MaxBody }

// spareLocked returns how many more messages of a queue may be in flight.
func (s *Service) spareLocked(q *queue) int {
	cfg := s.d.Config()
	spare := min(cfg.MaxInFlight-s.table.inFlight, cfg.MaxInFlightPerTopic-q.of.inFlight)
	if cfg.LimitQueue {
		spare = min(spare, cfg.MaxInFlightPerQueue-q.leases.count)
	}
	return spare
}

// read reads messages and leases them. It returns the cursor. q.reading is held, so no other pop moves the cursor.
func (t *taking) read(q *queue, from source) (cursor int64, err error) {
	if wait := t.grant.Recheck(); wait > 0 { // not even the messages of an ordered queue are delivered again
		t.retryAfter = wait
		t.mu.Lock()
		defer t.mu.Unlock()
		return q.cursor, nil
	}
	if t.byKey {
		return t.readByKey(q, from)
	}
	var again []lease
	var fresh bool
	t.mu.Lock()
	if t.unfinished = t.unfinished || q.dropped; !q.dropped {
		again, fresh = t.table.plan(q, &t.demand, t.room(), t.d.Now())
	}
	cursor, count := q.cursor, min(t.room(), t.spareLocked(q))
	t.unlock()
	switch {
	case len(again) > 0:
		return cursor, t.readAgain(q, from, again)
	case !fresh || count <= 0:
		return cursor, nil
	case t.demand.ordered && t.demand.retries <= 0:
		count = 1 // the first attempt is the last, which a message has only as the first of its queue: see table.plan
	}
	next, err := t.readFresh(from, cursor, count)
	if next == cursor {
		return cursor, err
	}
	t.offsets = t.offsets[:0]
	t.tookFIFO = false
	messages := len(t.result.Messages)
	size := len(t.body)
	for rest := t.records; len(rest) > 0 && err == nil; {
		rest, err = t.add(from, rest, cursor)
	}
	t.mu.Lock()
	defer t.unlock()
	if err != nil || t.currentLocked(q.key) != q { // a reset, or the topic was deleted
		t.result.Messages, t.body, t.unfinished = t.result.Messages[:messages], t.body[:size], true
		return cursor, err
	}
	if t.tookFIFO {
		q.seen.tookFIFO = t.popTime
	}
	t.table.take(q, &t.demand, t.offsets, next)
	t.publishLocked(q)
	t.pulledLocked(q, t.popTime)
	return next, nil
}

// readFresh reads up to count messages from the cursor on into t.records. It returns the offset behind those that it has read or passed over.
func (t *taking) readFresh(from source, cursor int64, count int) (next int64, err error) {
	r := store.ReadRequest{Topic: from.topic, QueueID: from.id, Offset: cursor, MaxCount: count, Filter: t.filterFor(from), FilterTime: maxScan, Memory: t.memory}
	for began := time.Now(); ; {
		var res store.ReadResult
		var wait time.Duration
		t.records, res, wait = t.grant.Read(t.records[:0], &r)
		t.retryAfter = max(t.retryAfter, wait)
		t.skipPurgedRetries(from, 0)
		switch {
		case res.Status == store.Unreadable:
			return r.Offset, unreadable(from.key, r.Offset, res.Err)
		case res.Next <= r.Offset: // also at a new master whose last messages are not readable yet
			return r.Offset, nil
		case overflows(len(t.body), len(t.records)):
			t.records = t.records[:0]
			t.unfinished = true
			return r.Offset, nil
		case res.Status == store.Found || res.Next >= res.Max:
			return res.Next, nil
		case time.Since(began) >= maxScan:
			t.unfinished = true
			return res.Next, nil
		}
		r.Offset = res.Next
	}
}

func unreadable(k key, offset int64, err error) error {
	return fmt.Errorf("read topic %s, queue %d, offset %d: %w", k.topic, k.id, offset, err)
}

// readOne appends the record at an offset to dst, or nothing if the store does not have the message any more.
func (s *Service) readOne(dst []byte, k key, offset int64) ([]byte, error) {
	return readReserved(s.d.Store, dst, k, offset, nil)
}

// readReserved is readOne, and adds the record to memory first.
func readReserved(st *store.Store, dst []byte, k key, offset int64, memory *budget.Reservation) ([]byte, error) {
	read, res := st.Read(dst, &store.ReadRequest{Topic: k.topic, QueueID: k.id, Offset: offset, MaxCount: 1, Inspection: true, Memory: memory})
	switch {
	case res.Status == store.Unreadable:
		return dst, unreadable(k, offset, res.Err)
	case offset >= res.Max && offset < st.NextOffset(k.topic, k.id):
		return dst, protocol.Errorf(protocol.ServiceNotAvailable, "the messages of the last master are not confirmed yet")
	case res.Status != store.Found || !isAt(read[len(dst):], k, offset): // a read passes over missing messages
		return read[:len(dst)], nil
	}
	return read, nil
}

func isAt(record []byte, k key, offset int64) bool {
	var r message.Record
	_, err := message.DecodeRecord(record, &r, false)
	return err == nil && offsetOf(&r, k.topic) == offset
}

// readAgain delivers the messages of an ordered queue again.
func (t *taking) readAgain(q *queue, from source, planned []lease) (err error) {
	var again, gone []lease
	t.records = t.records[:0]
	for _, l := range planned {
		size := len(t.records)
		if size+len(t.body) >= maxResponse {
			break
		}
		t.records, err = readReserved(t.d.Store, t.records, from.key, l.offset, t.memory)
		if len(again) > 0 && errors.Is(err, budget.ErrNoMemory) {
			break
		}
		if err != nil {
			return err
		}
		if overflows(len(t.body)+size, len(t.records)-size) {
			t.records = t.records[:size]
			break
		}
		t.skipPurgedRetries(from, size)
		if len(t.records) == size {
			gone = append(gone, l)
		} else {
			again = append(again, l)
		}
	}
	t.mu.Lock()
	taken := t.currentLocked(q.key) == q
	if taken {
		for _, l := range gone {
			t.table.finish(q, l)
		}
		taken = len(again) > 0 && t.table.retake(q, &t.demand, again, t.d.Now())
		t.publishLocked(q)
	}
	t.unlock()
	if !taken {
		t.unfinished = true
		return nil
	}
	rest := t.records
	for _, l := range again {
		if rest, err = t.add(from, rest, again[0].offset); err != nil {
			return err
		}
		t.result.Messages[len(t.result.Messages)-1].Redeliveries = l.redeliveries
	}
	return nil
}

// add adds the first of some records to the result, and returns the others. start is where the pop began to read.
func (t *taking) add(from source, records []byte, start int64) (rest []byte, err error) {
	var r message.Record
	size, err := message.DecodeRecord(records, &r, false)
	if err != nil {
		return nil, unreadable(from.key, start, err)
	}
	h := protocol.ReceiptHandle{StartOffset: start, PopTime: t.popTime, InvisibleTime: t.invisible, ReviveQueue: t.result.ReviveQueue,
		Retry: from.mark, Broker: t.broker.Name, QueueID: from.id, Offset: offsetOf(&r, from.topic), PhysicalOffset: -1}
	if h.Offset < start {
		return nil, unreadable(from.key, start, fmt.Errorf("the message at physical offset %d does not name its offset in the queue", r.PhysicalOffset))
	}
	t.tookFIFO = t.tookFIFO || (!t.demand.ordered && isFIFO(&r))
	// The clients that need stored topics take every retry topic for one with the mark RetriedV1.
	unchanged := from.mark == protocol.NotRetried || (from.mark == protocol.RetriedV1 && t.storedTopics)
	changed := !unchanged && asOriginal(&r, t.topic, h)
	// Clients and proxies compare the count with the limit of their own group.
	if r.ReconsumeTimes > 0 && protocol.IsDeadLetterTopic(from.topic) {
		r.ReconsumeTimes = 0
		changed = true
	}
	if changed {
		t.body = message.AppendRecord(t.body, &r)
	} else {
		t.body = append(t.body, records[:size]...)
	}
	h.PhysicalOffset = r.PhysicalOffset
	t.offsets = append(t.offsets, h.Offset)
	t.result.Messages = append(slices.Grow(t.result.Messages, t.room()), protocol.PoppedMessage{Handle: h})
	return records[size:], nil
}

// asOriginal gives a message from a retry topic its original topic, and its handle as a property. It returns false if there is no room
// for the property. Then clients build the handle from the response, as for other messages.
func asOriginal(r *message.Record, topic string, h protocol.ReceiptHandle) bool {
	m := store.Message{Properties: message.AppendProperty(message.NormalizeProperties(nil, r.Properties, message.PropPopCK), message.PropPopCK, h.String())}
	if redelivery.Fit(&m, message.MaxProperties) != nil {
		return false
	}
	r.Topic, r.Properties, r.Magic = []byte(topic), m.Properties, 0
	return true
}

// offsetOf returns the offset of a message in the topic from which it was read, or -1. In an LMQ that is not the offset in the record.
func offsetOf(r *message.Record, topic string) int64 {
	if string(r.Topic) == topic || !protocol.IsLMQ(topic) {
		return r.QueueOffset
	}
	return message.OffsetInLMQ(r.Properties, topic)
}
