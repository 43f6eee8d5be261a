// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package archive stores backups and the old messages of tiered topics in a directory or in an S3 bucket. See docs/internals/formats/archive.md.
//
//	bucket  stores named byte strings: a directory tree, or the keys below a prefix in S3
//	object  a header and blocks. It is written once, and its name ends with a hash of its content
//	block   the unit of reading, with its own checksum
//
// Two objects with different content never have the same name. So a writer cannot overwrite what another one has stored, also if it is a
// master that was replaced without knowing it, and a write can always be repeated. An object counts only when something refers to it: the
// manifest of a backup (package backup), or the catalog of a broker group (package tier).
//
// RocketMQ has no counterpart that stores to S3.
package archive
