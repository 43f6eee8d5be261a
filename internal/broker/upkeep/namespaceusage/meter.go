// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespaceusage

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer/timedsize"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxMeasuring limits the time for which a measurement reads new messages. The next one continues.
const maxMeasuring = time.Second

// Sources holds the parts of a broker that a Meter reads.
type Sources struct {
	Store        *store.Store
	Topics       *topic.Table
	Retries      *retry.Owners
	Tiers        retain.Tiers
	Delay        *delay.Scheduler
	Timers       *timer.Scheduler
	Transactions *transaction.Manager
	Stats        *stats.Set
}

// Traffic counts the messages of a namespace since the start of the broker.
type Traffic struct{ MessagesIn, BytesIn, MessagesOut, BytesOut int64 }

// Measurement is the usage at one broker. It must not be modified.
type Measurement struct {
	protocol.Usages
	Traffic map[string]Traffic // by namespace

	at      time.Time
	removed int64 // is Meter.removed at the beginning
}

// Meter measures the topics of one broker that are in a namespace. It is safe for concurrent use.
type Meter struct {
	src     Sources
	removed atomic.Int64 // counts the calls of Invalidate

	mu     vsync.Mutex
	last   *Measurement
	topics map[string]*topicSize
}

// topicSize holds what is known about the queues of a topic.
type topicSize struct {
	since  int64 // is topic.Config.Since
	queues map[int32]queueSize
}

// NewMeter returns a Meter. It has no goroutines.
func NewMeter(src Sources) *Meter { return &Meter{src: src, last: new(Measurement)} }

// Invalidate makes the next call of Measure measure again. It does not block.
func (m *Meter) Invalidate() { m.removed.Add(1) }

// Measure returns a measurement that is less than maxAge old. It may read the disk.
func (m *Meter) Measure(maxAge time.Duration) *Measurement {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, removed := time.Now(), m.removed.Load()
	if now.Sub(m.last.at) < maxAge && m.last.removed == removed && !m.last.Partial {
		return m.last
	}
	next := &Measurement{Traffic: map[string]Traffic{}, at: now, removed: removed}
	next.Namespaces = map[string]protocol.Usage{}
	next.Topics = map[string]protocol.Usage{}
	m.measureQueuesLocked(next)
	if len(next.Topics) > 0 {
		m.addWaiting(next)
		m.addTrafficLocked(next)
	}
	m.last = next
	return next
}

// add adds to the usage of a topic and of its namespace.
func (x *Measurement) add(name string, u protocol.Usage) {
	owner := namespace.OfName(name)
	x.Namespaces[owner] = x.Namespaces[owner].Plus(u)
	if !protocol.IsLMQ(name) { // There can be millions.
		x.Topics[name] = x.Topics[name].Plus(u)
	}
}

// has reports whether a topic is measured.
func (x *Measurement) has(name string) bool {
	if protocol.IsLMQ(name) {
		_, found := x.Namespaces[namespace.OfName(name)]
		return found
	}
	_, found := x.Topics[name]
	return found
}

// measureQueuesLocked adds each topic of a namespace, with the size of its queues.
func (m *Meter) measureQueuesLocked(x *Measurement) {
	var owned []*topic.Config
	m.src.Topics.Each(func(name string, c *topic.Config) bool {
		if namespace.OfName(name) != "" {
			owned = append(owned, c)
		}
		return true
	})
	sizes := make(map[string]*topicSize, len(owned))
	for _, c := range owned {
		name := c.TopicName
		if namespace.Ambiguous(name) && namespace.OnlyLooksInside(name, m.src.Retries.GroupsOf(name)) {
			continue
		}
		size := m.topics[name]
		if size == nil || size.since != c.Since {
			size = &topicSize{since: c.Since, queues: map[int32]queueSize{}}
		}
		sizes[name] = size
		x.add(name, protocol.Usage{StoredBytes: m.measureTopic(x, c, size)})
	}
	m.topics = sizes
}

// measureTopic brings size up to date, and returns the bytes in the queues of a topic.
func (m *Meter) measureTopic(x *Measurement, c *topic.Config, size *topicSize) (bytes int64) {
	log := m.src.Store.Local()
	for id := range c.Queues() {
		bytes += m.src.Tiers.BytesOutsideLog(c.TopicName, id)
		low, end := log.Range(c.TopicName, id)
		if low >= end {
			delete(size.queues, id)
			continue
		}
		read := func(from int64, count int) []store.QueueEntry {
			return log.UncheckedEntries(c.TopicName, id, from, count)
		}
		q := size.queues[id].cut(low, end, read)
		if q.missing(low) < end {
			x.Partial = time.Since(x.at) > maxMeasuring
			if !x.Partial {
				q = q.extend(low, end, read)
			}
		}
		size.queues[id] = q
		bytes += q.bytes()
	}
	return bytes
}

// addWaiting adds the messages that wait in system topics to the topics to which they were sent.
func (m *Meter) addWaiting(x *Measurement) {
	add := func(name string, physicalOffset, bytes int64) {
		if x.has(name) && m.src.Topics.Existed(name, physicalOffset) {
			x.add(name, protocol.Usage{StoredBytes: bytes, WaitingBytes: bytes})
		}
	}
	m.src.Transactions.EachSize(add)
	timedsize.Sample(m.src.Store, protocol.TopicTransCheckMax, 0, 0, add)
	for _, id := range m.src.Store.QueueIDs(protocol.TopicSchedule) {
		timedsize.Sample(m.src.Store, protocol.TopicSchedule, id, m.src.Delay.Offset(int(id)+1), add)
	}
	if first, end := m.src.Store.QueueRange(protocol.TopicWheelTimer, 0); first == end {
		return
	}
	// The index of timed messages knows only the hash of a topic. A hash that several topics share counts for none of them.
	names, since := map[int32]string{}, map[int32]int64{}
	m.src.Topics.Each(func(name string, c *topic.Config) bool {
		hash := message.HashString([]byte(name))
		if _, shared := names[hash]; shared {
			name = ""
		}
		names[hash] = name
		since[hash] = c.Since
		return true
	})
	maps.DeleteFunc(since, func(hash int32, _ int64) bool { return !x.has(names[hash]) })
	for hash, bytes := range m.src.Timers.Sizes(since) {
		add(names[hash], since[hash], bytes)
	}
}

// addTrafficLocked adds the rates, and continues the counts of the last measurement. These do not fall when a topic is deleted.
func (m *Meter) addTrafficLocked(x *Measurement) {
	for name := range x.Namespaces {
		x.Traffic[name] = m.last.Traffic[name]
	}
	for _, counter := range [...]string{stats.TopicPutNums, stats.TopicPutSize, stats.GroupGetNums, stats.GroupGetSize} {
		m.src.Stats.TakeTraffic(counter, x.has, func(name string, added int64, perSecond float64) {
			if added == 0 && perSecond == 0 {
				return
			}
			var rate protocol.Usage
			owner := namespace.OfName(name)
			total := x.Traffic[owner]
			switch counter {
			case stats.TopicPutNums:
				rate.MessagesIn = perSecond
				total.MessagesIn += added
			case stats.TopicPutSize:
				rate.BytesIn = perSecond
				total.BytesIn += added
			case stats.GroupGetNums:
				rate.MessagesOut = perSecond
				total.MessagesOut += added
			case stats.GroupGetSize:
				rate.BytesOut = perSecond
				total.BytesOut += added
			}
			x.add(name, rate)
			x.Traffic[owner] = total
		})
	}
}
