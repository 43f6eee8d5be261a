// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package tier keeps the messages of tiered topics in an archive, so that the log needs them only for a short time. See
// docs/operate/tiered-storage.md and docs/internals/formats/archive.md.
//
//	object   the records of one topic from a range of the log, in blocks by queue, with an index of their keys
//	catalog  lists the objects of a broker group. It is a replicated table (package state), so replicas need no access to the archive to
//	         know what it has
//	place    the directory of the group in the archive. It records its owner, who alone uploads and deletes
//
//	master   log ──> object ──upload──> archive ──read back──> record of the catalog ──committed──> catalog
//	replica                                                                           └───────────> catalog
//
// An object counts when the catalog has it. A master that was replaced can upload objects, but cannot commit them, and the next master
// deletes them. Each broker removes a log file only if the catalog on its own disk has all tiered messages of this file, and if
// the archive does not report their objects as missing.
//
// Lock order: Tier.saving, Tier.committing, Tier.mu, the locks of the log. presence.mu is locked before cache.mu, and neither with another.
//
// RocketMQ: TieredMessageStore, which has no back end for S3.
package tier
