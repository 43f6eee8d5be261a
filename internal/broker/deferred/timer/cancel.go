// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Errors of Cancel.
var (
	ErrNotFound        = errors.New("there is no such timed message")
	ErrDelivered error = protocol.ErrTimerDelivered
	ErrCancelled error = protocol.ErrTimerCancelled
)

// cancellation is a message that is not delivered when it is due.
type cancellation struct {
	slot    int64
	entry   Entry         // of the record that cancels the message; zero until that record is in the index
	decided chan struct{} // closed when it is certain whether the message is cancelled
	early   bool          // the message is replaced by one that is due
	failed  bool          // it is not; valid after decided
}

func (c *cancellation) isDecided() bool {
	select {
	case <-c.decided:
		return true
	default:
		return false
	}
}

var decided = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// cancelLocked prevents the delivery of a message in a slot that is loaded. e is the entry of the cancellation.
func (s *Scheduler) cancelLocked(i id, slot int64, e Entry) {
	if c := s.cancelled[i]; c != nil {
		c.slot, c.entry = max(c.slot, slot), e
		return
	}
	s.cancelled[i] = &cancellation{slot: slot, entry: e, decided: decided}
}

// postponeCancellations is called before messages are postponed until a time. Their ids may be unknown, so all cancellations that are due
// follow them into the new slot. Otherwise only the key index could find the cancellations, and that index may be switched off.
func (s *Scheduler) postponeCancellations(until time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	due, slot := s.postponedLocked(until)
	for _, c := range s.cancelled {
		if c.slot >= slot || c.entry.Delete && c.entry.Slot > s.taken.slot {
			continue
		}
		if e := c.entry; e.Delete {
			e.Due, e.Slot, e.Roll = due, slot, false
			if err := s.index.AddPostponed(&e); err != nil {
				return err
			}
		}
		c.slot = slot
	}
	return nil
}

// isCancelled reports whether a message must not be delivered. It may block while the cancellation is being stored.
func (s *Scheduler) isCancelled(i id) bool {
	s.mu.Lock()
	c := s.cancelled[i]
	s.mu.Unlock()
	if c == nil {
		return false
	}
	<-c.decided
	return !c.failed
}

// Cancel cancels the message with a recall handle. If it returns nil, the message will not be delivered, also after a crash. by holds
// the addresses, the flags and the time of the client.
//
// A cancellation is a message in rmq_sys_wheel_timer as in RocketMQ (RecallMessageProcessor), in the same slot as the message that it
// cancels. When the slot is loaded, cancellations are read first.
func (s *Scheduler) Cancel(ctx context.Context, h protocol.RecallHandle, group string, by store.Message) error {
	_, err := s.cancel(ctx, h, group, by)
	return err
}

// CancelByKey is Cancel for a sent message with TIMER_DEL_UNIQKEY. key is the value of that property, and due the delivery time of the
// sent message, ms. RocketMQ finds only a message that is due in the same slot. A sender who sets a delay instead of a time misses that
// slot, so the newest message of the topic with the id is cancelled then. The result is that of appending the cancellation.
func (s *Scheduler) CancelByKey(ctx context.Context, topic, key string, due int64, group string, by store.Message) (store.Appended, error) {
	h := protocol.RecallHandle{Topic: topic, ID: strings.TrimPrefix(key, idKey(topic, "")), DeliverAt: SlotOf(due, s.cfg.Precision) + 1}
	if a, err := s.cancel(ctx, h, group, by); !errors.Is(err, ErrNotFound) {
		return a, err
	}
	_, records, err := s.withID(ctx, h.ID)
	for i := range slices.Backward(records) {
		if t, err := decodeTimed(&records[i], s.cfg.Precision); err == nil && !t.replacement && t.id().key == idKey(topic, h.ID) {
			h.DeliverAt = t.slot + 1
			return s.cancel(ctx, h, group, by)
		}
	}
	return store.Appended{}, cmp.Or(err, ErrNotFound)
}

func (s *Scheduler) cancel(ctx context.Context, h protocol.RecallHandle, group string, by store.Message) (a store.Appended, err error) {
	copies, err := s.findToCancel(ctx, h)
	if err != nil {
		return a, err
	}
	a, err = s.storeCancellation(ctx, copies, cancellationOf(&copies[len(copies)-1].timed, h, group, by))
	if err != nil && a.InLog() {
		err = fmt.Errorf("the message is cancelled, but may be delivered after a crash, because the cancellation is not on disk: %w", err)
	}
	return a, err
}

