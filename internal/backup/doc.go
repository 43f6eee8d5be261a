// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package backup copies a running cluster to an archive, which is a directory or an object store. It also restores a
// data directory from such a copy. See docs/operate/backup.md and docs/internals/formats/archive.md.
//
// The package uses these terms:
//   - A manifest lists the objects that belong to one backup. It is written last, so a backup exists only once its
//     manifest exists.
//   - A chunk is an object that holds one range of a broker group's log. Several backups can share a chunk, so a range
//     that an earlier backup has copied need not be copied again.
//
// Create reads the data from the masters (see package broker/replica/backupsource) and writes it to the archive. It runs either in
// the command-line tool goddard, or in a server that makes scheduled backups (see package schedule).
//
// Chunks and segments are compressed once all broker groups have finished the upgrade to data format 11. A backup can
// have plain and compressed objects, because it uses those of earlier backups as they are.
//
// The snapshot of a master consists of its state files, which hold data such as topics and offsets, and of the log up
// to that moment. The master waits until this part of the log is committed, so that a failover cannot undo it. A
// restore writes the state files and the log. Recovery then rebuilds all other files, such as the consume queues, from
// the log.
//
// RocketMQ has no backup feature like this package.
package backup
