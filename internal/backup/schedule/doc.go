// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package schedule makes backups of a cluster at a fixed interval, and deletes old backups. See
// docs/operate/backup.md.
//
// Every server with the setting backupURL has a Scheduler. A Scheduler stores nothing, because the archive shows
// when the last backup was made. The schedulers ask each other for their state, so they need no controller.
//
// When a backup is due and none is running, one server makes it. That is the server with the lowest address among
// those that respond, except that servers whose last attempt has failed are chosen last. During a network
// partition, two servers may not see each other, and may each make a backup. That does no harm.
//
// RocketMQ has no counterpart.
package schedule
