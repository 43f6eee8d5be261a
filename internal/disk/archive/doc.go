// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package archive stores backups and the old messages of tiered topics in a directory or in an S3 bucket.
// docs/internals/formats/archive.md describes the format.
//
// The package uses these terms:
//   - A bucket stores named byte strings. It is either a directory tree, or the keys below a prefix in S3.
//   - An object consists of a header and blocks. It is written only once, and its name ends with a hash of its content.
//   - A block is the smallest part of an object that is read. Each block has its own checksum, and may be compressed.
//
// Because of the hash in an object's name, a second write to the same name stores the same content. So no writer can
// destroy what another writer has stored. This also holds for a former master that has not yet noticed that it was
// replaced.
//
// Storing an object does not yet make it part of a backup or of a tiered topic. The object is in use only after it has
// been added to a list of objects. Package backup keeps such a list for each backup (the manifest), and package tier
// keeps one for each broker group (the catalog).
//
// RocketMQ has no corresponding code that stores data in S3.
package archive
