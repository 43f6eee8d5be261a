// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package role owns the role of a broker in its replica group. The role says whether the broker is the master, which
// broker it copies, and what it does with requests that only a master can serve.
//
// # Terms
//
//   - The status is what the broker is at present: following, promoting, leading or resigned (status.go). All other
//     parts of the broker ask Role for the status.
//   - The mode is the authority that decides the status: either the settings (static.go) or the controllers
//     (failover.go).
//   - A suspect broker is a broker that may have lost messages after it confirmed them. The controllers do not normally
//     elect it.
//
// In both modes, and also when it starts, a broker becomes the master through member.promote. A running master never
// turns into a slave. Instead, Run returns a *ReopenError, and the broker is closed and opened again.
//
// The package corresponds to RocketMQ's ReplicasManager, and to the parts of BrokerController that depend on
// brokerRole.
//
// # Tables at a change of the role
//
// The tables hold the state beside the log, such as topics and consumer offsets (package state). After a slave has
// connected, State.runCopies copies the complete tables once. It copies them again if the master is a Java broker, or
// if the slave cannot apply a state record. In the second case, failover.watchTables keeps the slave from being elected
// until the copy is done.
//
// At a new master, State.CatchUp applies the state records that are in the log but not released to consumers yet.
// State.Lead then finds out which delayed and timed messages were already delivered (redelivery.FindDelivered).
//
// An election may remove the unconfirmed end of the log. The saved progress of delayed messages, timed messages and
// transactions must never depend on that part. So a master waits for the confirmations of its followers before it saves
// progress (State.Tasks, redelivery.Deliverer). With asynchronous replication, that is not enough for transactions, so
// transaction.Manager.Rewind runs before the log is truncated.
//
// # Forwarding
//
// The type forwarder in broker/role/forward.go passes requests from a replica on to the master. A replaced master that
// is still in the in-sync set forwards only oneway requests until it has been opened again. The reason is that the new
// master waits for this broker before it answers.
//
// # Decisions
//
//   - A follower becomes the master without closing its store, but a replaced master closes its store and opens it
//     again (broker/reopen.go). Reason: the log of a new master only grows. A replaced master may have to undo changes
//     in all its tables, and the recovery at a restart already does that.
//   - When a damaged record is read, it is replaced by the record of another broker. Only damage after the last
//     checkpoint makes a broker cut its log and copy it again (failover.repair, failover.unusable). Reason: when only
//     one record is replaced, all other records stay readable, and the other broker may have damage elsewhere. That is
//     not enough for damage after the checkpoint, because the queues and tables then lack the damaged messages, too.
//   - A replacement for a damaged record is copied only from a log that has the record in the same epoch
//     (Role.LogPart). Reason: the logs of other brokers may have a different record at that offset.
//   - A follower copies a damaged part of the log unchanged, after the master has confirmed that its own log is damaged
//     there (damaged_log.go). Reason: the logs stay identical, and bytes that were damaged in the network are never
//     stored.
//   - A damaged message is skipped, and a damaged part is sent to other brokers, only after all other brokers of the
//     replica group have answered that they have no intact copy (failover.copyRecords). Reason: a message is given up
//     only if it is lost everywhere.
//   - A broker remembers the parts of the log that are lost everywhere (replication.LostParts). Reason: otherwise its
//     consumers would have to wait at such a part whenever another broker of the replica group is down.
//   - If the log of a broker has nothing in common with the master's log, the broker renames its files instead of
//     deleting them (setAside). Reason: they may hold the only copy of their messages.
//   - A broker sends each controller request to all controllers at once, and uses the first response
//     (failover.callControllers). Reason: a frozen controller then delays nothing, and the extra copies of a request
//     have no effect.
//   - A replica that cannot apply a state record registers again as suspect (failover.watchTables). Reason: the
//     controllers of all releases know suspect brokers, do not elect them, and let an operator override that.
//   - A slave keeps track of the pending transactions, but keeps no index of timed messages (transaction/follow.go,
//     timer/progress.go). Reason: a new master must accept messages at once, and it can build the index while it
//     delivers.
package role
