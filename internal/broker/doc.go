// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broker implements the broker role: it stores messages and delivers them to consumers.
//
// routes.go maps request codes to handlers. Each kind of request has a file, which starts with a list of its request codes and of
// what is not supported. broker.go creates the parts of the broker, storage.go opens and closes the files in the data directory,
// and run.go runs the background tasks and stops the broker. Package role decides whether the broker is the master, and package state
// keeps its tables like those of the other brokers of its group. Packages produce and consume store and read messages: their handlers
// here only decode and encode.
//
// Terms:
//
//	lane       a queue and a fixed number of goroutines for requests of one kind that may block
//	held pull  a pull request that waits for new messages (long polling)
//	send-back  a request of a consumer to deliver a message again later
//
// RocketMQ: BrokerController and the classes in org.apache.rocketmq.broker.processor.
//
// # Rules for handlers
//
//   - A sending returns to its pool with done, a sendWaiter with Flush, and a laterReply with Flush or Answer. Nothing may use them
//     afterwards, not even a log line.
//   - topic.Config, group.Config, group.Consumers and settings are snapshots. Make a new one instead of changing them.
//   - The function passed to nametable.Table.GetOrPut must not use the table.
//   - ConnClosed may be called before a member has joined. Code that adds something for a connection must check Conn.Closed afterwards.
//   - store.Message.NoWait decides whether a send waits for the disk, not the property WAIT. Send-backs and delayed messages have
//     WAIT=false and wait.
//   - Read settings with Live.Load at each use. Live.Configured returns what the next start will use.
//   - The second port is always the main port minus 2, because clients compute it. It accepts no pulls.
//
// # Lock order
//
// a > b means that b may be locked while a is held.
//
//	settingsHandler.mu > config.Live.mu, topic.Table.mu, Registrar.mu
//	topic.Table.mu, group.Table.mu > the locks of nametable.Table, statefile.Journal.mu
//	topic.Table.mu > offset.Table.mu                    (Hooks.Created)
//	consumerGroup.mu, producerGroup.mu > Members.mu
//	offset.Table.writing > offset.Table.mu > entry.mu
//	generations.committing > group.Table.mu, topic.Table.mu, offset.Table.mu
//	offset.Table.writing, progress.writing > Log.syncing
//	Broadcast.mu > offset.Table.mu
//	Checker.checking > Checker.mu and the tables
//	lagMetrics.mu > the tables and the store
//	Scheduler.mu > progress.mu, queueTable.mu           (delay)
//	Index.syncing, Scheduler.mu > Index.mu > Log.mu     (timer)
//	longpoll shard.mu > runner.mu
//	replicas.mu > releaser.releasing                    (Store.SetRelease)
//	replicas.mu, Master.mu > failover.mu                (replication.Group)
//	releaser.mu > failover.mu                           (Store.ConfirmWith)
//	logRepair.mu > Store.restoring, LostParts.mu        (Store.Read and others)
//	topic.Table.mu, group.Table.mu, Modes.mu, Locks.mu > Recorder.mu > Log.mu  (statelog)
//	Applier.applying > the tables                       (statelog)
//	group.Filters.changing, group.Filters.writing > group.Filters.mu
//	Log.writing > Scheduler.mu, shard.mu, pending.mu    (Deps.Arrived)
//	Log.writing > Applier.mu                            (Deps.State)
//	group.notifying > the locks of a connection, pending.mu (waiters)
//
// Log.mu is held only while a record is copied. Hooks.Changed, Deps.Arrived and waiters are called without topic.Table.mu, Log.mu and
// dispatched.mu.
//
// # Decisions
//
//   - Names are looked up in a table of 256 copy-on-write parts (nametable/table.go). Reason: lookups take no lock and allocate nothing.
//   - Groups, settings and topics are immutable snapshots (group.Consumers, config.Live, topic.Config). Reason: a request sees one state
//     from beginning to end.
//   - Groups that pulls create are not waited for (group.Table.Find). Reason: they all have the same settings, and offsets do not depend on
//     them.
//   - State files are opened while the data directory is locked (storage.go). Reason: a damaged file that is renamed may belong to a
//     running broker.
//   - Generations of offsets are positions in the log (offset/generation.go). Reason: a topic's creation is one already, and they grow
//     through elections without a counter.
//   - The broker has a goroutine per name server; changes during a registration are combined in the next one; after a broken connection
//     everything is registered again (registration). Reason: a slow name server does not delay others, and a restarted one is complete
//     immediately.
package broker
