// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package state holds the list of all stateful parts of a broker, such as its topics and consumer offsets, and keeps
// these parts the same at all brokers of a replica group.
//
// The package uses these terms:
//   - A table is one stateful part of a broker, described by the type Table. Examples are the topics, the consumer
//     groups, the consumer offsets, the pending transactions and the progress of delayed messages.
//   - A copy is the transfer of all tables, page by page, from the master to a slave that has just connected.
//   - A record describes one change of a table. The master writes it to the commit log, using package statelog. A slave
//     first copies the tables, and then applies the records that were written later.
//   - To lead means to be the master. A broker that leads changes its tables directly, and applies no records.
//
// # The contract
//
// Each stateful part of a broker, such as its topics, is registered as a table with State.Add. The caller must answer
// the questions below, by setting fields of the Table struct. The last column names the operation that uses these
// fields. Each operation goes through all tables.
//
//	question                          fields of Table                          operation
//	how is it copied?                 Kind, Page, Restore, Apply, CaughtUp     replica copy: State.Follow
//	how is it saved and restored?     Files, Open, Flush, Backup, Close        backup: State.Backup
//	what if its file is lost?         Derived, Rebuild, SavedAtOnce            start: State.Unapplied, State.Lead
//	does a slave have all of it?      Incomplete                               election: State.Unapplied
//	can the copy take over?           Lacks, Compare                           planned moves: State.Lacks, State.Compare
//	what does it do in each role?     Follow, Cut, Lead, Run, Arrived          failover: State.Lead
//	which log positions does it need? Needs, FreesSpace, Expired, Cleaned      retention: ForStore
//	can it do without an old file?    Waiting, Move                            retention: ForStore.Free
//	what does it have to deliver?     Pending                                  drain and removal: State.Pending
//	what does a deletion mean?        Dependents, RemoveTopic, RemoveGroup     State.RemoveTopics, State.RemoveGroup
//	what if a deletion arrives late?  RemoveBefore                             State.RemoveBefore
//
// Three operations handle the tables in the order in which they were added: copying the tables, becoming the master,
// and closing. During these operations, a table may assume that all tables added before it have already been handled.
//
// Each table that is registered with State.Add needs a test case in test/contract.
//
// Two rules hold for all tables.
//
// First, if the file of a table is missing, the broker must not assume that the table is empty. It would silently lose
// the table's content. So a broker with a missing or outdated file must copy the tables from another broker before it
// can become the master. If no other broker can supply them, the broker either rebuilds the table, or tells the
// operator which file is affected and what to do. See lost_files.go.
//
// Second, the deletion of a topic or a consumer group is recorded before it is carried out. If a crash or a failover
// interrupts the deletion, the restarted broker or the next master can then finish it. See deletion.go.
//
// This package does not decide whether a broker is the master, or which master a slave copies. Package role does.
//
// The corresponding class of RocketMQ is SlaveSynchronize. That class copies the master's topics, offsets and other
// tables to a slave at intervals.
package state
