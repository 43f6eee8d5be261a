// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package dedup stores a message once, although it is sent several times within the deduplication window of its topic. RocketMQ has
// nothing like it.
//
// The identity of a message is its id together with its content, or its keys (identity.go). A window maps the hash of each identity to
// the physical offset of the first message that had it (table.go). That is only a hint. A send is a duplicate if the record at that
// offset is committed, is young enough, and has the same identity (verify.go), and the answer is made from that record. So neither a
// collision of hashes nor a log that was cut can drop a message.
//
// Nothing is written for a window: it is derived from the log (backfill.go, load.go). A slave follows its log, so that it has little to read when it
// becomes the master.
//
// Windows.mu is held while a message is appended, and so comes before the locks of the store.
package dedup
