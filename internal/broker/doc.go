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
// Handlers must follow these rules when they use pooled or shared values:
//
//   - Values of the types [sendWaiter], [laterReply] and produce.sending are reused through pools. Do not use a value
//     after it has returned to its pool, not even in a log line. These methods return their receiver to the pool:
//     sendWaiter.Flush, laterReply.Flush, laterReply.Answer and sending.done.
//   - topic.Config, group.Config, group.Consumers and the settings are immutable snapshots. To change one, make a copy.
//   - The function passed to nametable.Table.GetOrPut must not call methods of the same Table.
//
// A handler that stores data for a connection must check Conn.Closed afterwards. If the connection is closed, the
// handler must remove the data itself. The cleanup of a closed connection (the callback ConnClosed) runs only once, and
// may have run before the data was stored.
//
// To decide whether a send waits for the disk, use store.Message.NoWait, never the message property WAIT. The two
// differ when the broker copies a delayed or sent-back message. The copy has WAIT=false, as in RocketMQ, but the broker
// must still wait for the disk. The original is not delivered again, so losing the copy would lose the message.
//
// Settings can change while the broker runs, so get them from Broker.cfg, a config.Live, each time they are needed. Its
// method Load returns the values in effect. Its method Configured also includes the changes that take effect only at
// the next start.
//
// The broker's second port, the fast port, is always the main port minus 2, because clients compute it that way. It
// accepts no pulls or pops.
//
// # Lock order
//
// The lists below use this notation:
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
// The store holds store.dispatched.mu while it adds records to their consume queues. That lock, topic.Table.mu and
// Log.mu are never held while one of these callbacks runs:
//   - Hooks.Changed, which reports changed topics,
//   - store.State.Arrived, which reports that a message has become readable,
//   - the callbacks that report that an append has finished.
//
// # Decisions
//
// Topics and consumer groups are looked up in copy-on-write maps, so a lookup takes no lock and allocates nothing.
// Package nametable spreads the names over 1024 such maps, so that a change has little to copy.
//
// A request sees the same state from beginning to end, because it reads these values as immutable snapshots:
//   - the settings of the broker (config.Live)
//   - the settings of a topic (topic.Config)
//   - the member list of a consumer group (group.Consumers)
//
// When a pull auto-creates a consumer group, group.Table.FindFor does not wait until the group is on disk. A crash that
// loses the group does no harm. The next pull creates it again with the same default settings, and its offsets are
// stored separately.
//
// The broker locks its data directory before it opens any state file, such as the file with the topics (see
// storage.go). The reason is that the broker renames a state file that it finds damaged. Without the lock, it could
// rename a file that another running broker uses.
//
// The master must ignore outdated consumer offsets from a slave. For that, the offsets of a group in a topic have a
// version number, called their generation (see offset/generation.go):
//  1. A consumer commits an offset at a slave. The slave notes the current generation, for example 100.
//  2. The topic is created again, the offsets are reset, or the group is deleted. The generation rises, say to 500.
//  3. The slave passes the offset on to the master, with generation 100. The master ignores it, as 100 is below 500.
//
// The generation is the larger of two stored numbers. Both come from the position at which the commit log ends, because
// that position grows over time:
//   - The topic's settings hold the end of the log at the topic's creation, for example 500. If the topic gets
//     messages, the log grows. So a later topic of the same name has a higher number.
//   - offset.Table holds a number for the last reset of the offsets or deletion of the group. These can happen without
//     any new message, so the end of the log alone is not enough. Each gets a number above the end of the log, and
//     above those of all earlier resets and deletions. While the log ends at 500, two resets get 501 and 502.
//
// The broker registers with each name server on a separate goroutine (package registration), so that a slow name server
// does not delay the others. Changes that happen during a registration are sent together in the next one. After a
// broken connection, everything is registered again, so that a restarted name server has all routes immediately.
package broker
