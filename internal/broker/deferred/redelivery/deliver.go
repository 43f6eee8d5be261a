// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	batchBytes     = 8 << 20          // records that are appended together, unless one alone is larger
	unreadableWait = 10 * time.Second // until a message that cannot be read is read again
)

// DelivererConfig configures a Deliverer. Its functions must not block.
type DelivererConfig struct {
	Store  Store
	Logger *slog.Logger
	// Restore returns the message that a record of the system topic stands for. After an error the record is skipped, and the
	// error is logged unless it is ErrNothing.
	Restore func(e store.QueueEntry, record []byte) (store.Message, error)
	// Due returns when the message of a record is due, and Started is the present time. Both are in milliseconds.
	Due     func(e store.QueueEntry, r *message.Record) int64
	Started int64
	// TopicExists reports whether a topic exists and did so already when the record at a physical offset was written.
	// Messages to other topics are dropped.
	TopicExists func(topic string, physicalOffset int64) bool
	QueueFor    func(topic string, queueID int32) int32      // see topic.Table.QueueFor; nil: messages keep their queues
	Before      func(context.Context) Delivered              // messages that another broker has delivered; they are skipped. It may block; nil: none
	Delivered   func(from store.QueueName, m *store.Message) // called for each message that was appended
	Dropped     func()                                       // called for each message that was dropped
}

// ErrNothing is returned by DelivererConfig.Restore if a record has no message that is to be delivered.
var ErrNothing = errors.New("nothing to deliver")

// FirstDelivery is the time between the start of a broker and the delivery of messages that were due while it was down. Consumers can
// reconnect first (RocketMQ: ScheduleMessageService.FIRST_DELAY_TIME).
const FirstDelivery = time.Second

// ErrLater is returned by DelivererConfig.Restore if it must be called again later, as if the record could not be read.
var ErrLater = errors.New("cannot be delivered now")

// Deliverer appends messages that waited in a system topic to the topics they were sent to. It may be used by several
// goroutines.
type Deliverer struct {
	cfg     DelivererConfig
	arrived *arrivals
	refused faultlog.Fault // the store accepts no messages
	dropped faultlog.Fault // topics were deleted
}

// NewDeliverer returns a Deliverer.
func NewDeliverer(cfg DelivererConfig) *Deliverer {
	return &Deliverer{cfg: cfg, arrived: newArrivals(cfg.Store, cfg.Started)}
}

// Deliver appends the messages of consecutive entries of a queue and waits until they are stored. It returns how many
// entries, counted from the first, are settled, and how long to wait before the next ones.
//
// The messages are appended together, so that they share the syncs of the log. One that the store refuses is appended again
// until the store takes it or ctx ends; those behind it that were stored are not appended a second time.
func (d *Deliverer) Deliver(ctx context.Context, from store.QueueName, entries []store.QueueEntry) (settled int, wait time.Duration) {
	b := batch{deliverer: d, from: from}
	wait = b.load(ctx, entries)
	for len(b.deliveries) > 0 {
		b.append(ctx)
		for settled < len(b.deliveries) && b.deliveries[settled].settled {
			settled++
		}
		if settled == len(b.deliveries) || !b.prepareRetry(ctx) {
			break
		}
	}
	return settled, wait
}

// DeliverEach is Deliver for messages whose order does not matter: one that cannot be read or stored does not stop the others. It
// returns the indexes of the entries that have to be delivered later. If the store accepts none of them, it tries again until the
// store does or ctx ends.
func (d *Deliverer) DeliverEach(ctx context.Context, from store.QueueName, entries []store.QueueEntry) (later []int) {
	b := batch{deliverer: d, from: from, deliveries: make([]delivery, 0, len(entries))}
	for _, e := range entries {
		next, readable := b.read(ctx, e)
		next.unreadable = !readable
		b.deliveries = append(b.deliveries, next)
	}
	for {
		stored := b.append(ctx)
		later = later[:0]
		refused := 0
		for i := range b.deliveries {
			if next := &b.deliveries[i]; !next.settled {
				later = append(later, i)
				if !next.unreadable {
					refused++
				}
			}
		}
		if refused == 0 || stored > 0 || !b.prepareRetry(ctx) {
			return later
		}
	}
}

// batch is the messages of one Deliver or DeliverEach.
type batch struct {
	deliverer  *Deliverer
	from       store.QueueName
	deliveries []delivery
	pending    sync.WaitGroup // appended messages without an outcome
}

// delivery is one message of a batch. It is the store.Waiter of its append.
type delivery struct {
	store.Patient
	batch   *batch
	message store.Message
	settled bool // stored, skipped or dropped
	shorter bool // the store refused the message, and it was shortened
	// unconfirmed is set if the message is in the log, but the slaves have not confirmed it in time.
	unconfirmed bool
	// unreadable is set if the record cannot be read now. Then there is no message.
	unreadable bool
	// waitedAt is the physical offset of the record in the system topic.
	waitedAt int64
}

// load reads and restores the messages of the entries, up to batchBytes. wait is not 0 if the next one cannot be read now.
func (b *batch) load(ctx context.Context, entries []store.QueueEntry) (wait time.Duration) {
	size := 0
	for i, e := range entries {
		if size += int(e.Size); size > batchBytes && i > 0 {
			break
		}
		d, readable := b.read(ctx, e)
		if !readable {
			return unreadableWait
		}
		b.deliveries = append(b.deliveries, d)
	}
	return 0
}

