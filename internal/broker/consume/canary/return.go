// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// An inactive lane gets only the messages that it keeps. The master copies each unfinished message that the
// lane has not reassigned (see reassign.go) to the retry topic of the base, unless the lane has to keep it (see
// keep.go). Pull consumers read that topic, and package pop forwards its messages to POP consumers.
//
// The offsets of the lane mark what is returned. They are saved after the copies, so a crash loses no message. After a
// crash between the two steps, the next master finds the copies, and does not store them again.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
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
	next map[queueOfTopic]int64
	// copied has the physical offsets of the messages whose copies may be ahead of the lane's saved offsets. It is nil
	// until the retry topic of the base was searched.
	copied map[int64]bool
	// dirty is true if a message was copied since the lane's Floor was stored.
	dirty bool
	// reads is how many more reads the current step may make.
	reads int
}

// queueOfTopic identifies a queue, also if its topic is deleted and created again.
type queueOfTopic struct {
	store.QueueName
	since int64 // topic.Config.Since
}

func (r *reconciler) progressOf(lane string) *returnProgress {
	if r.returns[lane] == nil {
		r.returns[lane] = &returnProgress{next: map[queueOfTopic]int64{}}
	}
	return r.returns[lane]
}

// returnMessages returns the unfinished messages and retries of an inactive lane. If the error is nil or of the type
// kept, the lane has none left below the physical offset floor.
func (r *reconciler) returnMessages(e *entry) (floor int64, err error) {
	floor = r.d.Store.Released()
	topics := r.divided(r.topicsOf(e.name()), r.topicsToFinish(e))
	result := r.returnTopics(e, append(topics, r.retryTopicsOf(e.name())...), floor)
	keeps := isKept(result)
	if result != nil && !keeps {
		return 0, result
	}
	if keeps {
		floor = e.Lane.Floor
	}
	p := r.progressOf(e.name())
	finishes := !keeps && (e.returning() || p.dirty)
	if !finishes && keeps == e.Keeps {
		return floor, result
	}
	next := e.clone()
	next.Lane.Floor = floor
	next.Keeps = keeps
	if err := r.d.Subgroups.Put(next.encode()); err != nil {
		return 0, err
	}
	if !keeps {
		p.dirty = false
		clear(p.next)
		clear(p.copied)
	}
	return floor, result
}

// returnLeftTopics returns the unfinished messages of an active lane in the topics that it leaves to its base.
func (r *reconciler) returnLeftTopics(e *entry) error {
	left := e.last().Except
	if len(left) == 0 {
		return nil
	}
	retries := slices.DeleteFunc(r.retryTopicsOf(e.name()), func(topic string) bool { return !e.Lane.Leaves(topic) })
	return r.returnTopics(e, slices.Concat(left, retries), r.d.Store.Released())
}

// returnTopics calls returnQueue for all queues of some topics. A queue that has to wait does not delay the others.
func (r *reconciler) returnTopics(e *entry, topics []string, floor int64) error {
	if floor < e.end() {
		return errors.New("the newest messages are not confirmed by the replicas")
	}
	r.progressOf(e.name()).reads = returnReads
	var inFlight, keeps error
	for _, topic := range topics {
		noCopy := ""
		if split.Divides(topic) && r.d.Groups.Exists(e.base()) {
			noCopy = r.whyNoCopy(e, topic)
		}
		for _, q := range r.queuesOf([]string{topic}) {
			switch err := r.returnQueue(e, q, floor, noCopy); {
			case errors.Is(err, errInFlight):
				inFlight = err
			case isKept(err):
				keeps = cmp.Or(keeps, err)
			case err != nil:
				return err
			}
		}
	}
	return cmp.Or(inFlight, keeps)
}

