// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"context"
	"maps"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// BroadcastGroup returns the name under which the progress of a broadcasting group is stored in the table. No group can
// have such a name.
func BroadcastGroup(group string) string { return group + protocol.BroadcastSuffix }

// isBroadcast reports whether a name is a result of BroadcastGroup.
func isBroadcast(group string) bool { return strings.HasSuffix(group, protocol.BroadcastSuffix) }

// Queues is the part of store.Store that a Broadcast uses.
type Queues interface {
	QueueRange(topic string, queueID int32) (first, end int64)
	Recent(topic string, queueID int32, offset int64) bool
}

// BroadcastOptions are the options of Broadcast. Functions are called at each use.
type BroadcastOptions struct {
	Offsets *Table
	Online  func(group, client string) bool
	Queues  Queues
	// FirstGroup, if set, is firstgroup.Rule.Start.
	FirstGroup func(topic, group string, queue int32) (int64, bool)
	// A client is removed if it has not pulled for Expiry and is not connected, or if it has not pulled for MaxExpiry
	// (broadcastOffsetExpireSecond, broadcastOffsetExpireMaxSecond).
	Expiry, MaxExpiry func() time.Duration
	Now               func() time.Time // nil: time.Now
}

// Broadcast tracks the progress of each client of a broadcasting group. Such a client stores its own progress, or the proxy
// that pulls for it does. When the client changes from one to the other, it continues where the broker saw it last. The
// smallest progress of all clients is committed for BroadcastGroup; new clients start there (RocketMQ:
// BroadcastOffsetManager).
type Broadcast struct {
	o BroadcastOptions

	mu      vsync.Mutex
	clients map[broadcasting]map[string]*broadcaster // by client id
	count   int                                      // of clients
}

type broadcasting struct{ topic, group string }

// broadcaster is a client of a broadcasting group in one topic.
type broadcaster struct {
	at      time.Time // of its last pull
	proxied bool      // and how that came
	queues  map[int32]broadcastQueue
}

type broadcastQueue struct {
	offset  int64
	proxied bool // the last pull of this queue came through a proxy
	// corrected is one more than the offset that the client was last told to leave, or 0.
	corrected int64
}

// maxBroadcasters is the maximum number of clients, counted per topic. More clients are not tracked. The limit is needed
// because proxies may send any client id.
const maxBroadcasters = 100_000

// NewBroadcast returns a Broadcast without clients. Run must be called to commit progress and to remove clients.
func NewBroadcast(o BroadcastOptions) *Broadcast {
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Broadcast{o: o, clients: map[broadcasting]map[string]*broadcaster{}}
}

// Puller is a client of a broadcasting group that pulls from a queue.
type Puller struct {
	Topic, Group, Client string
	Queue                int32
	Proxied              bool // a proxy pulls for it
}

// Begin returns the offset at which a client must start instead of the requested one. ok is true if the client has changed
// between a proxy and the broker, or if a proxy requests a negative offset because it knows none.
func (b *Broadcast) Begin(p *Puller, asked int64) (offset int64, ok bool) {
	b.mu.Lock()
	known := int64(-1)
	c := b.clients[broadcasting{p.Topic, p.Group}][p.Client]
	begin := p.Proxied && asked < 0
	if c != nil {
		before := c.proxied
		if q, seen := c.queues[p.Queue]; seen {
			before, known = q.proxied, q.offset
		}
		begin = begin || before != p.Proxied
	}
	b.mu.Unlock()
	switch {
	case !begin:
		return 0, false
	case known >= 0:
		return known, true
	}
	if offset, ok := b.o.Offsets.Query(p.Topic, BroadcastGroup(p.Group), p.Queue); ok {
		return offset, true
	}
	return b.firstOffset(p.Topic, p.Group, p.Queue), true
}

