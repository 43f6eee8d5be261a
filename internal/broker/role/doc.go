// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package role owns the role of a broker in its replica group. The role says whether the broker is the master, which
// broker it copies, and what it does with requests that only a master can serve.
//
// # Terms
//
//   - The status of a broker is "following", "promoting", "leading" or "resigned" (status.go). All other parts of the
//     broker ask Role for the status.
//   - The mode says who decides the status. In static mode, the settings decide (static.go). In failover mode, the
//     controllers decide (failover.go).
//   - A broker is suspect if it may have lost messages that it had confirmed. The controllers do not normally elect a
//     suspect broker.
//
// A broker always becomes the master through member.promote, whether the settings or the controllers have chosen it. A
// running master never turns directly into a slave. Instead, Run returns a *ReopenError, and the caller closes the
// broker and opens it again.
//
// The package corresponds to RocketMQ's ReplicasManager, and to the parts of BrokerController that depend on
// brokerRole.
//
// # Tables at a change of the role
//
// Besides its log, a broker has tables, such as its topics and consumer offsets (package state). A slave copies the
// complete tables once, when it connects to its master (State.runCopies). After that, the slave learns of changes from
// the log, to which the master writes them as state records.
//
// A slave copies the complete tables again whenever it may have missed a change, for example in these cases:
//   - The master is a Java broker, which does not write the changes of its tables to the log.
//   - The slave has failed to apply a change from the log. Its tables are then out of date, so it cannot be elected
//     until the copy is done (failover.watchTables).
//
// A slave applies a state record (a change of a table) only after the master has reported that part of the log as
// confirmed. So the last records in a slave's log may not be applied yet. A slave that becomes the master first applies
// these records (State.CatchUp).
//
// A new master then finds out which delayed and timed messages the old master has already delivered (State.Lead,
// redelivery.FindDelivered).
//
// After an election, a former master may have to cut off the records at the end of its log that its followers had not
// confirmed. This could lose a message whose delivery the master has already saved as done.
//
// For example, a master delivers a delayed message by appending a copy of it to the log. Suppose that it saves the
// message as delivered, and the copy is then cut off. No broker would deliver the message again, so it would be lost.
//
// To prevent this loss, the master first waits until its followers have confirmed the copy. Only then does it save the
// message as delivered. The same rule applies to timed messages and transactions (State.Tasks, redelivery.Deliverer).
//
// With asynchronous replication, truncating the log after an election can remove the commit or rollback of a
// transaction. Before the log is truncated, transaction.Manager.Rewind therefore marks such transactions as pending
// again.
//
// # Forwarding
//
// The type forwarder in broker/role/forward.go passes requests from a replica on to the master.
//
// A master that has just been replaced is a special case. While it is still in the in-sync set, it forwards only oneway
// requests, which need no response.
//
// A request that needs a response would hang. For example, the new master answers a send only when all in-sync replicas
// have copied the message. The replaced master is one of these replicas, but it copies nothing until it has been
// reopened as a slave.
//
// # Decisions
//
//   - A follower becomes the master without closing its store, because its log only grows. A replaced master closes
//     its store and opens it again (broker/reopen.go). Reason: the replaced master may have to undo changes in all its
//     tables. Opening the store runs the recovery code, which already does that.
//
//   - When a broker reads a damaged record, it replaces only that record, with a copy from another broker. Reason:
//     truncating the log there would also remove intact records, and the other broker's copies of those may be damaged.
//
//   - If a damaged record lies after the last checkpoint, the broker truncates its log, and copies the rest again from
//     the master (failover.repair, failover.unusable). Reason: recovery has already built the queues and tables from
//     that part of the log, and has left out the damaged message. If the broker only replaced the record, the message
//     would still be missing from its queue.
//
//   - A broker takes the replacement for a damaged record from another broker only if both logs have the same epoch
//     (the term of one master) at that offset (Role.LogPart). Reason: if the epochs differ, different masters have
//     written the two logs at that offset, so the other log may hold a different message there.
//
//   - When a follower receives damaged bytes, it asks the master whether the master's own log is damaged there
//     (damaged_log.go). If so, the follower stores the bytes unchanged, because the two logs must stay identical. If
//     not, the bytes were damaged in the network, and the follower must not store them.
//
//   - A broker treats a damaged part of its log as lost only after all other brokers of the replica group have answered
//     that they have no intact copy (failover.copyRecords). Until then, neither consumers nor slaves get past the
//     damaged part. Reason: no message may be skipped while any broker still has it.
//
//   - A broker remembers the parts of the log that are lost on all brokers (replication.LostParts). Reason: otherwise
//     it would have to ask all other brokers again whenever a consumer reaches such a part. If one of them were down,
//     the consumer would have to wait.
//
//   - A follower whose log shares no messages with the master's log must start again with an empty log. It renames its
//     old files instead of deleting them (setAside). Reason: those files may hold the only copy of their messages.
//
//   - A broker sends each controller request to all controllers at once, and uses the first response
//     (failover.callControllers). Reason: a frozen controller then delays nothing, and the extra copies of a request
//     have no effect.
//
//   - A replica that fails to apply a change to its tables must not be elected. To prevent its election, it registers
//     again with the controllers and declares itself suspect, as if it had lost messages (failover.watchTables).
//     Reason: controllers of earlier releases already understand that declaration. They elect a suspect broker only if
//     an operator forces the election, or if the group has no other broker.
//
//   - A slave keeps track of the pending transactions (transaction/follow.go). Reason: as a new master, it must accept
//     commits and rollbacks at once.
//
//   - A slave keeps no index of timed messages (timer/progress.go). Reason: a new master can start to deliver timed
//     messages while it is still building that index.
package role
