// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package backup copies a running cluster to an archive, and makes a data directory from such a copy. See docs/operate/backup.md and
// docs/internals/formats/archive.md.
//
//	manifest  lists the objects of one backup. It is written last: without it there is no backup
//	chunk     an object with the records of a range of a group's log. Backups share their chunks
//
// The process that runs Create reads from the masters (package broker/snapshot) and writes to the archive. That is a command, or a
// server with package schedule.
//
// RocketMQ has no counterpart.
package backup