// firstOffset returns the offset at which a client starts to read a queue if no progress is known. That is 0 if the
// queue is new, its oldest message for the topic's first group, and otherwise the end of the queue.
func (b *Broadcast) firstOffset(topic, group string, queue int32) int64 {
	first, end := b.o.Queues.QueueRange(topic, queue)
	// A queue is new if it still has message 0, and little has been written to the log since that message. For example,
	// with 10 GB of memory and accessMessageInMemoryMaxRatio=40, the message must be within the last 4 GB of the log.
	if first <= 0 && b.o.Queues.Recent(topic, queue, 0) {
		return 0
	}
	if b.o.FirstGroup != nil {
		if start, ok := b.o.FirstGroup(topic, group, queue); ok {
			return start
		}
	}
	return max(end, 0)
}

// Pulled records a pull of a client. Its progress in a queue never decreases.
func (b *Broadcast) Pulled(p *Puller, offset int64) {
	now := b.o.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	at := broadcasting{p.Topic, p.Group}
	c := b.clients[at][p.Client]
	if c == nil {
		if b.count >= maxBroadcasters || !b.o.Offsets.exists(p.Topic, p.Group) {
			return
		}
		if b.clients[at] == nil {
			b.clients[at] = map[string]*broadcaster{}
		}
		c = &broadcaster{queues: map[int32]broadcastQueue{}}
		b.clients[at][p.Client] = c
		b.count++
	}
	c.at, c.proxied = now, p.Proxied
	q, seen := c.queues[p.Queue]
	if !seen {
		q.offset = offset
	}
	c.queues[p.Queue] = broadcastQueue{offset: max(q.offset, offset), proxied: p.Proxied, corrected: q.corrected}
}

// Correct records that a client is told to leave an offset, and reports whether it has been told so before. It is
// called after Pulled.
func (b *Broadcast) Correct(p *Puller, asked int64) (again bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := b.clients[broadcasting{p.Topic, p.Group}][p.Client]
	if c == nil || asked < 0 {
		return false
	}
	q := c.queues[p.Queue]
	again = q.corrected == asked+1
	q.corrected = asked + 1
	c.queues[p.Queue] = q
	return again
}

// broadcastEvery is the interval at which progress is committed (RocketMQ: the same).
const broadcastEvery = 5 * time.Second

// Run commits progress and removes clients until ctx ends.
func (b *Broadcast) Run(ctx context.Context) error {
	ticker := time.NewTicker(broadcastEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			b.Settle()
		}
	}
}

// Settle commits the smallest progress of the clients of each group, and removes clients that have not pulled for too long.
func (b *Broadcast) Settle() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for at, clients := range b.clients {
		for queue, offset := range b.settleLocked(at, clients) {
			b.o.Offsets.Commit(at.topic, BroadcastGroup(at.group), queue, offset)
		}
	}
}

// settleLocked returns the smallest progress by queue id.
func (b *Broadcast) settleLocked(at broadcasting, clients map[string]*broadcaster) map[int32]int64 {
	least := map[int32]int64{}
	for id, c := range clients {
		quiet, online := b.o.Now().Sub(c.at), b.o.Online(at.group, id)
		if online || quiet < b.o.Expiry() {
			for queue, q := range c.queues {
				if offset, ok := least[queue]; !ok || q.offset < offset {
					least[queue] = q.offset
				}
			}
		}
		if !online && quiet >= b.o.Expiry() || online && quiet >= b.o.MaxExpiry() {
			delete(clients, id)
			b.count--
		}
	}
	if len(clients) == 0 {
		delete(b.clients, at)
	}
	return least
}

// RemoveTopic removes the clients that have pulled from a topic.
func (b *Broadcast) RemoveTopic(topic string) {
	b.remove(func(at broadcasting) bool { return at.topic == topic })
}

// RemoveGroup removes the clients of a group.
func (b *Broadcast) RemoveGroup(group string) {
	b.remove(func(at broadcasting) bool { return at.group == group })
}

func (b *Broadcast) remove(which func(broadcasting) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.clients, func(at broadcasting, clients map[string]*broadcaster) bool {
		if !which(at) {
			return false
		}
		b.count -= len(clients)
		return true
	})
}
