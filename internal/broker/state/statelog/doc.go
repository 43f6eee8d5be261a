// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statelog keeps the tables of all brokers in a replica group the same. The tables hold topics, consumer
// groups, offsets, queue locks, and the progress of delayed and timed messages.
//
// The master writes each change of a table to its message log, as a state record. Slaves apply the committed records in
// the order of the log. So a change of a table is exactly as safe from failures as the messages next to it in the log.
//
//	master   table ──change──> Recorder ──> log ──committed──> response
//	                                         │
//	slave    table <──change── Applier <─────┘
//
// A state record consists of its kind, a newline, and the change, which is usually JSON. Each change contains the
// complete new state of one item, such as a topic. So it is safe to apply a change twice.
//
// A master starts to write records when a slave first asks for the tables. So a broker without slaves writes none.
//
// # Decisions
//
// The reasons for this design are:
//   - A slave that connects starts by copying the complete tables (broker/state/copy.go). The master writes no
//     records until the first slave has asked for this copy. Reason: a broker without slaves then writes nothing,
//     and the complete copy brings a slave up to date, whichever changes it has missed.
//   - A record contains the complete new state of an item, and the Applier applies it again if it is unsure whether the
//     record was applied. Reason: applying such a record twice does no harm. So a slave only needs a position in the
//     log from which to continue, and brokers do not have to agree on version numbers.
//   - The deletion of a topic removes the topic's queues only after the deletion is committed (State.removeQueues).
//     Reason: an election can undo an uncommitted deletion, but it cannot bring back removed queues.
package statelog

import "bytes"

// Kinds of state records.
const (
	Topic   = "topic"   // the settings of a topic, or its deletion
	Group   = "group"   // the settings of a consumer group, its deletion, or its forbidden topics
	Mode    = "mode"    // whether a group consumes a topic by pull or by POP
	Offsets = "offsets" // the offsets of consumer groups
	Lock    = "lock"    // the queue locks of a client
	Delay   = "delay"   // the delivery progress of delayed messages
	Timer   = "timer"   // the delivery progress of timed messages
	// Mark is a kind of record that older releases ignore. Such a record is either empty (see Recorder.Barrier), or it
	// contains a record of another kind. If a broker can work without a table, that table wraps its records in Mark
	// records. Slaves of older releases then skip them, instead of failing on a kind that they do not know.
	Mark = "mark"
	// Reload tells slaves to copy the tables again, because an earlier record could not be written.
	Reload = "reload"
)

// Encode returns the content of a state record.
func Encode(kind string, change []byte) []byte {
	b := make([]byte, 0, len(kind)+1+len(change))
	b = append(b, kind...)
	b = append(b, '\n')
	return append(b, change...)
}

// Decode splits the content of a state record into its kind and its change.
func Decode(content []byte) (kind string, change []byte) {
	first, rest, _ := bytes.Cut(content, []byte{'\n'})
	return string(first), rest
}
