// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package relocate lets retention remove old log files that still hold waiting messages: timed, delayed and half messages.
// Such a file must stay as long as one of its messages waits. So the package appends a copy of each waiting message to
// the end of the log, and the old file is then no longer needed.
//
// Start reading at Mover.Free, which retention calls when it wants to remove a log file. The Mover then creates a Job.
// The packages "timer", "delay" and "transaction" each receive the Job, and move their own kind of message:
//   - A timed message is copied as a timed message. The old record is removed from the timer index.
//   - A delayed message is copied as a timed message (Job.Copy explains why). The delivery offset in the queue of its
//     delay level moves past the old record.
//   - A half message is copied as a half message. An op message marks the old record as finished, as at the end of a
//     transaction.
//
// After a move, the log contains the message twice, but only the copy is valid. The copy names the old record that it
// replaces (see Origin). So a broker can tell from the log alone which record is valid. It needs to do so after a
// crash, a failover, or a restore from a backup.
//
// Each copy is an ordinary record, which a Java broker understands too.
package relocate
