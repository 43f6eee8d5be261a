// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package state holds the list of all stateful parts of a broker, and keeps these parts the same at all brokers of
// a replica group.
//
// The package uses these terms:
//   - A table is one part in the list, see Table. Examples are topics, consumer groups, deletions, queue ends, offsets,
//     delayed messages, transactions, timers, the catalog of tiered storage, and POP leases.
//   - A copy is the transfer of all tables, page by page, from the master to a slave that has just connected.
//   - A record is a change of a table that the master writes to the message log, see package statelog. A slave first
//     copies the tables, and then applies the records that were written later.
//   - A broker leads while it is the master. It then changes the tables itself, instead of applying records.
//
// # The contract
//
// Every table answers the questions below through the fields of its Table value. Each operation goes through the whole
// list, so a part that is added with State.Add takes part in all operations.
//
//	question                          fields of Table                          operation
//	how is it copied?                 Kind, Page, Restore, Apply, CaughtUp     replica copy: State.Follow
//	how is it saved and restored?     Files, Open, Flush, Backup, Close        backup: State.Backup
//	what if its file is lost?         Derived, Rebuild, SavedAtOnce            start: State.Unapplied, State.Lead
//	does a slave have all of it?      Incomplete                               election: State.Unapplied
//	can the copy take over?           Lacks, Compare                           planned moves: State.Lacks, State.Compare
//	what does it do in each role?     Follow, Lead, Run, Arrived               failover: State.Lead
//	which log positions does it need? Needs, FreesSpace, Expired, Cleaned      retention: ForStore
//	can it do without an old file?    Waiting, Move                            retention: ForStore.Free
//	what does it have to deliver?     Pending                                  drain and removal: State.Pending
//	what does a deletion mean?        Dependents, RemoveTopic, RemoveGroup     State.RemoveTopics, State.RemoveGroup
//	what if a deletion arrives late?  RemoveBefore                             State.RemoveBefore
//
// Three operations go through the tables in the order of the list: copying, becoming the master, and closing. So during
// these operations, a table may assume that the tables before it in the list have already been handled. Each table
// needs a test case in test/contract.
//
// Two rules hold for all tables:
//   - A missing file must not be treated as an empty table, because the broker would then silently lose its content. A
//     replica with a lost or outdated file copies the tables before it can lead. A broker that has no other broker to
//     copy from rebuilds the table, or reports the file and the remedy. See lost_files.go.
//   - A deletion is recorded before it is carried out, so that it resumes after a crash or at the next master. See
//     deletion.go.
//
// Package role decides when a broker leads, and which master it follows otherwise.
//
// RocketMQ: SlaveSynchronize, which copies the tables at intervals.
package state
