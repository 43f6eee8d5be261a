// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Metrics whose names begin with rocketmq_ have the same names, labels and meanings as in RocketMQ 5
// (BrokerMetricsManager). docs/reference/metrics.md lists all metrics. Most metrics are read from the state of the
// broker during a scrape, so they add no cost to a message.

package brokermetrics

import (
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/namespaceusage"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/broker/view/groupcheck"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Metrics holds the Prometheus metrics that the broker updates when an event happens, not during a scrape.
type Metrics struct {
	Registry       prometheus.Registerer
	Requests       *Requests
	DeadLetters    prometheus.Counter
	LaneReturns    prometheus.Counter
	FilterFaults   prometheus.Counter
	DroppedDelayed prometheus.Counter
	Unconsumed     *prometheus.CounterVec // messages deleted before they were consumed, by group and topic
	Timers         *timerMetrics
	committed      prometheus.Counter
	rolledBack     prometheus.Counter
	undecided      prometheus.Counter
}

// New registers the counters. RegisterGauges adds the other metrics, once the broker's parts exist.
func New(r prometheus.Registerer) (*Metrics, error) {
	m := &Metrics{
		Registry: r,
		Requests: NewRequests(),
		DeadLetters: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "goddard_broker_dead_letters_total",
			Help: "Messages stored in dead-letter topics.",
		}),
		LaneReturns: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "goddard_broker_lane_returned_messages_total",
			Help: "Unfinished messages of consumer lanes that went to the base group after a fallback or a deletion.",
		}),
		FilterFaults: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "goddard_broker_filter_failures_total",
			Help: "Messages that a pull skipped because the group's SQL92 filter failed on their properties.",
		}),
		DroppedDelayed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "goddard_broker_dropped_delayed_messages_total",
			Help: "Delayed and retried messages that were dropped " +
				"because their topic was deleted before they were due.",
		}),
		Unconsumed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "goddard_broker_removed_unconsumed_messages_total",
			Help: "Messages that were deleted, because of their age or to free disk space, " +
				"before a group had consumed them. Includes messages that the group's filter does not match.",
		}, []string{"consumer_group", "topic"}),
		Timers: newTimerMetrics(),
	}
	transactions := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "goddard_broker_transactions_total",
		Help: "Transactions that ended, by outcome. undecided means that no producer committed or " +
			"rolled back; the message is then in TRANS_CHECK_MAX_TIME_TOPIC.",
	}, []string{"outcome"})
	m.committed = transactions.WithLabelValues("committed")
	m.rolledBack = transactions.WithLabelValues("rolled_back")
	m.undecided = transactions.WithLabelValues("undecided")
	return m, m.register(m.Requests, m.DeadLetters, m.FilterFaults, m.DroppedDelayed, m.Unconsumed, m.Timers.enqueued,
		m.Timers.Delivered, m.Timers.delays, transactions, m.LaneReturns)
}

func (m *Metrics) register(all ...prometheus.Collector) error {
	for _, c := range all {
		if err := m.Registry.Register(c); err != nil {
			return err
		}
	}
	return nil
}

// RegisterGauges registers metrics that read the state of the broker when they are scraped.
func (m *Metrics) RegisterGauges(src *Sources) error {
	gauge := func(name, help string, f func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f)
	}
	limit := &seriesLimit{max: src.MaxSeries, log: src.Logger}
	all := []prometheus.Collector{
		storeCollector{src.Store},
		src.pendingTimerMetrics(),
		src.trafficMetrics(limit),
		src.connectionMetrics(limit),
		src.lagMetrics(limit),
		src.stuckMetrics(),
		src.holdMetrics(limit),
		src.segmentMetrics(),
		src.Tier.Tier, src.Tier.Compactor,
		src.Scrubber,
		src.replicationMetrics(),
		src.transactionMetrics(limit),
		src.dedupMetrics(limit),
		src.namespaceMetrics(limit),
		groupFaultMetrics(func() []protocol.GroupFault { return src.Checker.Faults("").Faults }),
		src.memberMetrics(),
		gauge("goddard_broker_held_pulls", "Pulls that wait for new messages.", func() float64 {
			return float64(src.PendingPulls.Held())
		}),
		gauge("goddard_broker_sends_in_flight", "Sends that wait for the store.", func() float64 {
			return float64(src.Sender.InFlight())
		}),
		gauge("rocketmq_broker_permission", "Permission of the broker: 2 write, 4 read, 6 both.", func() float64 {
			return float64(src.Permission())
		}),
		gauge("goddard_upgrade_pending",
			"1 until goddard cluster upgrade finish lets the broker use its newest data format, otherwise 0.",
			func() float64 {
				return float64(min(dataformat.Current-src.Format.Finished(), 1))
			}),
		gauge("rocketmq_topic_number", "Topics.", func() float64 { return float64(src.Topics.Len()) }),
		gauge("rocketmq_consumer_group_number", "Consumer groups.", func() float64 { return float64(src.Groups.Len()) }),
	}
	for _, kind := range protocol.FaultKinds {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "goddard_broker_group_faults",
			Help:        "Faults that the last check of consumer groups found, see goddard group check.",
			ConstLabels: prometheus.Labels{"kind": kind},
		}, func() float64 { return float64(src.Checker.Count(kind)) }))
	}
	for name, pool := range src.Pools {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "rocketmq_processor_watermark",
			Help:        "Requests that wait in the queue of a lane, the equivalent of a RocketMQ thread pool.",
			ConstLabels: prometheus.Labels{"processor": name},
		}, func() float64 { return float64(pool.Size()) }))
	}
	return m.register(all...)
}

// RemoveTopic removes the series of a deleted topic.
func (m *Metrics) RemoveTopic(name string) {
	m.Unconsumed.DeletePartialMatch(prometheus.Labels{"topic": name})
	m.Timers.removeTopic(name)
}

// TransactionEnded counts the outcome of a transaction.
func (m *Metrics) TransactionEnded(d transaction.Decision) {
	switch d {
	case transaction.Commit:
		m.committed.Inc()
	case transaction.Rollback:
		m.rolledBack.Inc()
	case transaction.Discard:
		m.undecided.Inc()
	}
}

// Sources holds the parts of a broker from which metrics are read at each scrape.
type Sources struct {
	MaxSeries  func() int   // returns the setting metricsOtelCardinalityLimit
	Permission func() int32 // returns the setting brokerPermission
	// Holds is hold.Service.Surveyed.
	Holds func() []protocol.LogHold

	Logger       *slog.Logger
	Format       *dataformat.Gate
	Store        *store.Store
	Tier         retain.Tiers
	Topics       *topic.Table
	Groups       *group.Table
	Members      *group.Members
	Retries      *retry.Owners
	Stats        *stats.Set
	Timers       *timer.Scheduler
	Transactions *transaction.Manager
	PendingPulls *longpoll.PendingPulls
	Broadcasts   *broadcast.Service
	Lite         *lite.Service
	Sender       *produce.Sender
	Windows      *dedup.Windows
	Budget       *namespaceusage.Budget
	Scrubber     *scrub.Scrubber
	Role         *role.Role
	View         *groupview.View
	Checker      *groupcheck.Checker
	// Pools holds the request pools, by the name of the matching thread pool of RocketMQ.
	Pools map[string]*router.Pool
}
