// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package dedup stores a message only once, even if the message is sent several times within a certain time. That time
// is set for each topic, and is called the deduplication window. RocketMQ has no such feature.
//
// Two messages are duplicates if they have the same identity. Depending on the topic's settings, identity.go computes
// the identity either from the message id and the content, or from the message keys.
//
// Each topic with deduplication has a hash table in memory (table.go). The table maps the hash of an identity to the
// physical offset of the first message with that identity. The table covers the messages of the deduplication window,
// so the code also calls the table itself a window.
//
// If the table already has the hash of a new message, verify.go reads the earlier record from the log and compares the
// two. So neither a hash collision nor a truncated log can make the broker discard a new message.
//
// The deduplication tables are never written to disk. The code in backfill.go and load.go rebuilds them by reading the
// log. A slave updates its tables while it copies the log, so that it has little to read when it becomes the master.
//
// The lock of the deduplication tables, Windows.mu, is held while a message is appended to the log. So code that needs
// both Windows.mu and a lock of the store must take Windows.mu first.
package dedup
