// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package schedule makes backups of a cluster at a fixed interval, and deletes old backups. See
// docs/operate/backup.md.
//
// Every server with the setting backupURL has a Scheduler. A Scheduler stores nothing, because it can see from the
// backups at backupURL when the last one was made. To agree on which server makes the next backup, the schedulers ask
// each other directly. No controller is involved.
//
// When a backup is due and none is running, the servers that can reach each other choose one of them to make it. They
// choose the server with the lowest address, but prefer the servers whose last attempt has not failed.
//
// During a network partition, two servers may not see each other, and may both make a backup. That does no harm.
//
// RocketMQ has no scheduled backups.
package schedule
