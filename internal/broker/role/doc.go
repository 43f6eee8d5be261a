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
// At a new master, State.CatchUp applies the state records at the end of the log, which the broker has copied but does
// not know to be confirmed yet. State.Lead then finds out which delayed and timed messages were already delivered
// (redelivery.FindDelivered).
//
// An election may remove the unconfirmed end of the log. A broker saves how far it has processed delayed messages,
// timed messages and transactions, and this progress must never include work in the unconfirmed part. For example,
// a delayed message would be lost if it were saved as delivered, and the election then removed the delivered copy.
// So a master waits for the confirmations of its followers before it saves progress (State.Tasks,
// redelivery.Deliverer).
//
// With asynchronous replication, the removed part may still contain the commit or rollback of a transaction. So
// before the log is truncated, transaction.Manager.Rewind makes such transactions pending again.
//
// # Forwarding
//
// The type forwarder in broker/role/forward.go passes requests from a replica on to the master.
//
// A replaced master that is still in the in-sync set is a special case. It does not copy the log until it has been
// opened again. The new master waits for the whole in-sync set, so it cannot answer during that time. The replaced
// master therefore forwards only oneway requests, which need no answer.
//
// # Decisions
//
//   - A follower becomes the master without closing its store, but a replaced master closes its store and opens it
//     again (broker/reopen.go). Reason: the log of a new master only grows. A replaced master may have to undo changes
//     in all its tables, and the recovery at a restart already does that.
//   - When a broker reads a damaged record, it replaces the record with the copy of another broker. Reason:
//     truncating the log there would also remove intact records, and the other broker's copies of those may be
//     damaged. The broker truncates its log and copies it again only if the damage lies after the last checkpoint
//     (failover.repair, failover.unusable). Reason: recovery builds the queues and tables from that part of the
//     log. They then lack the damaged messages, and replacing the record would not add them.
//   - A replacement for a damaged record is copied only from a log that has the record in the same epoch
//     (Role.LogPart). Reason: the logs of other brokers may have a different record at that offset.
//   - When a follower receives damaged bytes, it asks the master whether the master's own log is damaged there. Only
//     then does it store the bytes, unchanged (damaged_log.go). Reason: the two logs must stay identical, but bytes
//     that were damaged in the network must never be stored.
//   - A broker gives up a damaged part of its log only after all other brokers of the replica group have answered
//     that they have no intact copy (failover.copyRecords). Only then does it skip the damaged messages, and send
//     the damaged bytes to other brokers. Reason: a message is given up only if it is lost everywhere.
//   - A broker remembers the parts of the log that are lost everywhere (replication.LostParts). Reason: otherwise it
//     would have to ask all other brokers again whenever a consumer reaches such a part. If one of them were down, the
//     consumer would have to wait.
//   - If the log of a broker has nothing in common with the master's log, the broker renames its files instead of
//     deleting them (setAside). Reason: they may hold the only copy of their messages.
//   - A broker sends each controller request to all controllers at once, and uses the first response
//     (failover.callControllers). Reason: a frozen controller then delays nothing, and the extra copies of a request
//     have no effect.
//   - A replica that cannot apply a state record registers again with the controllers, as a suspect broker
//     (failover.watchTables). Reason: that keeps it from being elected, even by controllers of earlier releases.
//     All releases know suspect brokers, do not elect them, and let an operator override that.
//   - A slave keeps track of the pending transactions (transaction/follow.go). Reason: as a new master, it must accept
//     commits and rollbacks at once. A slave keeps no index of timed messages (timer/progress.go). Reason: a new master
//     can build that index while it already delivers.
package role
