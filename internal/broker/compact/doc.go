// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package compact keeps the last message of each key of a compacted topic after the log has lost it. See
// docs/develop/compacted-topics.md, and package compactfile for the files.
//
//	key        the whole property KEYS of a message
//	tombstone  a message with an empty body. It deletes its key
//	copy       before retention removes messages from the log, they are appended to the segments of their queue: copy.go
//	merge      rewrites the segments of a queue without replaced messages and tombstones: merge.go
//	gap        queue offsets between the segments and the log, as at a new replica
//	fetch      a replica with a gap or a damaged segment reads the queue from its master: fetch.go
//
//	queue offsets   0            Clean       Next
//	segments        |= = =  =  = =|===========|
//	log                                    |=====================|
//
// Each broker of a group compacts its own log. So there are no state records, a failover has nothing to take over, and the other brokers may
// be Java brokers or earlier releases. A message in the log never replaces one in a segment, because an election may still remove it.
//
// Lock order: Compactor.working, catalog.saving, catalog.mu.
//
// RocketMQ: CompactionStore and CompactionLog, which copy each message when it arrives.
package compact
