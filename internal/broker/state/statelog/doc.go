// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statelog keeps the tables of all brokers in a broker group the same. The tables hold topics, consumer groups,
// offsets, queue locks, and the progress of delayed and timed messages.
//
// When the master changes a table, for example by creating a topic, it appends the change to its commit log as a state
// record. The record is replicated like a message, so it survives the same failures as a message. Slaves apply the
// records in the order of the log, once the records are committed (stored on enough replicas).
//
// A master writes records through its [Term], which alone decides whether a record may be written. It decides by the
// record's [Kind], and kinds.go declares all of them. The Recorder appends what the Term allows, and the Applier applies
// the records at a slave. A client that has requested a change gets its response once the record is committed.
//
// # Decisions
//
//   - A master writes no state records until they are needed, usually when the first slave asks for a copy of its
//     tables. Earlier changes need no records, because a slave copies all tables when it connects
//     (broker/state/copy.go). Some features need records even without slaves (see State.StartRecording in package
//     state).
//
//   - A state record contains the complete new state of the changed item, for example all settings of a topic. So
//     applying a record twice does no harm, and a slave needs no version numbers to track what it has applied. It only
//     keeps a log position from which to continue.
//
//   - The log of a fenced master may grow, but only by the kinds that have Kind.BehindFence. A fence stops messages and
//     new work. It must not stop the records of work that was done before, because the mirror needs them, and not those
//     that free the disk or end the fence. Tables that the mirror can do without keep their changes until then.
//
//   - A slave removes the queues of a deleted topic only after the deletion is stored on enough replicas (see
//     State.removeQueues in package state). Until then, a failover can undo the deletion, and the topic would need its
//     queues again.
package statelog
