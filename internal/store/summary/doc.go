// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package summary encodes what a master derives from its new records, so that no replica derives it again. RocketMQ has
// nothing like it.
//
// A summary describes consecutive records of one log file. For each record, it has the field checksum, the tags code
// and the hashes for the key index. Its own checksum covers the records too, so a follower notices if any of their bytes
// changes on the way.
//
// Summaries are never stored. A record without one is checked and derived as usual, with the same result.
package summary
