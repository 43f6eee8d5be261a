// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package dedup stores a message only once, even if the message is sent several times within the deduplication window
// of its topic. RocketMQ has no such feature.
//
// The identity of a message is either its id together with its content, or its message keys (identity.go). For each
// topic, a table in memory, also called a window, maps the hash of each identity to the physical offset of the first
// message with that identity (table.go).
//
// An entry in the window is only a hint. A send counts as a duplicate only if the record at that offset is committed,
// is not older than the deduplication window, and has the same identity (verify.go). The response to the duplicate is
// built from that record. So neither a hash collision nor a truncated log can make the broker discard a new message as
// a duplicate.
//
// A window is never written to disk. It is derived from the log (backfill.go, load.go). A slave keeps its windows up to
// date while its log grows, so that it has little to read when it becomes the master.
//
// Windows.mu is held while a message is appended. So Windows.mu is locked before the locks of the store.
package dedup
