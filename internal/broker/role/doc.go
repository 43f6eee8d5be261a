// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package role tracks and changes the role of a broker in its replica group. The role determines:
//   - whether the broker is the master,
//   - from which broker it copies the log,
//   - what it does with requests that only a master can serve.
//
// Most sections below describe what happens when the master changes. The last two are for reference: they list design
// decisions and their reasons.
//
// # Terms
//
//   - A replica is any broker of the group, whether it is the master or a slave.
//   - A slave is a broker that copies the master's log. The code also calls it a follower.
//   - The old master is the broker that was the master before the latest election.
//   - A slave confirms a record of the log by telling the master that it has copied the record. The record counts as
//     confirmed once enough slaves have done so.
//   - The status says whether a broker is the master. It is "following" (not the master), "promoting" (becoming the
//     master), "leading" (the master) or "resigned" (no longer the master). All other parts of the broker ask Role for
//     the status.
//   - The mode says who decides the status. In static mode, the broker's settings decide. In failover mode, the
//     controllers decide. The two modes are implemented in static.go and failover.go.
//   - A broker is suspect if it may have lost messages that it had reported as stored. The controllers do not normally
//     elect a suspect broker.
//
// In both modes, a broker becomes the master through member.promote. A running master never turns directly into a
// slave. Instead, Role.Run returns a *ReopenError, and the caller closes the broker and opens it again.
//
// The package corresponds to RocketMQ's ReplicasManager, and to the parts of BrokerController that depend on
// brokerRole.
//
// # Keeping topics, offsets and other state when the master changes
//
// Besides its log, a broker has tables, such as its topics and consumer offsets. The type State of package state
// manages them. A slave copies the complete tables when it connects to its master. After that, the master writes each
// change to the log as a "state record", and the slave reads the change from there.
//
// A slave copies the complete tables again whenever it may have missed a change, for example in these cases:
//   - The master is a Java broker, which does not write the changes of its tables to the log.
//   - The slave has failed to apply a change from the log, so its tables are out of date. It is not normally elected
//     until it has copied them again (failover.watchTables).
//
// A slave applies a state record only after the master has reported that the record is confirmed. So the newest records
// in a slave's log may not be applied yet. Before a slave becomes the master, it calls State.CatchUp to apply them.
//
// # Delayed messages, timed messages and transactions when the master changes
//
// A new master finds out which delayed and timed messages the old master has already delivered, so that it does not
// deliver them again. State.Lead and redelivery.FindDelivered implement this step.
//
// To deliver a delayed message, the master appends a copy of it to the log. A file outside the log records which
// delayed messages are delivered. The master updates that file only after the slaves have confirmed the copy. Updating
// it earlier could lose the message:
//  1. Broker A is the master. It appends the copy, and records in its file that the message is delivered.
//  2. Broker B is elected before it has the copy.
//  3. A truncates the unconfirmed end of its log, which removes the copy.
//  4. A's file still counts the message as delivered. If A becomes the master again with this file, it skips the
//     message.
//
// For timed messages and transactions, too, the master saves only the progress that the slaves have confirmed. The code
// is in State.Tasks and redelivery.Deliverer.
//
// With asynchronous replication, truncating the log after an election can remove the commit or rollback of a
// transaction. Before the log is truncated, transaction.Manager.Rewind therefore marks such transactions as pending
// again.
//
// # Forwarding
//
// Only a master can serve some requests, such as sends. Another broker that receives such a request can forward it to
// the master. The code is in forward.go.
//
// After an election, the old master keeps running for a moment before it is closed and opened again as a slave. If it
// is still in the in-sync set, it forwards only oneway requests during that time. A forwarded send would get no
// response, because the new master would wait for the old master to copy the message (see failover.delaysMaster).
//
// # Decisions about damaged logs
//
//   - When a running broker reads a damaged record, it copies only that record from another broker. It does not
//     truncate its log and copy all later records too. Reason: a later record may be intact on this broker, but damaged
//     on the other one.
//
//   - At startup, in contrast, the broker does truncate its log at a damaged record, and copies the rest from the
//     master again (failover.repair, failover.unusable). This applies to the newest part of the log, which recovery
//     replays to build the queues and tables. Reason: recovery has built them without the damaged message, and
//     replacing only the record would not add the message to its queue.
//
//   - The replacement for a damaged record must come from a log that has the same epoch at that offset (Role.LogPart).
//     An epoch is the term of one master. Reason: two logs that were written by different masters may hold different
//     messages at the same offset.
//
//   - When a slave receives damaged bytes, it asks the master whether the master's own log is damaged there
//     (damaged_log.go). If so, the slave stores the bytes unchanged, because the two logs must stay identical. If not,
//     the bytes were damaged in the network, and the slave must not store them.
//
//   - A damaged part of the log counts as lost once every other broker of the group has answered that it has no intact
//     copy (failover.copyRecords). Until then, consumers and slaves wait at the damaged part. Reason: a message must
//     not be skipped while any broker still has it.
//
//   - A broker remembers the parts of the log that are lost on all brokers (replication.LostParts). Reason: otherwise
//     it would have to ask all other brokers again whenever a consumer reaches such a part. If one of them were down,
//     the consumer would have to wait.
//
// # Other decisions
//
//   - The old master closes its store and opens it again (broker/reopen.go). Reason: it must remove the records that
//     the new master lacks. It must also undo their effects on its tables, such as a committed offset. Opening the
//     store runs the recovery code, which does that. A slave that becomes the master removes no records, so its store
//     stays open.
//
//   - A slave whose log shares no messages with the master's log must start again with an empty log. It renames its old
//     files instead of deleting them (setAside). Reason: those files may hold the only copy of their messages.
//
//   - A broker sends each controller request to all controllers at once, and uses the first response
//     (failover.callControllers). Reason: a frozen controller then delays nothing. Every controller passes the request
//     on to the controllers' leader, which accepts it only once.
//
//   - A slave that fails to apply a change to its tables reports itself as suspect, although it has lost no messages
//     (failover.watchTables). The controllers then elect it only if an operator forces the election, or if the group
//     has no other broker. Reason for calling it suspect: controllers of earlier releases would not understand a
//     separate flag for outdated tables.
//
//   - A slave keeps track of the pending transactions (transaction/follow.go). Reason: as a new master, it must accept
//     commits and rollbacks at once.
//
//   - A slave builds its index of timed messages only when it becomes the master (timer/progress.go). Reason: the index
//     is not needed earlier, because a new master can deliver timed messages while it is still building the index.
package role
