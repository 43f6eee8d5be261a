// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package state keeps a broker's state, such as its topics and consumer offsets, the same at all brokers of a replica
// group. Other packages own the data, and register callbacks here to copy, save and delete it. The commit log is not
// part of this state: package replication copies it.
//
// The package uses these terms:
//   - A table is one stateful part of a broker, described by the type Table. Examples are the topics, the consumer
//     groups, the consumer offsets, the pending transactions and the progress of delayed messages.
//   - A copy is the transfer of all tables, page by page, from the master to a slave that has just connected.
//   - A record describes one change of a table. The master writes it to the commit log, using package statelog. A slave
//     first copies the tables, and then applies the records that were written later.
//   - To lead means to be the master. A broker that leads changes its tables directly, and applies no records.
//
// This package does not decide whether a broker is the master, or which master a slave copies. Package role does.
//
// The corresponding class of RocketMQ is SlaveSynchronize. That class copies the master's topics, offsets and other
// tables to a slave at intervals.
//
// # Rules for all tables
//
// A missing file is never treated as an empty table, because that would silently lose data. A broker whose file is
// missing or outdated must copy the tables from another broker before it can become the master. If no other broker can
// supply them, it either rebuilds the table, or tells the operator which file is affected and what to do. See
// lost_files.go.
//
// The deletion of a topic or a consumer group is recorded before it is carried out. If a crash or a failover interrupts
// the deletion, the restarted broker or the next master can then finish it. See deletion.go.
//
// # Adding a table
//
// To add a table, fill in a Table, pass it to State.Add, and write a test case in test/contract. Copies, backups and
// the other operations of State then include the new table automatically.
//
// The questions below are the contract between a table and this package. Use them as a checklist. After each question
// come the fields of Table that answer it. All of these fields are optional, and the type Table documents them.
//
// Files:
//   - How is the table saved, backed up and restored? Set Files, Open, Flush, Backup and Close. See State.Backup.
//   - What happens if the broker starts and the table's file is lost? Set Derived, Rebuild or SavedAtOnce. See
//     State.Unapplied and State.Lead.
//
// Replication and failover:
//   - How does a slave copy the table? Set Kind, Page, Restore, Apply and CaughtUp. See State.Follow.
//   - Does the table have a background task at a slave? Set Follow.
//   - Must the table react when a slave gets another master? Set Cut.
//   - Can a slave lack a part of the table, so that the slave must not be elected? Set Incomplete. See State.Unapplied.
//   - Could a planned change of the master lose any of the table's data? Set Lacks or Compare. See State.Lacks and
//     State.Compare.
//   - Must the table be prepared when the broker becomes the master? Set Lead. See State.Lead.
//   - Does the table have a background task at the master? Set Run.
//
// Some tables track messages in the log, such as timed messages that wait for delivery. For these tables:
//   - Must the table react when a message becomes readable? Set Arrived.
//   - Which log files must retention keep for the table? Set Needs and FreesSpace. See ForStore.
//   - Must the table react after retention has removed messages? Set Expired and Cleaned.
//   - Can the waiting messages move to the end of the log, to free an old log file? Set Waiting and Move. See
//     ForStore.Free.
//   - How many messages must still be delivered before the broker group is drained or removed? Set Pending. See
//     State.Pending.
//
// Deletions:
//   - What must be removed with a topic or a consumer group? Set Dependents, RemoveTopic and RemoveGroup. See
//     State.RemoveTopics and State.RemoveGroup.
//   - Does the table store messages outside the commit log, as the table of compacted topics does? Set RemoveBefore.
//     See Table.RemoveBefore.
package state
