// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package compactfile reads and writes the files of compacted topics, for brokers, backups and 'goddard verify'. See
// docs/internals/formats/compacted.md, and package broker/compact for their use.
//
//	segment  an immutable file with records of one queue in the order of their offsets. Its name is the hash of its content
//	block    the part of a segment that a consumer's read loads and checks
//	catalog  lists the segments of each queue. A segment that the catalog does not list is garbage
//
// A segment is durable before a catalog lists it, and is removed after a catalog without it is durable. So a crash leaves only garbage.
package compactfile
