// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// An inactive lane gets no messages. The master consumes in its place, and copies each unfinished message to the retry
// topic of the base. Pull consumers read that topic, and package pop forwards its messages to POP consumers.
//
// The offsets of the lane mark what is returned. They are saved after the copies, so a crash loses no message. After a
// crash between the two steps, the next master finds the copies, and does not store them again.

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// returnBatch is the maximum number of messages that are copied before the offset of the lane is saved.
	returnBatch = 512
	// searchedCopies is how many of the newest retries of a base a new master searches for copies.
	searchedCopies = 4 * returnBatch
	// returnReads limits the reads of one step, so that a long backlog does not delay the changes of other lanes.
	returnReads = 64
)

// errInFlight means that a step waits until package pop has moved the messages in flight to the lane's retry topic.
var errInFlight = errors.New("messages in flight are being moved to the retry topic of the lane")

// returnProgress is how far this master has returned the messages of a lane.
type returnProgress struct {
	// next has the offset at which each queue continues. A late commit of a member can lower the offset of the lane.
	next map[store.QueueName]int64
	// copied has the physical offsets of the messages whose copies may be ahead of the lane's saved offsets. It is nil
	// until the retry topic of the base was searched.
	copied map[int64]bool
	// dirty is true if a message was copied since the lane's Floor was stored.
	dirty bool
	// reads is how many more reads the current step may make.
	reads int
}

func (r *reconciler) progressOf(lane string) *returnProgress {
	if r.returns[lane] == nil {
		r.returns[lane] = &returnProgress{next: map[store.QueueName]int64{}}
	}
	return r.returns[lane]
}

// returnMessages returns the unfinished messages and retries of an inactive lane. If the error is nil, the lane has
// none left below the physical offset floor.
func (r *reconciler) returnMessages(e *entry) (floor int64, err error) {
	floor = r.d.Store.Released()
	if floor < e.end() {
		return 0, errors.New("the newest messages are not confirmed by the replicas")
	}
	p := r.progressOf(e.name())
	p.reads = returnReads
	topics := r.topicsOf(e.name())
	if e.returning() {
		topics = append(topics, e.Lane.Periods[len(e.Lane.Periods)-1].Topics...)
		slices.Sort(topics)
	}
	var inFlight error
	for _, q := range r.queuesOf(append(slices.Compact(topics), r.retryTopicsOf(e.name())...)) {
		err := r.returnQueue(e, q, floor)
		if errors.Is(err, errInFlight) {
			inFlight = err
		} else if err != nil {
			return 0, err
		}
	}
	if inFlight != nil {
		return 0, inFlight
	}
	if !e.returning() && !p.dirty {
		return floor, nil
	}
	next := e.clone()
	next.Lane.Floor = floor
	if err := r.d.Subgroups.Put(next.encode()); err != nil {
		return 0, err
	}
	p.dirty = false
	clear(p.next)
	clear(p.copied)
	return floor, nil
}

// returnQueue returns the unfinished messages of a lane in one queue that lie below the physical offset floor.
func (r *reconciler) returnQueue(e *entry, q store.QueueName, floor int64) error {
	lane := e.name()
	p := r.progressOf(lane)
	idle, err := r.d.Pop().EndLeases(lane, q.Topic, q.QueueID)
	if err != nil {
		return err
	}
	if !idle {
		return errInFlight
	}
	r.d.Offsets.TakeReset([]byte(q.Topic), []byte(lane), q.QueueID) // no member will follow a reset
	next, err := r.nextOffset(lane, &e.Lane, q)
	if err != nil {
		return err
	}
	next = max(next, p.next[q])
	end, err := r.d.Subgroups.StartOffset(q.Topic, q.QueueID, floor)
	if err != nil {
		return err
	}
	mayOwn := (e.returning() || !split.Divides(q.Topic)) && r.d.Groups.Exists(e.base())
	for mayOwn && next < end {
		if p.reads == 0 {
			return errMore
		}
		p.reads--
		next, err = r.returnBatch(e, q, next, end)
		if err != nil {
			return err
		}
		p.next[q] = next
	}
	if committed, _ := r.d.Offsets.Query(q.Topic, lane, q.QueueID); committed < end {
		r.d.Offsets.Commit(q.Topic, lane, q.QueueID, end)
	}
	return nil
}

