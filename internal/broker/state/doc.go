// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package state has the one list of the stateful parts of a broker, and keeps them the same at all brokers of a replica group.
//
//	table   a part in the list, see Table: topics, groups, deletions, queue ends, offsets, delays, transactions, timers, tier catalog, POP, ...
//	copy    a slave fetches all tables from its master, in pages, when it connects
//	record  a change of a table in the message log, see package statelog. Slaves apply the records that follow their copy
//	lead    to change the tables as the master, instead of applying records
//
// # The contract
//
// Each table answers the same questions. The operations walk the list, so a part that is added with State.Add takes part in all of them.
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
//	and one that is learned late?     RemoveBefore                             State.RemoveBefore
//
// Tables are copied, led and closed in the order of the list, so a table may rely on those before it. Each table needs a case in test/contract.
//
// Two rules hold for all tables:
//
//   - Missing is not empty. A replica with a lost or stale file copies the tables before it leads. A broker that has nobody to ask rebuilds
//     the table, or names the file and the remedy. See lost_files.go.
//   - A deletion is recorded first, and resumes after a crash or at the next master. See deletion.go.
//
// Package role decides when a broker leads and whom it follows.
//
// RocketMQ: SlaveSynchronize, which copies the tables at intervals.
package state
