// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package tier implements tiered storage. For the topics that use this feature (tiered topics), it copies the messages
// to an archive, such as an S3 bucket. The local log then has to hold them only for a short time. See
// docs/operate/tiered-storage.md and docs/internals/formats/archive.md.
//
// A read goes to the archive if it asks for a message that is older than the first local message of its queue. The
// store reads these messages, and the segments of compacted topics, through the interface store.Tier.
//
// The corresponding class of RocketMQ is TieredMessageStore, which has no back end for S3.
//
// # Terms
//
//   - The archive is storage outside the broker.
//   - An object is a file in the archive. It holds the records of one topic from a range of the log, grouped into
//     blocks by queue, and an index of their message keys.
//   - The catalog is the list of a broker group's objects. It is a replicated table (package state), so a replica knows
//     the content of the archive without accessing the archive.
//   - The "place" of a broker group is its directory in the archive. The directory records which cluster owns it. Only
//     that cluster uploads and deletes objects there.
//
// # Uploading
//
// Messages are uploaded to the archive in these steps:
//  1. The master builds an object from the messages in its log. It compresses the blocks if the group has data format 11.
//  2. The master uploads the object to the archive, and reads it back.
//  3. The master appends a record to its log that announces the new object.
//  4. When that record is committed, the master and each replica add the object to their catalog.
//
// A replaced master may not have noticed the failover, and may keep uploading. That does no harm, because brokers use
// only objects that are in the catalog. The replaced master can no longer commit a record, so its new objects never
// enter the catalog. The next master deletes them.
//
// # Removing log files
//
// A broker removes a log file only when all messages of tiered topics in that file are safe in the archive. It checks
// two conditions:
//   - The objects that hold these messages are listed in the catalog on the broker's own disk.
//   - The archive reports none of those objects as missing.
//
// # Locks
//
// There are two separate lock orders:
//   - Tier.saving, then Tier.committing, then Tier.mu, then the locks of the log.
//   - presence.mu, then cache.mu. No third lock is held together with either of these.
package tier
