// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"bytes"
	"context"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	// maxArrivalReads limits the records that are searched after one start, and so the time and memory of the search.
	maxArrivalReads = 1 << 21
	// clockSlack is by how many milliseconds the store time of a delivery may lie before its due time.
	clockSlack = 1000
)

// arrivals finds out whether a message was delivered before the start, although the saved progress does not say so. It
// needs nothing that a crash can lose: a delivery is in the queue that the message was sent to, is not older than the
// due time, and names the record that waited (see Delivered). So arrivals reads that queue backwards to the due time.
type arrivals struct {
	store   Store
	logEnd  int64 // is the end of the log at the start
	started int64 // is the time of the start, in milliseconds

	mu     vsync.Mutex
	queues map[store.QueueName]*backwards
	found  Delivered
	reads  int
	buffer []byte
}

// backwards is how far a queue has been read.
type backwards struct {
	queue  store.QueueName
	offset int64 // is the queue offset of the oldest message that was read
	time   int64 // is its store time
}

func newArrivals(st Store, started int64) *arrivals {
	return &arrivals{
		store:   st,
		logEnd:  st.LogEnd(),
		started: started,
		queues:  map[store.QueueName]*backwards{},
		found:   Delivered{},
	}
}

// has reports whether m, which waited at a physical offset until the time due, is in its queue already. The result is
// false if the delivery cannot be read. The error is that of ctx, if it ends during a search.
func (a *arrivals) has(ctx context.Context, m *store.Message, waitedAt, due int64) (bool, error) {
	since := due - clockSlack
	if waitedAt >= a.logEnd || since > a.started {
		return false, nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	found, err := a.searchLocked(ctx, m.QueueID, m, waitedAt, since)
	if parent := a.store.ParentOf(m); !found && err == nil && parent != m.QueueID { // The topic may have been growing.
		return a.searchLocked(ctx, parent, m, waitedAt, since)
	}
	return found, err
}

func (a *arrivals) searchLocked(ctx context.Context, queueID int32, m *store.Message, waitedAt, since int64) (bool, error) {
	name := store.QueueName{Topic: m.Topic, QueueID: queueID}
	if waitedAt == 0 { // Every ordinary message has 0 in the field that names the record, so the id must decide.
		found := false
		err := a.read(ctx, a.endOf(name), since, func(r *message.Record) {
			found = found || (r.PreparedOffset == 0 && isSameMessage(m, r))
		})
		return found, err
	}
	if a.queues[name] == nil {
		a.queues[name] = a.endOf(name)
	}
	err := a.read(ctx, a.queues[name], since, func(r *message.Record) {
		if r.PreparedOffset > 0 {
			a.found[r.PreparedOffset] = struct{}{}
		}
	})
	return a.found.Has(waitedAt), err
}

// endOf returns the place at which a queue ended at the start.
func (a *arrivals) endOf(name store.QueueName) *backwards {
	return &backwards{queue: name, offset: QueueOffset(a.store, name, a.logEnd), time: a.started}
}

// read moves b back to the last message that was stored before the time since, and calls use for each record.
func (a *arrivals) read(ctx context.Context, b *backwards, since int64, use func(*message.Record)) error {
	begin, _ := a.store.QueueRange(b.queue.Topic, b.queue.QueueID)
	var r message.Record
	for b.offset > begin && b.time >= since && a.reads < maxArrivalReads {
		if err := ctx.Err(); err != nil {
			return err
		}
		entries := a.store.Entries(b.queue.Topic, b.queue.QueueID, b.offset-1, 1)
		if len(entries) == 0 {
			break
		}
		a.reads++
		b.offset--
		if entries[0].Filler() {
			continue
		}
		var err error
		a.buffer, err = a.store.ReadProperties(a.buffer[:0], entries[0].PhysicalOffset, &r)
		if err == nil {
			b.time = r.StoreTimestamp
			use(&r)
		}
	}
	return nil
}

// isSameMessage reports whether a record has the id and the send time of m, and has waited in a system topic.
func isSameMessage(m *store.Message, r *message.Record) bool {
	want, _ := message.FindProperty(m.Properties, message.PropUniqueKey)
	id, _ := message.FindProperty(r.Properties, message.PropUniqueKey)
	_, waited := message.FindProperty(r.Properties, message.PropRealTopic)
	return waited && len(id) > 0 && bytes.Equal(id, want) && r.BornTimestamp == m.BornTimestamp
}
