// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Metrics whose names begin with rocketmq_ have the same names, labels and meanings as in RocketMQ 5
// (BrokerMetricsManager). docs/reference/metrics.md lists all metrics. Most metrics are read from the state of the
// broker during a scrape, so they add no cost to a message.

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// metrics holds the Prometheus metrics that the broker updates when an event happens, not during a scrape.
type metrics struct {
	registry       prometheus.Registerer
	requests       *requestMetrics
	deadLetters    prometheus.Counter
	laneReturns    prometheus.Counter
	filterFaults   prometheus.Counter
	droppedDelayed prometheus.Counter
	unconsumed     *prometheus.CounterVec // messages deleted before they were consumed, by group and topic
	timers         *timerMetrics
	committed      prometheus.Counter
	rolledBack     prometheus.Counter
	undecided      prometheus.Counter
}

func newMetrics(r prometheus.Registerer) (*metrics, error) {
	m := &metrics{
		registry: r,
		requests: newRequestMetrics(),
		deadLetters: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "goddard_broker_dead_letters_total",
			Help: "Messages stored in dead-letter topics.",
		}),
		laneReturns: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "goddard_broker_lane_returned_messages_total",
			Help: "Unfinished messages of consumer lanes that went to the base group after a fallback or a deletion.",
		}),
		filterFaults: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "goddard_broker_filter_failures_total",
			Help: "Messages that a pull skipped because the group's SQL92 filter failed on their properties.",
		}),
		droppedDelayed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "goddard_broker_dropped_delayed_messages_total",
			Help: "Delayed and retried messages that were dropped " +
				"because their topic was deleted before they were due.",
		}),
		unconsumed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "goddard_broker_removed_unconsumed_messages_total",
			Help: "Messages that were deleted, because of their age or to free disk space, " +
				"before a group had consumed them. Includes messages that the group's filter does not match.",
		}, []string{"consumer_group", "topic"}),
		timers: newTimerMetrics(),
	}
	transactions := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "goddard_broker_transactions_total",
		Help: "Transactions that ended, by outcome. undecided means that no producer committed or " +
			"rolled back; the message is then in TRANS_CHECK_MAX_TIME_TOPIC.",
	}, []string{"outcome"})
	m.committed = transactions.WithLabelValues("committed")
	m.rolledBack = transactions.WithLabelValues("rolled_back")
	m.undecided = transactions.WithLabelValues("undecided")
	return m, m.register(m.requests, m.deadLetters, m.filterFaults, m.droppedDelayed, m.unconsumed, m.timers.enqueued,
		m.timers.delivered, m.timers.delays, transactions, m.laneReturns)
}

func (m *metrics) register(all ...prometheus.Collector) error {
	for _, c := range all {
		if err := m.registry.Register(c); err != nil {
			return err
		}
	}
	return nil
}

// registerGauges registers metrics that read the state of the broker when they are scraped.
func (m *metrics) registerGauges(b *Broker) error {
	gauge := func(name, help string, f func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f)
	}
	limit := &seriesLimit{max: func() int { return b.cfg.Load().Metrics.MaxSeries }, log: b.log}
	all := []prometheus.Collector{
		b.pendingTimerMetrics(),
		b.trafficMetrics(limit),
		b.connectionMetrics(limit),
		b.lagMetrics(limit),
		b.stuckMetrics(),
		b.tier.Tier, b.tier.Compactor,
		b.scrubber,
		b.deprecatedMetrics(),
		b.replicationMetrics(),
		b.transactionMetrics(limit),
		b.dedupMetrics(limit),
		groupFaultMetrics(func() []protocol.GroupFault { return b.checker.Faults("").Faults }),
		b.memberMetrics(),
		gauge("goddard_broker_held_pulls", "Pulls that wait for new messages.", func() float64 {
			return float64(b.pendingPulls.Held())
		}),
		gauge("goddard_broker_sends_in_flight", "Sends that wait for the store.", func() float64 {
			return float64(b.sender.InFlight())
		}),
		gauge("rocketmq_broker_permission", "Permission of the broker: 2 write, 4 read, 6 both.", func() float64 {
			return float64(b.cfg.Load().Identity.Perm)
		}),
		gauge("goddard_upgrade_pending",
			"1 until goddard cluster upgrade finish lets the broker use its newest data format, otherwise 0.",
			func() float64 {
				return float64(min(dataformat.Current-b.format.Finished(), 1))
			}),
		gauge("rocketmq_topic_number", "Topics.", func() float64 { return float64(b.topics.Len()) }),
		gauge("rocketmq_consumer_group_number", "Consumer groups.", func() float64 { return float64(b.groups.Len()) }),
	}
	for _, kind := range protocol.FaultKinds {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "goddard_broker_group_faults",
			Help:        "Faults that the last check of consumer groups found, see goddard group check.",
			ConstLabels: prometheus.Labels{"kind": kind},
		}, func() float64 { return float64(b.checker.Count(kind)) }))
	}
	for name, l := range b.pools.byProcessor() {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "rocketmq_processor_watermark",
			Help:        "Requests that wait in the queue of a lane, the equivalent of a RocketMQ thread pool.",
			ConstLabels: prometheus.Labels{"processor": name},
		}, func() float64 { return float64(l.Size()) }))
	}
	return m.register(all...)
}

