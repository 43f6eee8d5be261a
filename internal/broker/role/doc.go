// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package role owns the role of a broker in its replica group: whether it is the master, whom it copies, and what it does with requests that
// only a master can serve.
//
//	status  what the broker is now, see status.go. Everything else asks Role for it
//	mode    who decides that: the settings (static.go) or the controllers (failover.go)
//
// In both modes, and at the start, a broker becomes the master by member.promote. A master never becomes a slave in place: Run returns a
// *ReopenError, and the broker is closed and opened again.
//
// RocketMQ: ReplicasManager, and the parts of BrokerController that depend on brokerRole.
//
// # Tables at a change of the role
//
// After connecting, State.runCopies copies the complete tables once; for a Java master it repeats this. So does a slave that cannot apply a
// record, and failover.watchTables keeps it from being elected until then. State.CatchUp applies the records that are not released yet at a
// new master. State.Lead finds out which delayed and timed messages were delivered (redelivery.FindDelivered). Saved progress must never
// cover a part of the log that may be removed: a master waits for confirmations first (State.Tasks, redelivery.Deliverer). With
// asynchronous replication that is not enough for transactions, so transaction.Manager.Rewind runs before a truncation.
//
// # Forwarding
//
// forwarder in broker/role/forward.go sends requests from a replica to the master. A master that was replaced, and is still in the in-sync
// set, forwards only oneway requests until it has been opened again: the new master waits for it.
//
// # Decisions
//
//   - A new master begins in place, a replaced one closes its store and opens it again (broker/reopen.go). Reason: the log of a new master
//     only grows; a replaced one may have to undo changes in all its tables, which a restart does already.
//   - Damaged records are replaced by those of another broker when they are read; only damage behind the last checkpoint makes a broker cut
//     its log and copy it again (failover.repair, failover.unusable). Reason: everything else stays readable, and the other broker may have
//     damage elsewhere; behind the checkpoint, queues and tables lack messages, too.
//   - A record is copied only from a log that has it in the same epoch (Role.LogPart). Reason: other brokers may have another
//     record there.
//   - A damaged part is copied unchanged, after the master has confirmed that it is damaged there (damaged_log.go). Reason: logs stay the
//     same, and damage on the way is never copied.
//   - A message is skipped, and a damaged part is returned to others, only if all other brokers of the group have answered that they do not
//     have it (failover.copyRecords). Reason: messages are given up only if they are lost everywhere.
//   - A broker remembers the parts that are lost everywhere (replication.LostParts). Reason: when another broker is down, its consumers
//     would wait for it.
//   - A broker that has nothing in common with the master renames the files of its messages (setAside). Reason: they may be the only copy.
//   - Requests go to all controllers, and the first response counts (failover.callControllers). Reason: one that is frozen delays nothing,
//     and copies of a request have no effect.
//   - A replica that cannot apply a state record registers again as suspect (failover.watchTables). Reason: released controllers know that
//     state, do not elect such a broker, and let an operator override it.
//   - A slave follows the pending transactions, but has no index of timed messages (transaction/follow.go, timer/progress.go). Reason: a
//     new master accepts messages at once; it builds the index while it delivers.
package role
