// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/store"
)

// createTimers creates the scheduler of timed messages.
func (b *Broker) createTimers(d *Deps) {
	cfg := b.cfg.Load()
	c := timer.Config{
		FS: d.FS, Root: cfg.Store.Root, Logger: b.log, Now: d.Clock.Now, Precision: cfg.Timer.Precision, FileBytes: cfg.Timer.FileBytes,
		RollWindow:    func() int64 { return b.cfg.Load().Timer.RollWindow },
		FlushInterval: func() time.Duration { return b.cfg.Load().Timer.FlushInterval },
		TopicExists:   b.topics.Existed,
		QueueFor:      b.topics.QueueFor,
		Enqueued:      b.metrics.timers.countEnqueued(),
		Delivered: func(m *store.Message) {
			b.metrics.timers.delivered.WithLabelValues(m.Topic).Inc()
			b.stats.Put(m.Topic, stats.Delay, 1, produce.RecordSize(m))
		},
		Dropped: b.metrics.droppedDelayed.Inc,
	}
	b.timers = timer.New(c)
}
