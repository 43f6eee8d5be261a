// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broker implements the broker role: it stores messages and delivers them to consumers.
//
// routes.go maps request codes to handlers. Each kind of request has its own file, which begins with a list of its
// request codes and of what is not supported. broker.go creates the parts of the broker. storage.go opens and closes
// the files in the data directory. run.go runs the background tasks and stops the broker.
//
// Most of the work happens in the packages below this one. Package "role" decides whether the broker is the master.
// Package "state" keeps the tables (topics, consumer offsets and so on) equal on all brokers of a broker group. The
// packages "produce" and "consume" store and read messages, so their handlers in this package only decode requests and
// encode responses.
//
// Terms:
//
//   - A lane is a pool of goroutines for one kind of request whose handler may block. If all its goroutines are busy,
//     further requests wait in line. (The consumer lanes of canary releases, in package canary, are something else.)
//   - A held pull is a pull request that waits for new messages (long polling).
//   - A send-back is the request of a consumer to deliver a message again later.
//
// The package corresponds to RocketMQ's class BrokerController and the classes in org.apache.rocketmq.broker.processor.
//
// # Rules for handlers
//
//   - Values of the types [sendWaiter], [laterReply] and produce.sending are reused through pools. Do not use a value
//     after it has returned to its pool, not even in a log line. These methods return their receiver to the pool:
//     sendWaiter.Flush, laterReply.Flush, laterReply.Answer and sending.done.
//   - Settings can change while the broker runs. Get them with Broker.cfg.Load each time they are needed.
//   - The broker's settings, topic.Config, group.Config and group.Consumers are immutable snapshots, so that a request
//     sees the same state from beginning to end. To change one, make a copy.
//   - After storing data for a connection, check Conn.Closed, and remove the data if the connection is closed. The
//     cleanup of a closed connection (the callback ConnClosed) runs only once, and may have run already.
//   - To decide whether a send waits for the disk, use store.Message.NoWait, never the message property WAIT. The
//     broker's copy of a delayed or sent-back message can have WAIT=false, but the broker must still wait for the disk
//     (see redelivery.Copy).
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
//	settingsHandler.mu > config.Live.mu, topic.Table.mu, registration.Registrar.mu
//	topic.Table.mu, group.Table.mu > the locks of nametable.Table, statefile.Journal.mu
//	group.consumerGroup.mu, group.producerGroup.mu > group.Members.mu
//	group.Filters.changing, group.Filters.writing > group.Filters.mu
//	groupcheck.Checker.checking > groupcheck.Checker.mu and the tables
//	lagMetrics.mu > the tables and the store
//
// Consumer offsets:
//
//	topic.Table.mu > offset.Table.mu  (topic.Hooks.Created)
//	offset.Table.writing > offset.Table.mu > offset.entry.mu
//	offset.generations.committing > group.Table.mu, topic.Table.mu, offset.Table.mu
//	offset.Table.writing > Log.syncing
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
