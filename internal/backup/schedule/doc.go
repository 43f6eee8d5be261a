// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package schedule makes the backups of a cluster at an interval, and prunes the old ones. See docs/operate/backup.md.
//
// Every server with a backupURL has a Scheduler, which stores nothing: the archive shows when the last backup was made. The schedulers ask each
// other for their state. When a backup is due and none is running, the responding server with the lowest address makes it; servers whose last
// attempt has failed come last. This needs no controller. During a network partition two servers may make a backup, which is safe.
//
// RocketMQ has no counterpart.
package schedule