// removeTopic removes the series of a deleted topic.
func (m *metrics) removeTopic(name string) {
	m.unconsumed.DeletePartialMatch(prometheus.Labels{"topic": name})
	m.timers.removeTopic(name)
}

func (m *metrics) transactionEnded(d transaction.Decision) {
	switch d {
	case transaction.Commit:
		m.committed.Inc()
	case transaction.Rollback:
		m.rolledBack.Inc()
	case transaction.Discard:
		m.undecided.Inc()
	}
}

// scraped is a prometheus.Collector for metrics whose values are read during a scrape.
type scraped struct {
	constant prometheus.Labels // labels that are added to all metrics of this collector
	descs    []*prometheus.Desc
	collect  func(out chan<- prometheus.Metric)
}

func (s *scraped) Describe(out chan<- *prometheus.Desc) {
	for _, d := range s.descs {
		out <- d
	}
}

func (s *scraped) Collect(out chan<- prometheus.Metric) { s.collect(out) }

// describe adds a metric to the collector, and returns its description.
func (s *scraped) describe(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc(name, help, labels, s.constant)
	s.descs = append(s.descs, d)
	return d
}

func gaugeOf[V int | int64 | float64](d *prometheus.Desc, v V, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v), labels...)
}

func counterOf[V int | int64 | uint64](d *prometheus.Desc, v V, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
}

// seriesLimit limits the number of topics, or pairs of topic and consumer group, for which a metric has series. Without
// the limit, a scrape with 50,000 topics would return 60 MiB, and need ten times as much memory.
type seriesLimit struct {
	max      func() int // returns the setting metricsOtelCardinalityLimit
	log      *slog.Logger
	exceeded faultlog.Fault
}

// atMost returns as many elements of all as l allows. If there are too many, it sorts them by topicRank and name, and
// keeps the first. So each scrape selects the same series. name returns the topic and the group of an element.
func atMost[E any](l *seriesLimit, all []E, name func(E) [2]string) []E {
	return atMostRanked(l, all, name, func(E) int { return 0 })
}

// atMostRanked is atMost with a rank that takes precedence over the names. Elements with a lower rank are kept first.
func atMostRanked[E any](l *seriesLimit, all []E, name func(E) [2]string, rank func(E) int) []E {
	limit := l.max()
	if len(all) <= limit {
		return all
	}
	l.exceeded.Failed(l.log, slog.LevelWarn,
		"metrics do not contain all topics and groups: there are more than metricsOtelCardinalityLimit", "limit", limit,
		"count", len(all))
	slices.SortFunc(all, func(a, b E) int {
		if order := cmp.Compare(rank(a), rank(b)); order != 0 {
			return order
		}
		x, y := name(a), name(b)
		return cmp.Or(cmp.Compare(topicRank(x[0]), topicRank(y[0])), cmp.Compare(x[0], y[0]), cmp.Compare(x[1], y[1]))
	})
	return all[:limit]
}

// topicRank returns the priority of a topic in metrics. The series of topics with a lower rank are kept first.
func topicRank(topic string) int {
	switch {
	case protocol.IsDeadLetterTopic(topic):
		return 1
	case protocol.IsRetryTopic(topic):
		return 2
	case protocol.IsSystemTopic(topic):
		return 3
	case protocol.IsLMQ(topic): // last, because there can be millions of LMQ topics
		return 4
	}
	return 0
}
