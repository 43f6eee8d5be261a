// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// storageLabels are the labels that RocketMQ adds to metrics of timed messages.
var storageLabels = prometheus.Labels{"storage_type": "local", "storage_medium": "disk"}

// timerMetrics counts timed messages by topic, with RocketMQ's names.
type timerMetrics struct {
	enqueued, Delivered *prometheus.CounterVec
	delays              *prometheus.HistogramVec
	removed             atomic.Int64 // topics whose counters were removed
}

func newTimerMetrics() *timerMetrics {
	counter := func(name, help string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: storageLabels}, []string{"topic"})
	}
	return &timerMetrics{
		enqueued:  counter("rocketmq_timer_enqueue_total", "Timed messages that were added to the timer wheel."),
		Delivered: counter("rocketmq_timer_dequeue_total", "Timed messages that were delivered."),
		delays: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "rocketmq_delay_message_latency_seconds", Help: "Histogram of the time from creating a timed message until it is due.", ConstLabels: storageLabels,
			Buckets: []float64{60, 600, 3600, 12 * 3600, 24 * 3600, 72 * 3600},
		}, []string{"topic"}),
	}
}

func (m *timerMetrics) removeTopic(name string) {
	m.enqueued.DeleteLabelValues(name)
	m.Delivered.DeleteLabelValues(name)
	m.delays.DeleteLabelValues(name)
	m.removed.Add(1)
}

// CountEnqueued returns a function that counts a message. Only one goroutine may call it.
func (m *timerMetrics) CountEnqueued() func(topic []byte, delay time.Duration) {
	var last string
	var counter prometheus.Counter
	var delays prometheus.Observer
	var removed int64
	return func(topic []byte, delay time.Duration) {
		if now := m.removed.Load(); counter == nil || string(topic) != last || now != removed {
			last, removed = string(topic), now
			counter, delays = m.enqueued.WithLabelValues(last), m.delays.WithLabelValues(last)
		}
		counter.Inc()
		delays.Observe(delay.Seconds())
	}
}

// dueBounds are the values of the label timer_bound_s, as in RocketMQ.
var dueBounds = []time.Duration{
	5 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour, 4 * time.Hour, 8 * time.Hour, 24 * time.Hour,
}

// pendingTimerMetrics returns the numbers of timed messages that are not delivered yet.
func (src *Sources) pendingTimerMetrics() prometheus.Collector {
	s := &scraped{constant: storageLabels}
	byTopic := s.describe("rocketmq_timing_messages", "Timed messages that are not delivered yet.", "topic")
	all := s.describe("rocketmq_timer_dequeue_lag", "Timed messages that are not delivered yet, in all topics.")
	behind := s.describe("rocketmq_timer_enqueue_lag", "Timed messages that are stored, but not in the timer wheel yet.")
	latency := s.describe("rocketmq_timer_enqueue_latency_milliseconds", "Age of the first message that is not in the timer wheel yet; 0 if there is none.")
	late := s.describe("rocketmq_timer_dequeue_latency_milliseconds",
		"How long the oldest due timed message has waited for its delivery, in seconds; 0 if no "+
			"message is due. The name says milliseconds, as in RocketMQ.")
	due := s.describe("rocketmq_timer_message_snapshot",
		"Timed messages that are due within timer_bound_s seconds, but not within the next "+
			"smaller bound.",
		"timer_bound_s")
	s.collect = func(out chan<- prometheus.Metric) {
		total := int64(0)
		for topic, n := range PendingTimers(src.Timers, src.Topics) {
			total += n
			out <- gaugeOf(byTopic, n, topic)
		}
		out <- gaugeOf(all, total)
		next := src.Timers.Enqueued()
		_, end := src.Store.QueueRange(protocol.TopicWheelTimer, 0)
		out <- gaugeOf(behind, max(end-next, 0))
		oldest := int64(0)
		if next < end {
			oldest = max(src.Store.TimeOf(protocol.TopicWheelTimer, 0, next), 0)
		}
		out <- gaugeOf(latency, Age(src.Timers.Now(), oldest))
		out <- gaugeOf(late, src.Timers.Behind().Seconds())
		for i, n := range src.Timers.Due(dueBounds) {
			out <- gaugeOf(due, n, strconv.Itoa(int(dueBounds[i].Seconds())))
		}
	}
	return s
}

// deletedTopic stands for topics that no longer exist.
const deletedTopic = "(deleted)"

// PendingTimers returns the number of timed messages that are not delivered yet, by topic.
func PendingTimers(timers *timer.Scheduler, topics *topic.Table) map[string]int64 {
	counts := timers.Counts()
	byTopic := make(map[string]int64, len(counts))
	_, all := topics.All()
	for _, t := range all {
		if n, ok := counts[message.HashString([]byte(t.TopicName))]; ok {
			byTopic[t.TopicName] = n
			delete(counts, message.HashString([]byte(t.TopicName)))
		}
	}
	for _, n := range counts {
		byTopic[deletedTopic] += n
	}
	return byTopic
}
