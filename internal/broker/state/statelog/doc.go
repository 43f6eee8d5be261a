// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statelog keeps the tables of all brokers in a broker group the same. The tables hold topics, consumer groups,
// offsets, queue locks, and the progress of delayed and timed messages.
//
// When the master changes a table, for example by creating a topic, it appends the change to its commit log as a state
// record. The record is replicated like a message, so it survives the same failures as a message. Slaves apply the
// records in the order of the log, once the records are committed (stored on enough replicas).
//
// The Recorder appends the records at the master, and the Applier applies them at a slave. A client that has requested
// a change gets its response once the record is committed. Encode describes the format of a record.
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
//   - A slave removes the queues of a deleted topic only after the deletion is stored on enough replicas (see
//     State.removeQueues in package state). Until then, a failover can undo the deletion, and the topic would need its
//     queues again.
package statelog

import "bytes"

// Kinds of state records.
const (
	Topic   = "topic"   // the settings of a topic, or its deletion
	Group   = "group"   // the settings of a consumer group, its deletion, or the topics that it must not read
	Mode    = "mode"    // whether a group consumes a topic by pull or by POP
	Offsets = "offsets" // the offsets of consumer groups
	Lock    = "lock"    // the queue locks of a client
	Delay   = "delay"   // the delivery progress of delayed messages
	Timer   = "timer"   // the delivery progress of timed messages
	// Mark is the kind of record that wraps another state record, or is empty. A slave applies the inner record if it
	// knows that record's kind, and otherwise skips it. (Outside a Mark record, an unknown kind is an error.)
	//
	// So a new release can add a table without breaking older slaves, by wrapping the table's records. The older slaves
	// miss these changes, so do this only if a broker can work without the table.
	//
	// An empty Mark record changes nothing. Recorder.Barrier appends one to wait for replication.
	Mark = "mark"
	// Reload is the kind of record that makes slaves fetch a new copy of the master's tables. The master uses it after
	// it has failed to write a state record, because the slaves have then missed a change.
	Reload = "reload"
)

// Encode returns the content of a state record, the log record that describes one change to a broker's tables. The
// content is the kind of the record, such as Topic, followed by a newline and the change, which is usually JSON.
func Encode(kind string, change []byte) []byte {
	b := make([]byte, 0, len(kind)+1+len(change))
	b = append(b, kind...)
	b = append(b, '\n')
	return append(b, change...)
}

// Decode splits the content of a state record into two parts: the kind of the record, and the data that describes what
// has changed.
func Decode(content []byte) (kind string, change []byte) {
	first, rest, _ := bytes.Cut(content, []byte{'\n'})
	return string(first), rest
}
