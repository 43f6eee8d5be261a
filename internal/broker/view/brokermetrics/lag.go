// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/view/groupview/backlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// lagMetrics is a prometheus.Collector that computes the lag of consumer groups.
//
// Only masters report these metrics. RocketMQ reports only groups that have members. Here a group stays visible after
// its last member has left, because that is when its lag grows.
type lagMetrics struct {
	scraped
	limit                                        *seriesLimit
	src                                          *Sources
	messages, latency, inflight, queueing, ready *prometheus.Desc
	matching                                     *prometheus.Desc

	mu vsync.Mutex
	// times caches the store times of the messages at which groups stood in the previous scrape.
	times   map[position]*storeTime
	scrapes int
}

// storeTime is a time in milliseconds, with the number of the last scrape that has used it.
type storeTime struct {
	ms     int64
	scrape int
}

// position identifies a message in a queue.
type position struct {
	topic  string
	since  int64 // topic.Config.Since, which distinguishes a re-created topic from the deleted one
	queue  int32
	offset int64
}

// lagTime limits how long one scrape spends reading store times, which may be on disk. The next scrape reads the rest.
const lagTime = time.Second

// EstimateTime limits how long one scrape or request spends estimating how many unread messages match a filter. The
// remaining estimates are omitted.
const EstimateTime = time.Second

func (src *Sources) lagMetrics(limit *seriesLimit) prometheus.Collector {
	m := &lagMetrics{src: src, limit: limit, times: map[position]*storeTime{}}
	labels := consumerLabelNames
	m.messages = m.describe("rocketmq_consumer_lag_messages", "Messages that a group has not consumed.", labels...)
	m.latency = m.describe("rocketmq_consumer_lag_latency_milliseconds",
		"Age of the first message that a group has not consumed; 0 if there is none.", labels...)
	m.inflight = m.describe("rocketmq_consumer_inflight_messages", "Messages that a group has pulled and not consumed.",
		labels...)
	m.queueing = m.describe("rocketmq_consumer_queueing_latency_milliseconds",
		"Age of the first message that a group has not pulled; 0 if there is none.", labels...)
	m.ready = m.describe("rocketmq_consumer_ready_messages", "Messages that a group has not pulled.", labels...)
	m.matching = m.describe("goddard_consumer_lag_matching_messages",
		"Estimated lag of a group, counting only messages that match its filter. For a group "+
			"without a filter or members, all messages count.",
		labels...)
	m.collect = m.read
	return m
}

// consumed is a pair of a topic and a group that consumes the topic.
type consumed struct{ topic, group string }

