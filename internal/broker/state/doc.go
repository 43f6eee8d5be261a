// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package state keeps a broker's state, such as its topics and consumer offsets, the same at all brokers of a broker
// group. Other packages own the data, and register callbacks here to copy, save and delete it. The commit log is not
// part of this state: package replication copies it.
//
// Each part of the state is a [Component], and most components keep their data in a table. Examples are the topics, the
// consumer groups, the consumer offsets, the pending transactions and the progress of delayed messages. A slave keeps
// its tables up to date like this:
//  1. When it connects to the master, it copies all tables, page by page.
//  2. Whenever the master changes a table, the master writes a record of that change to the commit log, through
//     [State.Term].
//  3. The slave receives these records with the log, and applies them to its own tables.
//
// Five features must handle all of this state, and therefore use the list of components: copying to replicas, backup,
// retention, draining a broker, and deleting a topic or a consumer group.
//
// The master changes its tables directly, and applies no records. In this package, "to lead" means to be the master.
//
// This package does not decide whether a broker is the master, or which master a slave copies. Package role does.
//
// Three packages affect the state as a whole. Package datasettings copies the settings about the stored data to slaves
// and mirrors, so that they still apply after a failover. Package upgrade prevents the use of a new data format until
// the upgrade is finished. Package isolation spreads enableNamespaces to all broker groups.
//
// The corresponding class of RocketMQ is SlaveSynchronize. That class copies the master's topics, offsets and other
// tables to a slave at intervals.
//
// # Rules for all components
//
// A component has no rule of its own for when it may write a record. It declares a statelog.Kind, asks the term before
// it changes its table, and then passes the change to the term. The term checks the role, the fence and the data format.
//
// A missing file is never treated as an empty table, because that would silently lose data. A broker whose file is
// missing or outdated must copy the tables from another broker before it can become the master. If no other broker can
// supply them, it either rebuilds the table, or tells the operator which file is affected and what to do. See
// lost_files.go.
//
// The deletion of a topic or a consumer group is recorded before it is carried out. If a crash or a failover interrupts
// the deletion, the restarted broker or the next master can then finish it. See deletion.go.
//
// A component may save the position up to which it has processed the log only when no election can remove the records
// before it. After an election, a broker cuts off the records that the new master lacks. If the log were cut back to
// 900, a saved position of 1,000 would lie beyond its end.
//
// # Adding a component
//
// To add a component, declare the kind of its records in package statelog, fill in a Component, and pass it to State.Add.
// Copies, backups and the other operations of State then include it automatically. Write a test case in
// test/servers/contract. Package statemap has all callbacks for a map or a single value.
//
// The questions below are the contract between a component and this package. Use them as a checklist. The type
// Component has six sections of optional fields, in the same order as these six lists. Each section documents the
// fields that answer the questions of its list.
//
// Copying to a slave (see State.Follow):
//   - How does a slave copy the component, and how does it apply a later change?
//   - Can a slave lack a part of the component, so that the slave must not be elected?
//
// Planned changes of the master (see State.Lacks and State.Compare):
//   - Would any of the component's data be lost if a slave became the master now?
//
// Files (see State.Backup):
//   - How is the component saved, backed up and restored?
//   - What happens if the broker starts and the component's file is lost?
//
// Work at the master and at a slave (see State.Lead):
//   - Does the component have a background task at the master, or at a slave?
//   - Must the component be prepared when the broker becomes the master?
//   - Must the component react when a slave gets another master, or when a message becomes readable?
//
// Messages that wait in the commit log, such as timed messages (see ForStore and State.Pending):
//   - Which old log files must the broker keep, because the component still needs messages in them?
//   - Can these messages move to the end of the log, so that an old file can be deleted?
//   - Must the component react after the broker has deleted old messages?
//   - How many messages must the component still deliver before the broker group is drained or removed?
//
// Deletions (see State.RemoveTopics and State.RemoveGroup):
//   - What must be removed together with a topic or a consumer group?
//   - Does the component store messages outside the commit log, as the table of compacted topics does? If so, see
//     Component.RemoveBefore.
package state
