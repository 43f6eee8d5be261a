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
// a change gets its response once the record is committed.
//
// A state record describes one change. It consists of the record's kind, a newline, and the complete new state of the
// changed item, usually in JSON. For example, the record for a changed topic contains all settings of the topic.
//
// # Decisions
//
//   - A master writes no state records until the first slave asks for a copy of its tables. So a broker without slaves
//     writes none. Earlier changes need no records, because a slave copies all tables when it connects
//     (broker/state/copy.go).
//
//   - A state record contains the complete new state of an item, so applying it twice does no harm. A slave therefore
//     needs no version numbers to track what it has applied. It only keeps a log position from which to continue.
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
	// Mark is a kind of record that a slave skips if it does not understand the content. It has two uses.
	//
	// First, a new release can add a table without breaking older slaves. Such slaves would fail on the table's new
	// kind of record, so the master wraps each of these records in a Mark record:
	//   - A slave that knows the new kind applies the inner record.
	//   - An older slave skips the record, and misses the change. So use Mark in this way only if a broker can work
	//     without the added table.
	//
	// Second, the master appends an empty Mark record to wait for replication (Recorder.Barrier). Once that record is
	// committed, so is everything before it in the log, including messages.
	Mark = "mark"
	// Reload is the kind of record that makes slaves fetch a new copy of the master's tables. The master uses it after
	// it has failed to write a state record, because the slaves have then missed a change.
	Reload = "reload"
)

// Encode returns the content of a state record, the log record that describes one change to a broker's tables. The
// content is the kind of the record, such as Topic, followed by a newline and the change.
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
