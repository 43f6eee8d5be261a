// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/backlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// lagMetrics computes how far consumer groups are behind. It is a prometheus.Collector.
//
// Only masters have these metrics. RocketMQ shows groups with members only. Here a group stays visible when its last member is gone, which is when its lag grows.
type lagMetrics struct {
	scraped
	limit                                        *seriesLimit
	b                                            *Broker
	messages, latency, inflight, queueing, ready *prometheus.Desc
	matching                                     *prometheus.Desc

	mu    vsync.Mutex
	times map[position]int64 // store times, ms, of messages at which groups stand
}

// position is a message in a queue.
type position struct {
	topic  string
	since  int64 // tells a topic from an earlier one of the same name
	queue  int32
	offset int64
}

// lagTime limits how long a scrape reads store times, which may be on disk. The next scrape continues.
const lagTime = time.Second

// estimateTime limits how long a scrape or a request estimates which unread messages filters select. Further estimates are left out.
const estimateTime = time.Second

func (b *Broker) lagMetrics(limit *seriesLimit) prometheus.Collector {
	m := &lagMetrics{b: b, limit: limit, times: map[position]int64{}}
	labels := []string{"consumer_group", "topic", "is_retry", "is_system"}
	m.messages = m.describe("rocketmq_consumer_lag_messages", "Messages that a group has not consumed.", labels...)
	m.latency = m.describe("rocketmq_consumer_lag_latency_milliseconds", "Age of the first message that a group has not consumed; 0 if there is none.", labels...)
	m.inflight = m.describe("rocketmq_consumer_inflight_messages", "Messages that a group has pulled and not consumed.", labels...)
	m.queueing = m.describe("rocketmq_consumer_queueing_latency_milliseconds", "Age of the first message that a group has not pulled; 0 if there is none.", labels...)
	m.ready = m.describe("rocketmq_consumer_ready_messages", "Messages that a group has not pulled.", labels...)
	m.matching = m.describe("goddard_consumer_lag_matching_messages",
		"Estimate of the messages that a group has not consumed and that its filter selects. Without a filter or members: all of them.", labels...)
	m.collect = m.read
	return m
}

// consumed is a topic and a group that consumes it.
type consumed struct{ topic, group string }

func (m *lagMetrics) read(out chan<- prometheus.Metric) {
	if !m.b.role.IsMaster() {
		return // sums over all brokers would count the messages twice
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	r := &lagReader{lagMetrics: m, now: time.Now(), seen: map[position]int64{},
		estimator: m.b.view.Backlog}
	for _, c := range atMost(m.limit, m.consumed(), func(c consumed) [2]string { return [2]string{c.topic, c.group} }) {
		l, ok := r.lag(c)
		if !ok {
			continue
		}
		retry, system := protocol.IsRetryTopic(c.topic), m.b.topics.IsSystem(c.topic) || protocol.IsSystemGroup(c.group)
		labels := []string{c.group, c.topic, strconv.FormatBool(retry), strconv.FormatBool(system)}
		out <- gaugeOf(m.messages, l.messages, labels...)
		out <- gaugeOf(m.inflight, l.messages-l.ready, labels...)
		out <- gaugeOf(m.ready, l.ready, labels...)
		if l.matchingKnown {
			out <- gaugeOf(m.matching, l.matching, labels...)
		}
		if l.timesKnown {
			out <- gaugeOf(m.latency, age(m.b.store.TimeOfDay(), l.consumedTo), labels...)
			out <- gaugeOf(m.queueing, age(m.b.store.TimeOfDay(), l.pulledTo), labels...)
		}
	}
	m.times = r.seen
}

// age returns the milliseconds since a store time; 0 means that there is no message.
func age(now time.Time, ms int64) int64 {
	if ms == 0 {
		return 0
	}
	return max(now.UnixMilli()-ms, 0)
}

// consumed returns the topics of all groups whose progress this broker stores.
func (m *lagMetrics) consumed() []consumed {
	var all []consumed
	_, groups := m.b.groups.All()
	for _, g := range groups {
		members := m.b.members.Consumers(g.GroupName)
		if members != nil && members.Model == protocol.Broadcasting || isBrokerGroup(g.GroupName) {
			continue // the progress is not stored, or it is the broker's own
		}
		topics := m.b.view.TopicsOf(g.GroupName, true)
		if members != nil { // each subscription has a series from the start
			topics = slices.AppendSeq(topics, maps.Keys(members.Subscriptions))
			slices.Sort(topics)
		}
		for _, topic := range slices.Compact(topics) {
			all = append(all, consumed{topic, g.GroupName})
		}
	}
	return all
}

// lag is how far a group is behind in a topic.
type lag struct {
	messages, ready           int64
	consumedTo, pulledTo      int64 // store times, ms, of the oldest messages that are not consumed, and not pulled; 0: none
	matching                  int64 // estimate of the messages that the filter of the group selects
	timesKnown, matchingKnown bool
}

// lagReader computes the lags of one scrape.
type lagReader struct {
	*lagMetrics
	now  time.Time
	seen map[position]int64 // times that the next scrape may need

	estimator  backlog.Estimator
	estimating time.Duration // so far
	summing    time.Duration // so far, for lite groups, which must not use up the time of the others
}

// lag returns false if the topic does not exist.
func (r *lagReader) lag(c consumed) (l lag, ok bool) {
	t := r.b.topics.Get(c.topic)
	if t == nil {
		return l, false
	}
	if r.b.view.IsLite(c.group, c.topic) { // lite groups have no filters
		began := time.Now()
		sum := r.b.lite.Lag(c.group, c.topic, began.Add(lagTime-r.summing))
		r.summing += time.Since(began)
		return lag{
			messages: sum.Unread(), ready: sum.Unread() - sum.InFlight, consumedTo: sum.OldestUnread, pulledTo: sum.OldestReady,
			matching: sum.Unread(), timesKnown: !sum.TimesMissing, matchingKnown: true,
		}, true
	}
	l.timesKnown, l.matchingKnown = true, true
	selecting := r.estimator.Filter(c.group, c.topic)
	for q := range r.b.view.Queues(c.group, c.topic) {
		l.messages += q.Unread()
		l.ready += q.Unread() - q.InFlight
		switch {
		case selecting == nil || q.Unread() == 0:
			l.matching += q.Unread()
		case r.estimating < estimateTime:
			began := time.Now()
			l.matching += min(r.estimator.Count(selecting, q.Topic, q.ID, q.Next, q.End), q.Unread())
			r.estimating += time.Since(began)
		default:
			l.matchingKnown = false
		}
		r.oldest(&l, &l.consumedTo, position{q.Topic, t.Since, q.ID, q.Next}, q.End)
		r.oldest(&l, &l.pulledTo, position{q.Topic, t.Since, q.ID, q.Delivered}, q.End)
	}
	return l, true
}

// oldest lowers *ms to the store time of the message at a position, if the queue has one there.
func (r *lagReader) oldest(l *lag, ms *int64, at position, end int64) {
	if at.offset >= end {
		return
	}
	stored, ok := r.times[at]
	if !ok {
		if stored, ok = r.seen[at]; !ok && time.Since(r.now)-r.estimating-r.summing < lagTime {
			stored, ok = r.b.store.TimeOf(at.topic, at.queue, at.offset), true
		}
	}
	if !ok {
		l.timesKnown = false
		return
	}
	r.seen[at] = stored
	if stored > 0 && (*ms == 0 || stored < *ms) {
		*ms = stored
	}
}
