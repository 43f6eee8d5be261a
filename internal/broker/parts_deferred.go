// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the parts of the family deferred, which hold messages back until they are due or committed.

package broker

import (
	"context"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/handler/admin"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/resume"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// mayCheck reports whether the broker may send a transaction check for a topic to this producer.
//
// A transaction check contains the half message, and anyone can join any producer group. To keep users from reading
// each other's messages in this way, a remote producer needs auth.Pub, the right to send to the topic.
func (b *Broker) mayCheck(producer group.Peer, topic string) bool {
	p, remote := producer.(clients.ConnPeer)
	return !remote || b.gate.Guard.MayReceive(p.Conn, auth.Pub, topic)
}

// openDelay opens the file that records how far each delay level has been delivered. The topic table must be open
// already.
func (b *Broker) openDelay(d *Deps, dir string) (err error) {
	b.levels = &brokerconfig.DelayLevels{Config: b.cfg, Logger: b.log}
	b.delay, err = delay.Open(delay.Config{
		FS:            d.FS,
		Path:          filepath.Join(dir, "delayOffset.json"),
		Now:           d.Clock.Now,
		Levels:        b.levels.Current,
		Logger:        b.log,
		FlushInterval: func() time.Duration { return b.cfg.Load().Offsets.DelayFlushInterval },
		VersionStep:   func() int64 { return b.cfg.Load().Offsets.DelayVersionStep },
		Delivered:     b.countDelayed,
		Dropped:       b.metrics.DroppedDelayed.Inc,
		TopicExists:   b.topics.Existed,
		QueueFor:      b.topics.QueueFor,
	})
	return err
}

// countDelayed updates the statistics after a delayed message has been delivered.
func (b *Broker) countDelayed(level int, m *store.Message) {
	if b.cfg.Load().Send.DelayStats {
		b.stats.Delayed(protocol.GroupSchedule, protocol.TopicSchedule, int32(level-1), m.Topic, 1,
			produce.RecordSize(m))
	}
}

// createTimers creates the scheduler of timed messages.
func (b *Broker) createTimers(d *Deps) {
	cfg := b.cfg.Load()
	c := timer.Config{
		FS: d.FS, Root: cfg.Store.Root, Logger: b.log, Now: d.Clock.Now, Precision: cfg.Timer.Precision, FileBytes: cfg.Timer.FileBytes,
		RollWindow:    func() int64 { return b.cfg.Load().Timer.RollWindow },
		FlushInterval: func() time.Duration { return b.cfg.Load().Timer.FlushInterval },
		TopicExists:   b.topics.Existed,
		QueueFor:      b.topics.QueueFor,
		Enqueued:      b.metrics.Timers.CountEnqueued(),
		Delivered: func(m *store.Message) {
			b.metrics.Timers.Delivered.WithLabelValues(m.Topic).Inc()
			b.stats.Put(m.Topic, stats.Delay, 1, produce.RecordSize(m))
		},
		Dropped: b.metrics.DroppedDelayed.Inc,
	}
	b.timers = timer.New(c)
}

func (b *Broker) createTransactions(fsys vfs.FS, path string) {
	b.transactions = transaction.New(transaction.Config{
		FS: fsys, Path: path, Logger: b.log, Broker: b.cfg.Load().Identity.Name, Host: b.storeHost(), Offsets: b.offsets,
		Settings: func() transaction.Settings {
			c := b.cfg.Load()
			return transaction.Settings{
				Timeout: c.Transactions.Timeout, Interval: c.Transactions.CheckInterval, Max: c.Transactions.CheckMax, Reserved: c.Store.Retention.Reserved,
				PropertyLimit: c.Store.PropertyLimit(),
			}
		},
		Producers: b.members.ProducerConns, MayCheck: b.mayCheck,
		Confirmed:   func(p group.Peer) bool { return b.members.Confirmed(p) || !b.limits.InUse() },
		Namespaces:  func() bool { return b.isolation.InCluster() },
		TopicExists: b.topics.Existed,
		CreateTopic: func() error {
			c := protocol.NewTopicConfig(protocol.TopicTransCheckMax)
			c.ReadQueueNums, c.WriteQueueNums = 1, 1
			_, err := b.topics.Ensure(c)
			return err
		},
		Resends: func() protocol.Resends { return b.resendHandler().Of(protocol.TopicTransCheckMax) },
		Ended:   b.metrics.TransactionEnded,
	})
}

// newResumer returns the service that resumes given-up transactions, and lets it run at the master.
func (b *Broker) newResumer(resends *admin.ResendHandler) *resume.Service {
	s := resume.New(resume.Deps{
		Logger:       b.log,
		Store:        b.store,
		Topics:       b.topics,
		Transactions: b.transactions,
		Sender:       b.sender,
		AddResends: func(ctx context.Context, ranges []protocol.ResentRange) error {
			_, err := resends.Extend(ctx, protocol.TopicTransCheckMax, ranges)
			return err
		},
	})
	b.state.Add(state.Component{Name: "given-up transactions", Run: s.Run})
	return s
}