// returnQueue returns the unfinished messages of a lane in one queue that lie below the physical offset floor.
// If noCopy is not "", it is the reason why the lane keeps them instead.
func (r *reconciler) returnQueue(e *entry, q store.QueueName, floor int64, noCopy string) error {
	lane := e.name()
	owned := floor // the lane has no message from here to floor
	if p := e.last(); split.Divides(q.Topic) && (!p.Open || !p.AppliesTo(q.Topic)) {
		owned = e.end()
	}
	mayOwn := owned > e.Lane.Floor && r.d.Groups.Exists(e.base())
	if mayOwn && noCopy != "" {
		unread, err := r.hasUnread(lane, q, owned)
		if err != nil {
			return err
		}
		if unread {
			return r.keeps(e, q.Topic, noCopy)
		}
	}
	idle, err := r.pop.EndLeases(lane, q.Topic, q.QueueID)
	if err != nil {
		return err
	}
	if !idle {
		return errInFlight
	}
	r.d.Offsets.TakeReset([]byte(q.Topic), []byte(lane), q.QueueID) // no member will follow a reset
	if mayOwn && noCopy == "" {
		if err := r.copyQueue(e, q, owned); err != nil {
			return err
		}
	}
	end, err := r.d.Subgroups.StartOffset(q.Topic, q.QueueID, floor)
	if err != nil {
		return err
	}
	if committed, _ := r.d.Offsets.Query(q.Topic, lane, q.QueueID); committed < end {
		r.d.Offsets.Commit(q.Topic, lane, q.QueueID, end)
	}
	return nil
}

// copyQueue copies the unfinished messages of a lane in one queue that lie below a physical offset.
func (r *reconciler) copyQueue(e *entry, q store.QueueName, before int64) error {
	t := r.d.Topics.Get(q.Topic)
	next, err := r.nextOffset(e.name(), &e.Lane, q)
	if t == nil || err != nil {
		return err
	}
	end, err := r.d.Subgroups.StartOffset(q.Topic, q.QueueID, before)
	if err != nil {
		return err
	}
	p := r.progressOf(e.name())
	key := queueOfTopic{q, t.Since}
	for next = max(next, p.next[key]); next < end; p.reads-- {
		if p.reads == 0 {
			return errMore
		}
		next, err = r.returnBatch(e, q, next, end)
		if err != nil {
			return err
		}
		p.next[key] = next
	}
	return nil
}

// readBatch returns the lane's messages of one read in the range [from, end) of a queue, and the next offset.
func (s *Service) readBatch(e *entry, q store.QueueName, from, end int64) ([]message.Record, int64, error) {
	f, lane := s.divider.Of(e.name())
	if lane == nil {
		return nil, end, nil
	}
	var owned store.Filter
	if protocol.IsRetryTopic(q.Topic) {
		owned = &retry.Filter{Topic: q.Topic, Group: e.name()}
	}
	data, res := s.d.Store.Read(nil, &store.ReadRequest{
		Topic:      q.Topic,
		QueueID:    q.QueueID,
		Offset:     from,
		MaxCount:   returnBatch,
		Large:      true,
		Filter:     f.Filter(lane, q.Topic, owned),
		Inspection: true,
	})
	if res.Status == store.Unreadable || res.Next <= from {
		return nil, 0, fmt.Errorf("read queue %d of topic %s at offset %d: %s: %v",
			q.QueueID, q.Topic, from, res.Status, res.Err)
	}
	records, err := message.DecodeAll(data)
	records = slices.DeleteFunc(records, func(m message.Record) bool { return m.QueueOffset >= end })
	if topic, mark := protocol.SplitPopRetryTopic(e.name(), q.Topic); mark != protocol.NotRetried {
		records = slices.DeleteFunc(records, func(m message.Record) bool { return s.pop.RetriesPurged(topic, &m) })
	}
	return records, min(res.Next, end), err
}

// unfinished is a record in a queue of a lane, with the message that the base gets for it. The two differ for a retry.
type unfinished struct{ record, original *message.Record }

// returnBatch copies the lane's messages of one read in the range [from, end) of a queue, and returns the next offset.
// It stops at a retry that the lane has to keep.
func (r *reconciler) returnBatch(e *entry, q store.QueueName, from, end int64) (next int64, err error) {
	records, next, err := r.readBatch(e, q, from, end)
	if err != nil {
		return 0, err
	}
	var batch []unfinished
	for i := range records {
		u := unfinished{record: &records[i], original: &records[i]}
		if !split.Divides(q.Topic) {
			u.original, err = r.originalForBase(e, u.record)
		}
		if err != nil {
			next = u.record.QueueOffset
			break
		}
		batch = append(batch, u)
	}
	if len(batch) == 0 {
		return next, err
	}
	if err := r.copyToBase(e, batch); err != nil {
		return 0, err
	}
	r.d.Offsets.Commit(q.Topic, e.name(), q.QueueID, next)
	if err := r.d.State.SaveOffsets(); err != nil {
		return 0, err
	}
	// Only the copies of the last master can still lie ahead.
	for _, u := range batch {
		delete(r.progressOf(e.name()).copied, u.record.PhysicalOffset)
	}
	return next, nil
}