// storeCancellation stores records, the last of which cancels the message with the given copies. If the result is in the
// log, the message is cancelled, and an error means that the records may not be durable.
func (s *Scheduler) storeCancellation(ctx context.Context, copies []storedCopy, records ...store.Message) (a store.Appended, err error) {
	c, err := s.beginCancel(ctx, copies, message.IsTimerReplacement(records[0].Properties))
	if err != nil {
		return store.Appended{Status: store.UnknownError}, err
	}
	result := make(chan store.Appended, 1)
	s.store.AppendTogether(records, outcome{result: result})
	s.store.Commit()
	a = <-result
	err = a.Err
	if err == nil && a.Status != store.OK {
		err = errors.New(a.Status.String())
	}
	if !a.InLog() {
		s.mu.Lock()
		c.failed = true
		delete(s.cancelled, copies[len(copies)-1].id())
		s.mu.Unlock()
		close(c.decided)
		return a, fmt.Errorf("the message still waits, because the cancellation cannot be stored: %w", err)
	}
	close(c.decided)
	return a, cmp.Or(err, s.store.Sync())
}

// cancellationOf returns the message that cancels a timed message. The other arguments are those of Cancel.
func cancellationOf(t *timed, h protocol.RecallHandle, group string, by store.Message) store.Message {
	var p []byte
	for _, property := range [][2]string{
		{message.PropTags, "_RECALL_TAG_"}, {message.PropTimerDelUniqueKey, h.ID}, {message.PropUniqueKey, h.ID},
		{message.PropTimerDeliverMs, strconv.FormatInt(h.DeliverAt, 10)}, {message.PropBornTimestamp, strconv.FormatInt(by.BornTimestamp, 10)},
		{message.PropProducerGroup, group}, {message.PropTimerOutMs, strconv.FormatInt(t.slot, 10)},
		{message.PropRealTopic, h.Topic}, {message.PropRealQueueID, "0"},
	} {
		p = message.AppendProperty(p, property[0], property[1])
	}
	by.Topic, by.QueueID, by.PreparedOffset = wheelQueue.Topic, wheelQueue.QueueID, t.due
	by.Body, by.Properties = []byte("0"), message.AppendInMapOrder(nil, p, nil)
	return by
}

// skipCancelled is the result of restore for a cancelled message that is due. A moved message may be behind its cancellation in the log, so
// retention removes the cancellation first. A later master that examines the message again needs a second cancellation.
func skipCancelled(t *timed, r *message.Record) (store.Message, error) {
	if !t.moved {
		return store.Message{}, redelivery.ErrNothing
	}
	h := protocol.RecallHandle{Topic: string(t.topic), DeliverAt: t.slot + 1, ID: string(t.unique)}
	return cancellationOf(t, h, protocol.GroupTools, store.Message{BornTimestamp: r.BornTimestamp, BornHost: r.BornHost, StoreHost: r.StoreHost, Copy: true}), nil
}

// outcome receives the outcome of an append (store.Waiter).
type outcome struct {
	store.Patient
	result chan<- store.Appended
}

func (o outcome) Appended(a *store.Appended) { o.result <- *a }
func (o outcome) Flush()                     {}

// maxCopies is the number of records that are examined to find a message. A message that is due in a year has fewer.
const maxCopies = 1024

// storedCopy is a record of a timed message. There is one for each time that it was stored again.
type storedCopy struct {
	timed
	physical, queueOffset int64
}

// find returns the records of a message, the newest one last, or one of the errors of Cancel. If the key index does not have it and may be incomplete,
// because it is or was switched off or is being built, find reads the index of timed messages. If the message is being delivered, it reads only cancellations there,
// and only in slots that are not loaded: isCancelled finds the others.
func (s *Scheduler) find(ctx context.Context, h protocol.RecallHandle, delivering bool) (copies []storedCopy, err error) {
	allFrom, records, err := s.withID(ctx, h.ID)
	if err != nil {
		return nil, err
	}
	add := func(r *message.Record) error {
		t, err := decodeTimed(r, s.cfg.Precision)
		switch {
		case err != nil || t.id().key != idKey(h.Topic, h.ID):
		case t.slot != h.DeliverAt-1 && t.slot != SlotOf(h.DeliverAt, s.cfg.Precision):
		case t.earlyDue != 0 && !delivering:
			return ErrDelivered
		case t.delete:
			return ErrCancelled
		default:
			copies = append(copies, storedCopy{t, r.PhysicalOffset, r.QueueOffset})
		}
		return nil
	}
	for i := range records {
		if err := add(&records[i]); err != nil {
			return nil, err
		}
	}
	if len(copies) == 0 && s.FirstUndelivered() < allFrom {
		err = s.eachUntil(ctx, h, delivering, allFrom, add)
	}
	if len(copies) == 0 && err == nil {
		err = ErrNotFound
	}
	return copies, err
}

