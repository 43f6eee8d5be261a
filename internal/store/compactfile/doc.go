// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package compactfile reads and writes the files of compacted topics. Brokers, backups and 'goddard verify' use it.
// docs/internals/formats/compacted.md describes the format, and package broker/upkeep/compact describes how a broker uses the
// files.
//
// The package uses these terms:
//   - A segment is an immutable file with records of one queue, in the order of their queue offsets. Its name is the
//     hash of its content.
//   - A block is a part of a segment. When a consumer reads, the broker loads and checks a whole block at a time.
//   - The catalog lists the segments of each queue. A segment that the catalog does not list is unused, and can be
//     removed.
//
// A crash can leave unused segments behind, but never a catalog that lists a missing segment. To ensure this, a new
// segment is synced to disk before it is added to the catalog. An old segment is deleted only after a catalog without
// it has been synced.
package compactfile
