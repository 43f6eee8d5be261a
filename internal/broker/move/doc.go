// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package move lets retention remove old log files that still hold waiting messages: timed, delayed and half messages.
// Such a file must stay as long as one of its messages waits. So the package appends a copy of each waiting message to
// the end of the log, and the old file is then no longer needed.
//
// When retention wants to remove a log file, it calls Mover.Free. That method creates a Job, which holds the physical
// offset below which all waiting messages must be copied. The packages "timer", "delay" and "transaction" each receive
// the Job, and copy their own kind of message.
//
// After a waiting message has been copied, the log contains it twice, but only the copy is valid. The copy names the
// old record that it replaces (see Origin). So a broker can tell from the log alone which record is valid, as it must
// after a crash, a failover, or a restore from a backup.
//
// Each copy is an ordinary record, which a Java broker understands too. The three kinds of message are moved as
// follows:
//   - A timed message is copied as a timed message. The old record is removed from the timer index.
//   - A delayed message is copied as a timed message. The delivery offset in the queue of its delay level moves past
//     the old record.
//   - A half message is copied as a half message. An op message marks the old record as finished, as at the end of a
//     transaction.
//
// A delayed message becomes a timed message so that its delivery time stays exactly the same. A copy with a delay level
// would go to the end of that level's queue, which is delivered in order. The copy would wait there behind messages
// that are due later, and would be delivered late.
package move