// findAttempts is how often findToCancel searches.
const findAttempts = 4

// findToCancel is like find, but returns ErrNotFound only if that is certain, because a recall then reports success. A
// search of the Index can miss a message if the Index is cleared or the message is rolled meanwhile.
func (s *Scheduler) findToCancel(ctx context.Context, h protocol.RecallHandle) ([]storedCopy, error) {
	for range findAttempts {
		s.mu.Lock()
		resets, rolls := s.resets, s.rolling
		s.mu.Unlock()
		copies, err := s.find(ctx, h, false)
		s.mu.Lock()
		changed := resets != s.resets || rolls != s.rolling
		s.mu.Unlock()
		if !changed || !errors.Is(err, ErrNotFound) {
			return copies, err
		}
	}
	return nil, errors.New("the index of timed messages is changing: try again")
}

// withID returns the records that the key index has for an id, the newest one last. allFrom is store.QueryResult.AllFrom.
func (s *Scheduler) withID(ctx context.Context, id string) (allFrom int64, records []message.Record, err error) {
	found, err := s.store.Query(ctx, wheelQueue.Topic, id, maxCopies, 0, math.MaxInt64)
	if err == nil {
		records, err = message.DecodeAll(found.Records)
	}
	return found.AllFrom, records, err
}

// eachUntil calls f for the messages in the index that may have a recall handle and are before a physical offset, until f returns an
// error. delivering is that of find.
func (s *Scheduler) eachUntil(ctx context.Context, h protocol.RecallHandle, delivering bool, before int64, f func(*message.Record) error) error {
	if _, end := s.store.QueueRange(wheelQueue.Topic, wheelQueue.QueueID); !s.waitAdded(ctx, end) {
		return ctx.Err()
	}
	s.mu.Lock()
	first := s.taken.slot
	if delivering {
		if first = s.loadedTo; s.loading {
			first -= s.cfg.Precision
		}
	}
	s.mu.Unlock()
	last, hash := SlotOf(h.DeliverAt, s.cfg.Precision), message.HashString([]byte(h.Topic))
	end := last
	if !delivering {
		end = max(first, last, s.index.lastLateSlot()) // An unread record may be in a slot after its due time.
	}
	for slot, ok := s.index.Next(first); ok && slot <= end; slot, ok = s.index.Next(slot + s.cfg.Precision) {
		entries, err := s.index.Entries(slot)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		for _, e := range entries {
			mayMatch := isUnread(&e) || (e.TopicHash == hash && (e.Slot == last || e.Roll || e.Slot == first))
			if e.Physical >= before || !mayMatch || (delivering && !e.Delete) {
				continue
			}
			var r message.Record // f may keep it
			if _, err := s.store.ReadProperties(nil, e.Physical, &r); err != nil {
				return err
			}
			if err := f(&r); err != nil {
				return err
			}
		}
	}
	return nil
}

// beginCancel prevents the delivery of a message until it is certain whether its cancellation is stored.
func (s *Scheduler) beginCancel(ctx context.Context, copies []storedCopy, early bool) (*cancellation, error) {
	last := copies[len(copies)-1]
	if !s.waitAdded(ctx, last.queueOffset+1) {
		return nil, ctx.Err()
	}
	slot := SlotOf(last.due, s.cfg.Precision)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.waitLocked(ctx, func() bool { return !s.isLoadingLocked(slot) }) {
		return nil, ctx.Err()
	}
	if c := s.cancelled[last.id()]; c != nil && c.early {
		return nil, ErrDelivered
	} else if c != nil {
		return nil, ErrCancelled
	}
	waits := func(e Entry) bool {
		return slices.ContainsFunc(copies, func(c storedCopy) bool { return c.physical == e.Physical })
	}
	if last.due <= s.cfg.Now().UnixMilli() || slot < s.loadedTo && !s.queue.contains(waits) && !slices.ContainsFunc(s.late, waits) {
		return nil, ErrDelivered
	}
	c := &cancellation{slot: max(slot, s.taken.slot), early: early, decided: make(chan struct{})}
	s.cancelled[last.id()] = c
	return c, nil
}