// returnBatch copies the lane's messages of one read in the range [from, end) of a queue, and returns the next offset.
func (r *reconciler) returnBatch(e *entry, q store.QueueName, from, end int64) (next int64, err error) {
	f, lane := r.sides.Of(e.name())
	var owned store.Filter
	if protocol.IsRetryTopic(q.Topic) {
		owned = &retry.Filter{Topic: q.Topic, Group: e.name()}
	}
	data, res := r.d.Store.Read(nil, &store.ReadRequest{
		Topic:      q.Topic,
		QueueID:    q.QueueID,
		Offset:     from,
		MaxCount:   returnBatch,
		Large:      true,
		Filter:     f.Filter(lane, q.Topic, owned),
		Inspection: true,
	})
	if res.Status == store.Unreadable || res.Next <= from {
		return 0, fmt.Errorf("read queue %d of topic %s at offset %d: %s: %v", q.QueueID, q.Topic, from, res.Status, res.Err)
	}
	records, err := message.DecodeAll(data)
	if err != nil {
		return 0, err
	}
	records = slices.DeleteFunc(records, func(m message.Record) bool { return m.QueueOffset >= end })
	if topic, mark := protocol.SplitPopRetryTopic(e.name(), q.Topic); mark != protocol.NotRetried {
		records = slices.DeleteFunc(records, func(m message.Record) bool { return r.d.Pop().RetriesPurged(topic, &m) })
	}
	if !split.Divides(q.Topic) {
		records = r.retriesForBase(e, records)
	}
	next = min(res.Next, end)
	if len(records) == 0 {
		return next, nil
	}
	if err := r.copyToBase(e, records); err != nil {
		return 0, err
	}
	r.d.Offsets.Commit(q.Topic, e.name(), q.QueueID, next)
	if err := r.d.State.SaveOffsets(); err != nil {
		return 0, err
	}
	// Only the copies of the last master can still lie ahead.
	for i := range records {
		delete(r.progressOf(e.name()).copied, records[i].PhysicalOffset)
	}
	return next, nil
}

// retriesForBase removes the retries that name a topic which the base does not read, or that name no topic. The base
// may have no right to such messages, and a POP consumer would never get past them. If the broker knows no topic of the
// base yet, the base may read any topic, and dropping a retry could lose the message.
func (r *reconciler) retriesForBase(e *entry, retries []message.Record) []message.Record {
	topics := r.topicsOf(e.base())
	for _, p := range e.Lane.Periods {
		topics = append(topics, p.Topics...)
	}
	all := len(retries)
	retries = slices.DeleteFunc(retries, func(m message.Record) bool {
		origin := retry.ClaimedOrigin(r.d.Topics, string(m.Topic), redelivery.Origin(&m))
		// A client may send a retry to a broker that lacks its topic. The base has no offset in that topic here.
		unread := len(topics) > 0 && r.d.Topics.Exists(origin) && !slices.Contains(topics, origin)
		return !split.Divides(origin) || unread
	})
	if len(retries) < all {
		r.d.Logger.Warn("retries of a consumer lane are not returned, because the base does not read their topics",
			"lane", e.name(), "base", e.base(), "retries", all-len(retries))
	}
	return retries
}

