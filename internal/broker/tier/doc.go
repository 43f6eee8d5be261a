// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package tier keeps the messages of tiered topics in an archive, so that the local log has to hold them only for a
// short time. See docs/operate/tiered-storage.md and docs/internals/formats/archive.md.
//
//   - An object holds the records of one topic from a range of the log. The records are grouped into blocks by queue,
//     and the object has an index of their message keys.
//   - The catalog lists the objects of a broker group. It is a replicated table (package state), so a replica knows the
//     content of the archive without accessing the archive.
//   - The place is the directory of the broker group in the archive. The place records which cluster owns it, and only
//     that owner uploads and deletes objects.
//
// An upload takes this path:
//
//	master   log ──> object ──upload──> archive ──read back──> record of the catalog ──committed──> catalog
//	replica                                                                           └───────────> catalog
//
// An object is in use only when the catalog lists it. A master that was replaced may not know that yet, and can still
// upload objects. But it can no longer commit records, so it cannot add them to the catalog. The next master deletes
// such objects.
//
// A broker removes a log file only if two conditions hold. First, the catalog on the broker's own disk must list
// objects for all tiered messages of that file. Second, the archive must not report any of these objects as missing.
//
// The lock order is: Tier.saving, Tier.committing, Tier.mu, the locks of the log. presence.mu is locked before
// cache.mu, and neither of these two is held together with any other lock.
//
// The corresponding class of RocketMQ is TieredMessageStore, which has no back end for S3.
package tier
