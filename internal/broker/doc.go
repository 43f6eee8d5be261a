// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broker implements the broker role: it stores messages and delivers them to consumers.
//
// routes.go maps request codes to handlers. Each kind of request has its own file, which begins with a list of its
// request codes and of what is not supported. broker.go creates the parts of the broker. storage.go opens and closes
// the files in the data directory. run.go runs the background tasks and stops the broker.
//
// Most of the work happens in the packages below this one. Package role decides whether the broker is the master.
// Package state keeps the tables (topics, consumer offsets and so on) equal on all brokers of a broker group. Packages
// produce and consume store and read messages, so their handlers in this package only decode requests and encode
// responses.
//
// Terms:
//
//   - A lane is a queue with a limited number of goroutines, for one kind of request that may block.
//   - A held pull is a pull request that waits for new messages (long polling).
//   - A send-back is the request of a consumer to deliver a message again later.
//
// RocketMQ: BrokerController and the classes in org.apache.rocketmq.broker.processor.
//
// # Rules for handlers
//
//   - Some values are pooled. A value of the type sending returns to its pool in its method done, a sendWaiter in
//     Flush, and a laterReply in Flush or Answer. Nothing may use the value afterwards, not even a log line.
//   - topic.Config, group.Config, group.Consumers and the settings are immutable snapshots. To change one, make a copy.
//   - The function passed to nametable.Table.GetOrPut must not call methods of the same Table.
//   - The callback ConnClosed runs once when a connection closes, and removes what the broker has stored for that
//     connection. A request of that connection, such as a heartbeat, may still be running and store something
//     afterwards. So code that stores something for a connection must then check Conn.Closed, and remove it again
//     if the connection is closed.
//   - Only store.Message.NoWait decides whether a send waits for the disk. Do not use the message property WAIT for
//     that: send-backs and delayed messages have WAIT=false, but must wait.
//   - Read the settings with Live.Load at each use. They can change while the broker runs. Live.Configured also
//     includes the changes that take effect only at the next start.
//   - The second (fast) port is always the main port minus 2, because clients compute it that way. It accepts no pulls.
//
// # Lock order
//
// a > b means that b may be locked while a is held. The name in parentheses is the package or the call in which that
// happens.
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
//	logRepair.mu > Repairer.restoring, LostParts.mu     (Store.Read and others)
//	topic.Table.mu, group.Table.mu, Modes.mu, Locks.mu > Recorder.mu > Log.mu  (statelog)
//	Applier.applying > the tables                       (statelog)
//	group.Filters.changing, group.Filters.writing > group.Filters.mu
//	Log.writing > Scheduler.mu, shard.mu, pending.mu    (store.State.Arrived)
//	Log.writing > Applier.mu                            (Deps.State)
//	group.notifying > the locks of a connection, pending.mu (waiters)
//
// Log.mu is held only while a record is copied. Hooks.Changed, store.State.Arrived and the waiters of appends are
// called while none of topic.Table.mu, Log.mu and dispatched.mu is held.
//
// # Decisions
//
//   - The names of topics and consumer groups are looked up in a table of 1024 copy-on-write parts
//     (nametable/table.go). Reason: lookups take no lock and allocate nothing.
//   - The members of consumer groups, the settings and the topics are immutable snapshots (group.Consumers,
//     config.Live, topic.Config). Reason: a request sees one state from beginning to end.
//   - A pull that auto-creates a consumer group does not wait until the group is on disk (group.Table.Find). Reason: a
//     crash that loses the group does no harm. The next pull creates it again with the same default settings, and its
//     offsets are stored separately.
//   - State files are opened only after the data directory is locked (storage.go). Reason: opening renames a damaged
//     file, and without the lock that file could belong to a running broker.
//   - Consumer offsets have generations. A new generation begins when the topic is created again, the offsets are
//     reset, or the consumer group is deleted. If a slave passes on an offset from an older generation, the master
//     ignores it. The number of a generation is a position in the log (offset/generation.go). Reason: the creation
//     of a topic already has such a position, and positions keep growing across elections without a separate
//     counter.
//   - The broker registers with each name server on a separate goroutine (package registration). Changes during a
//     registration are combined in the next registration, and after a broken connection everything is registered again.
//     Reason: a slow name server does not delay the others, and a restarted name server has all routes immediately.
package broker
