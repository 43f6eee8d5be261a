// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broker implements the broker role: it stores messages and delivers them to consumers.
//
// This package only connects the parts. broker.go lists the steps that create them, and the files parts_*.go have
// those steps. routes.go maps the request codes of clients to handlers, routes_admin.go those of tools and slaves, and
// handlers.go creates the handlers. storage.go opens and closes the data directory, and run.go runs the background
// tasks and stops the broker.
//
// The parts form families, one in each folder. A family imports only those below it:
//
//	broker        assembly, start and stop, the table of routes
//	  |
//	handler       requests of clients, admin (tools) and replicas; rights
//	  |
//	brokerconfig  the settings
//	  |
//	view          groupview, groupcheck, search, brokermetrics
//	  |
//	replica       role, replication, mirror, cutover, takeover, datasettings,
//	  |           metasync, registration, heartbeat, upgrade, backupsource, isolation
//	upkeep        tier, compact, purge, scrub, hold, lossguard
//	  |
//	produce       sends; dedup
//	  |
//	consume       pulls; pop, permit, lite, canary, broadcast, subgroup, longpoll, grouprate, newqueue, readers, rollout, growth
//	  |
//	state         keeps the tables equal on all brokers of a broker group
//	  |
//	deferred      delay, timer, transaction, redelivery, relocate
//	  |
//	table         topic, group, offset, retry, stats, nametable, versioned
//	  |
//	background    tasks that end when the broker stops
//
// The tests that drive a whole broker through its port are in test/servers/broker.
//
// Terms:
//
//   - A pool is a set of goroutines for one kind of request whose handler may block. If all of them are busy, further
//     requests wait in line.
//   - A lane is a consumer group that takes some messages of another group, for a canary release.
//   - A held pull is a pull request that waits for new messages (long polling).
//   - A send-back is the request of a consumer to deliver a message again later.
//
// The package corresponds to RocketMQ's class BrokerController.
//
// # Lock order
//
// Consult the lists below before you take a lock while holding another. Taking two locks in the opposite order can
// cause a deadlock. The lists use this notation:
//   - "a > b" means that a goroutine may lock b while it holds a. "a > b, c" means both a > b and a > c.
//   - A name in parentheses at the end of a line, such as (Store.SetRelease), shows where the code nests these locks.
//   - "The tables" are the locks of topic.Table, group.Table, offset.Table and the broker's other tables.
//   - "The locks of a connection" are those inside a remoting.Conn, such as the lock of its outgoing data.
//   - Log is commitlog.Log.
//
// Settings, topics and consumer groups:
//
//	admin.SettingsHandler.mu > config.Live.mu, topic.Table.mu, registration.Registrar.mu
//	topic.Table.mu, group.Table.mu > the locks of nametable.Table, statefile.Journal.mu
//	topic.Table.mu > metadata.Store.mu  (topic.Options.Admit)
//	group.consumerGroup.mu, group.producerGroup.mu > group.Members.mu
//	group.Filters.changing, group.Filters.writing > group.Filters.mu
//	groupcheck.Checker.checking > groupcheck.Checker.mu and the tables
//	brokermetrics.lagMetrics.mu > the tables and the store
//
// Consumer offsets:
//
//	topic.Table.mu > offset.Table.mu, newqueue.Starter.mu  (topic.Hooks.Created)
//	broadcast.Service.mu > offset.Table.mu, group.consumerGroup.mu
//	offset.Table.writing > offset.Table.mu > offset.entry.mu
//	offset.generations.committing > group.Table.mu, topic.Table.mu, offset.Table.mu
//	offset.Table.writing > Log.syncing
//	offset.resetIDs.resetting > offset.generations.committing, the tables, the locks of a connection
//	offset.Broadcast.mu > offset.Table.mu
//
// Delayed messages:
//
//	delay.progress.writing > Log.syncing
//	delay.Scheduler.mu > delay.progress.mu, store.queueTable.mu
//	timer.Index.syncing, timer.Scheduler.mu > timer.Index.mu > Log.mu
//
// Replication and repair:
//
//	role.replicas.mu > commitlog.releaser.releasing  (Store.SetRelease)
//	role.replicas.mu, replication.Master.mu > role.failover.mu  (replication.Group)
//	commitlog.releaser.mu > role.failover.mu  (Store.ConfirmWith)
//	role.logRepair.mu > store.Repairer.restoring, replication.LostParts.mu  (Store.Read and others)
//	topic.Table.mu, group.Table.mu, group.Modes.mu, group.Locks.mu > statelog.Recorder.mu > Log.mu
//	statelog.Applier.applying > the tables
//	growth.Redirector.mu > Log.mu  (store.Placer)
//
// Notifications about new records:
//
//	Log.writing > delay.Scheduler.mu, longpoll.shard.mu, transaction.pending.mu  (store.State.Arrived)
//	Log.writing > statelog.Applier.mu  (store.Deps.State)
//	longpoll.shard.mu > longpoll.runner.mu
//	commitlog.group.notifying > the locks of a connection, transaction.pending.mu  (store.Waiter)
//
// An append holds Log.mu, the lock of the commit log, only while it copies the record into the log's write buffer.
//
// The store holds store.dispatched.mu while it adds records to their consume queues.
//
// These callbacks are never called with store.dispatched.mu, topic.Table.mu or Log.mu held:
//   - topic.Hooks.Changed, which reports changed topics,
//   - store.State.Arrived, which reports that a message has become readable,
//   - the callbacks that report that an append has finished.
//
// # Decisions
//
// Topics and consumer groups are kept in copy-on-write maps (package nametable), so that a lookup takes no lock and
// allocates nothing.
//
// A consumer can commit an offset at a slave, which passes it on to the master later. In between, the topic may be
// created again, the offsets reset, or the group deleted. The master must then ignore the outdated offset. So each of
// these events raises a version number of the group's offsets, called their generation (see offset/generation.go). The
// slave sends the generation that it knew at the time of the commit, and the master compares it with the current one.
//
// The generation is the larger of two numbers, one in topic.Table and one in offset.Table. These tables share no
// counter, so both use the end position of the commit log, which grows over time. Suppose that the log ends at 500:
//   - If the topic is created now, topic.Table stores 500.
//   - If the offsets are then reset or the group is deleted, offset.Table stores 501, and the next time 502. It always
//     goes above both the end of the log and its own last number, so the generation rises even if the log has not
//     grown.
//
// New messages alone do not change the generation.
package broker
