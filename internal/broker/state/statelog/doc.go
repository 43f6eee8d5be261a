// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statelog keeps the tables of a replica group the same: topics, consumer groups, offsets, queue locks, and the progress of
// delayed and timed messages.
//
// The master writes each change to its message log, as a state record. Slaves apply the records that are committed, in the order of the
// log. So a change survives exactly the failures that messages before and after it survive.
//
//	master   table ──change──> Recorder ──> log ──committed──> response
//	                                         │
//	slave    table <──change── Applier <─────┘
//
// A state record contains its kind, a line end, and the change, usually as JSON. Each change contains the complete new state of
// something, and can be applied again.
//
// A master writes records from the moment a slave asks for the tables. So a broker without slaves writes none.
//
// # Decisions
//
//   - A master writes them from the first request of a slave for its tables on; a slave that connects copies complete tables first
//     (broker/state/copy.go). Reason: a broker without slaves writes nothing, and a slave need not know what it has missed.
//   - A record contains the complete new state of something, and is applied again if in doubt (Applier). Reason: positions in the log
//     suffice; no versions have to agree between brokers.
//   - The deletion of a topic removes queues only when it is committed (State.removeQueues). Reason: a deletion can be taken back by an
//     election, removed queues cannot.
package statelog

import "bytes"

// Kinds of state records.
const (
	Topic   = "topic"   // settings of a topic, or its deletion
	Group   = "group"   // settings of a consumer group, its deletion, or the topics that it may not read
	Mode    = "mode"    // request mode of a group in a topic
	Offsets = "offsets" // of consumer groups
	Lock    = "lock"    // queue locks of a client
	Delay   = "delay"   // progress of delayed messages
	Timer   = "timer"   // progress of timed messages
	Mark    = "mark"    // no change, see Recorder.Barrier, or the record of a table that may be ignored
	Reload  = "reload"  // a record before it is missing: slaves have to fetch the tables
)

// Encode returns the content of a state record.
func Encode(kind string, change []byte) []byte {
	b := make([]byte, 0, len(kind)+1+len(change))
	b = append(b, kind...)
	b = append(b, '\n')
	return append(b, change...)
}

// Decode returns the parts of a state record.
func Decode(content []byte) (kind string, change []byte) {
	first, rest, _ := bytes.Cut(content, []byte{'\n'})
	return string(first), rest
}