func (m *lagMetrics) read(out chan<- prometheus.Metric) {
	if !m.src.Role.IsMaster() {
		return // if slaves reported too, a sum over all brokers would count messages twice
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	name := func(c consumed) [2]string { return [2]string{c.topic, c.group} }
	pairs := atMostRanked(m.limit, m.consumed(), name, lightGroupsLast)
	m.scrapes++
	r := &lagReader{lagMetrics: m, now: time.Now(), estimator: m.src.View.Backlog, laneTime: EstimateTime}
	lags := make(map[consumerLabels]lag, len(pairs))
	for _, c := range pairs {
		l, ok := r.lag(c)
		if !ok {
			continue
		}
		series := m.src.consumerLabels(c.group, c.topic)
		if other, shared := lags[series]; shared {
			l.add(other)
		}
		lags[series] = l
	}
	now := m.src.Store.TimeOfDay()
	for _, series := range slices.SortedFunc(maps.Keys(lags), consumerLabels.compare) {
		l := lags[series]
		labels := prometheus.MakeLabelPairs(m.messages, series.values())
		out <- sharedGaugeOf(m.messages, l.messages, labels)
		out <- sharedGaugeOf(m.inflight, l.messages-l.ready, labels)
		out <- sharedGaugeOf(m.ready, l.ready, labels)
		if l.matchingKnown {
			out <- sharedGaugeOf(m.matching, l.matching, labels)
		}
		if l.timesKnown {
			out <- sharedGaugeOf(m.latency, Age(now, l.consumedTo), labels)
			out <- sharedGaugeOf(m.queueing, Age(now, l.pulledTo), labels)
		}
	}
	maps.DeleteFunc(m.times, func(_ position, t *storeTime) bool { return t.scrape != m.scrapes })
}

// Age returns the number of milliseconds since the store time ms. If ms is 0, there is no message, and the result is 0.
func Age(now time.Time, ms int64) int64 {
	if ms == 0 {
		return 0
	}
	return max(now.UnixMilli()-ms, 0)
}

// lightGroupsLast ranks the series of the lag. LMQ groups can be numerous, and must not displace ordinary groups.
func lightGroupsLast(c consumed) int {
	if protocol.IsLMQ(c.group) {
		return 1
	}
	return 0
}

// consumed returns all pairs of topic and group for which this broker stores offsets.
func (m *lagMetrics) consumed() []consumed {
	var all []consumed
	groups := append(m.src.View.GroupNames(true), m.src.View.Readers.DeletedLanes()...)
	slices.Sort(groups)
	for _, group := range slices.Compact(groups) { // A lane that is deleted right now is in both lists.
		members := m.src.Members.Consumers(group)
		broadcasting := members != nil && members.Model == protocol.Broadcasting
		if broadcasting || group == protocol.GroupSysTrans {
			continue // broadcasting clients store their own offsets, and the broker's own group has no lag
		}
		topics := m.src.View.OverviewTopicsOf(group, max(m.limit.max(), protocol.MaxProgressRows))
		if members != nil { // a subscribed topic gets a series even before its first commit
			for topic := range members.Subscriptions {
				if !m.src.View.InLightSum(group, topic) {
					topics = append(topics, topic)
				}
			}
			slices.Sort(topics)
		}
		for _, topic := range slices.Compact(topics) {
			all = append(all, consumed{topic, group})
		}
	}
	return all
}

// lag describes how far a consumer group is behind in a topic.
type lag struct {
	messages, ready int64
	// consumedTo is the store time of the oldest unconsumed message, and pulledTo that of the oldest message that was
	// not pulled. Both are in milliseconds, and 0 if there is no such message.
	consumedTo, pulledTo      int64
	matching                  int64 // the estimated number of unconsumed messages that match the group's filter
	timesKnown, matchingKnown bool
}

// add adds the lag in another topic to l.
func (l *lag) add(other lag) {
	l.messages += other.messages
	l.ready += other.ready
	l.matching += other.matching
	l.consumedTo = earlier(l.consumedTo, other.consumedTo)
	l.pulledTo = earlier(l.pulledTo, other.pulledTo)
	l.timesKnown = l.timesKnown && other.timesKnown
	l.matchingKnown = l.matchingKnown && other.matchingKnown
}

// earlier returns the earlier of two store times, of which either is 0 if there is no message.
func earlier(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// lagReader computes the lags of one scrape.
type lagReader struct {
	*lagMetrics
	now time.Time

	estimator  backlog.Estimator
	estimating time.Duration // the time spent so far on estimates for filters
	// summing is the time spent so far on lite groups. It is counted separately, so that lite groups do not use up the
	// time for other groups.
	summing time.Duration
	// laneTime is the time that is left for telling the messages of consumer lanes from those of their bases.
	laneTime time.Duration
}

// lag returns the lag of a group in a topic. ok is false if the topic does not exist.
func (r *lagReader) lag(c consumed) (l lag, ok bool) {
	t := r.src.Topics.Get(c.topic)
	if t == nil {
		return l, false
	}
	if c.topic == protocol.AllLightQueues {
		return r.lightLag(c.group), true
	}
	if r.src.View.IsLite(c.group, c.topic) { // lite groups have no filters
		began := time.Now()
		sum := r.src.Lite.Lag(c.group, c.topic, began.Add(lagTime-r.summing))
		r.summing += time.Since(began)
		return lag{
			messages:      sum.Unread(),
			ready:         sum.Unread() - sum.InFlight,
			consumedTo:    sum.OldestUnread,
			pulledTo:      sum.OldestReady,
			matching:      sum.Unread(),
			timesKnown:    !sum.TimesMissing,
			matchingKnown: true,
		}, true
	}
	l.timesKnown = true
	l.matchingKnown = true
	selecting := r.estimator.Filter(c.group, c.topic)
	for q := range r.src.View.Queues(c.group, c.topic) {
		q = r.src.View.OwnProgress(c.group, q, &r.laneTime)
		if q.Unread() == 0 && q.OtherGroups+q.OtherGroupsPulled > 0 {
			continue // the messages of its lanes or its base must not give the group a latency
		}
		l.messages += q.Unread()
		l.ready += q.Ready()
		switch {
		case selecting == nil || q.Unread() == 0:
			l.matching += q.Unread()
		case r.estimating < EstimateTime:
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

// lightLag returns the lag of a group in all its light message queues. The store times are those of a sample.
func (r *lagReader) lightLag(group string) lag {
	sum := r.src.View.LightSum(group)
	l := lag{messages: sum.Unread(), ready: sum.Ready(), matching: sum.Unread(), matchingKnown: true}
	l.timesKnown = l.messages == 0 || r.hasTime()
	if l.messages == 0 || !l.timesKnown {
		return l
	}
	for _, q := range r.src.View.LightSample(group) {
		r.oldest(&l, &l.consumedTo, position{topic: q.Topic, offset: q.Next}, q.End)
		r.oldest(&l, &l.pulledTo, position{topic: q.Topic, offset: q.Delivered}, q.End)
	}
	return l
}

// hasTime reports whether the scrape may still read store times.
func (r *lagReader) hasTime() bool {
	return time.Since(r.now)-r.estimating-r.summing-(EstimateTime-r.laneTime) < lagTime
}

// oldest lowers *ms to the store time of the message at a position, if that message exists and is older. If the scrape
// has no time left to read the store time, oldest clears l.timesKnown.
func (r *lagReader) oldest(l *lag, ms *int64, at position, end int64) {
	if at.offset >= end {
		return
	}
	stored := r.times[at]
	if stored == nil {
		if !r.hasTime() {
			l.timesKnown = false
			return
		}
		stored = &storeTime{ms: r.src.Store.TimeOf(at.topic, at.queue, at.offset)}
		r.times[at] = stored
	}
	stored.scrape = r.scrapes
	*ms = earlier(*ms, max(stored.ms, 0))
}