// read reads and restores the message of an entry. readable is false if that is not possible now.
func (b *batch) read(ctx context.Context, e store.QueueEntry) (d delivery, readable bool) {
	cfg := &b.deliverer.cfg
	d.batch, d.waitedAt = b, e.PhysicalOffset
	if cfg.Before != nil && cfg.Before(ctx).Has(e.PhysicalOffset) {
		d.settled = true
		return d, true
	}
	var r message.Record
	record, err := cfg.Store.ReadRecord(nil, e.PhysicalOffset, &r)
	readable = err == nil || errors.Is(err, store.ErrNoMessage)
	if err == nil {
		d.message, err = cfg.Restore(e, record)
		readable = !errors.Is(err, ErrLater)
	}
	if d.message.PreparedOffset == 0 {
		d.message.PreparedOffset = e.PhysicalOffset // see Delivered
	}
	if !readable {
		cfg.Logger.Error("cannot read a message that is due; it is delivered when it is readable",
			"topic", b.from.Topic, "queue", b.from.QueueID, "physical_offset", e.PhysicalOffset, "retry_after", unreadableWait, "err", err)
		return d, false
	}
	switch {
	case errors.Is(err, ErrNothing):
		d.settled = true
	case err != nil:
		cfg.Logger.Warn("message is given up: its record is damaged, missing or names no topic to deliver to",
			"topic", b.from.Topic, "queue", b.from.QueueID, "physical_offset", e.PhysicalOffset, "err", err)
		d.settled = true
	default:
		d.checkTarget()
	}
	if d.settled || d.message.PreparedOffset != e.PhysicalOffset { // A rolled timed message is not delivered yet.
		return d, true
	}
	d.settled, err = b.deliverer.arrived.has(ctx, &d.message, e.PhysicalOffset, cfg.Due(e, &r))
	return d, err == nil
}

// checkTarget drops the message if its topic was deleted, and chooses another queue if its queue was removed.
func (d *delivery) checkTarget() {
	cfg := &d.batch.deliverer.cfg
	switch {
	case !cfg.TopicExists(d.message.Topic, d.waitedAt):
		d.drop()
	case cfg.QueueFor != nil:
		d.message.QueueID = cfg.QueueFor(d.message.Topic, d.message.QueueID)
	}
}

// prepareRetry waits until the refused messages may be appended again. It then checks their topics again, because a
// topic may have been replaced or shrunk meanwhile. It returns false if ctx ends first.
func (b *batch) prepareRetry(ctx context.Context) bool {
	if !sleep.For(ctx, retryAfter) {
		return false
	}
	for i := range b.deliveries {
		if d := &b.deliveries[i]; !d.settled && !d.unreadable {
			d.checkTarget()
		}
	}
	return true
}

// append appends the messages that are not settled and waits for their outcomes. Those that have to be shortened are appended again.
// It returns how many were settled.
func (b *batch) append(ctx context.Context) (settled int) {
	st := b.deliverer.cfg.Store
	var next []*delivery
	for i := range b.deliveries {
		if d := &b.deliveries[i]; !d.settled && !d.unreadable {
			next = append(next, d)
		}
	}
	for len(next) > 0 {
		b.pending.Add(len(next))
		for _, d := range next {
			d.shorter = false
			st.Append(&d.message, d)
		}
		st.Commit()
		b.pending.Wait()
		end := st.LogEnd()
		next = slices.DeleteFunc(next, func(d *delivery) bool {
			if d.unconfirmed {
				d.settled = b.waitReleased(ctx, end)
			}
			if d.settled {
				settled++
			}
			return !d.shorter
		})
	}
	return settled
}

// waitReleased blocks until the slaves have confirmed the log up to a physical offset. It returns false if ctx ends before. Then the next
// master may not have that part, and this broker may remove it: its progress must not say that the message was delivered.
func (b *batch) waitReleased(ctx context.Context, end int64) bool {
	st := b.deliverer.cfg.Store
	for st.Released() < end {
		if !sleep.For(ctx, retryAfter) {
			break
		}
	}
	return st.Released() >= end
}

// drop settles a message whose topic was deleted.
func (d *delivery) drop() {
	d.settled = true
	by := d.batch.deliverer
	by.cfg.Dropped()
	by.dropped.Failed(by.cfg.Logger, slog.LevelInfo, "delayed and retried messages are dropped because their topics were deleted",
		"topic", d.message.Topic)
}

// Appended settles the message if it is stored, on disk or not yet: RocketMQ appends it again after a timeout of the flush,
// and consumers get it twice (store.Waiter).
func (d *delivery) Appended(a *store.Appended) {
	by := d.batch.deliverer
	log := by.cfg.Logger
	switch {
	case a.InLog():
		if d.unconfirmed = a.Unconfirmed(); d.unconfirmed {
			by.refused.Failed(log, slog.LevelWarn, "delayed messages are stored, and wait for the slaves", "err", a.Err)
		} else {
			d.settled = true
			by.refused.Resolved(log, "delayed messages are delivered again")
		}
		by.cfg.Delivered(d.batch.from, &d.message)
	case a.Status == store.MessageIllegal || a.Status == store.PropertiesTooLong:
		if d.shorter = a.Status == store.PropertiesTooLong && Shorten(&d.message) || DropLMQs(&d.message); d.shorter {
			return
		}
		d.settled = true
		log.Error("message is given up: the store refuses it; until its log file is removed it can be read in the queue where it waited",
			"topic", d.message.Topic, "from_topic", d.batch.from.Topic, "from_queue", d.batch.from.QueueID, "err", a.Err)
	default:
		if errors.Is(a.Err, store.ErrNoTopic) { // deleted a moment ago
			d.drop()
			return
		}
		by.refused.Failed(log, slog.LevelWarn, "delayed messages cannot be stored now and are tried again",
			"topic", d.message.Topic, "from_topic", d.batch.from.Topic, "err", a.Err)
	}
}

// Flush ends the wait for the message (store.Waiter).
func (d *delivery) Flush() { d.batch.pending.Done() }