// copyToBase appends copies of messages to the retry topic of the base, and blocks until they are on disk.
func (r *reconciler) copyToBase(e *entry, records []message.Record) error {
	to, err := r.ensureRetryTopic(e.base())
	if err != nil {
		return err
	}
	p := r.progressOf(e.name())
	if p.copied == nil {
		if p.copied, err = r.findCopies(to); err != nil {
			return err
		}
	}
	var copies []*appending
	for i := range records {
		if p.copied[records[i].PhysicalOffset] {
			continue
		}
		m, err := r.copyOf(&records[i], e.name(), to)
		if err != nil {
			return err
		}
		copies = append(copies, &appending{message: m, original: records[i].PhysicalOffset})
	}
	var pending sync.WaitGroup
	for _, c := range copies {
		c.pending = &pending
		pending.Add(1)
		r.d.Store.Append(c.message, c)
	}
	r.d.Store.Commit()
	pending.Wait()
	p.dirty = true
	stored := 0
	for _, c := range copies {
		if c.err != nil {
			err = c.err
			continue
		}
		p.copied[c.original] = true
		stored++
	}
	r.d.Returned(stored)
	if err != nil {
		return err
	}
	return r.d.Store.Sync()
}

// ensureRetryTopic returns the retry topic of a base, and creates the topic if it is missing.
func (r *reconciler) ensureRetryTopic(base string) (string, error) {
	t := r.d.Topics.Get(protocol.RetryTopic(base))
	if t == nil {
		t = r.d.Topics.EnsureRetryIf(r.d.Groups.Exists, base, 1, false, 0)
	}
	if t == nil {
		return "", fmt.Errorf("the base group %s has no retry topic", base)
	}
	return t.TopicName, r.d.Topics.WaitDurable(t)
}

// copyOf returns the copy of a message of a lane for the retry topic to. The copy has the id and the number of attempts
// of the original. Its PreparedOffset is the physical offset of the original plus 1, as in the copies of package pop.
func (r *reconciler) copyOf(original *message.Record, lane, to string) (*store.Message, error) {
	limit := r.d.PropertyLimit()
	m, err := redelivery.Copy(original, redelivery.Target{Topic: to, StoreHost: r.d.StoreHost()}, limit)
	if err != nil {
		return nil, fmt.Errorf("copy the message at physical offset %d: %w", original.PhysicalOffset, err)
	}
	m.ReconsumeTimes = original.ReconsumeTimes
	m.PreparedOffset = original.PhysicalOffset + 1
	m.SysFlag = message.WithTransaction(m.SysFlag, 0)
	redelivery.DropLMQs(m)
	m.Properties = message.NormalizeProperties(nil, m.Properties,
		message.PropOriginGroup, message.PropFirstPopTime, message.PropPopCK, split.PropReturnedBy)
	if marked := message.AppendProperty(slices.Clip(m.Properties), split.PropReturnedBy, lane); len(marked) <= limit {
		m.Properties = marked
	}
	return m, nil
}

// findCopies returns the physical offsets of the originals of the newest messages in a retry topic.
func (r *reconciler) findCopies(topic string) (map[int64]bool, error) {
	found := map[int64]bool{}
	first, end := r.d.Store.QueueRange(topic, 0)
	from := max(first, end-searchedCopies)
	var buffer []byte
	for _, u := range r.d.Store.Entries(topic, 0, from, int(end-from)) {
		var m message.Record
		var err error
		buffer, err = r.d.Store.ReadProperties(buffer, u.PhysicalOffset, &m)
		if err != nil && !u.Filler() && !errors.Is(err, store.ErrNoMessage) {
			return nil, err
		}
		if _, returned := message.FindProperty(m.Properties, split.PropReturnedBy); returned && err == nil {
			found[m.PreparedOffset-1] = true
		}
	}
	return found, nil
}

// appending is the append of one copy. It implements store.Waiter.
type appending struct {
	store.Patient
	message  *store.Message
	original int64 // the physical offset of the copied message
	pending  *sync.WaitGroup
	err      error
}

// Appended records whether the copy is in the log. The copy need not be committed, because the record with the lane's
// new offset follows it in the log.
func (c *appending) Appended(a *store.Appended) {
	if !a.InLog() {
		c.err = fmt.Errorf("store a message in topic %s: %s: %v", c.message.Topic, a.Status, a.Err)
	}
}

func (c *appending) Flush() { c.pending.Done() }
