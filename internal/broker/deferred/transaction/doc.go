// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package transaction tracks the transactions that are neither committed nor rolled back yet.
//
// A message that is sent in a transaction is first stored as a half message in RMQ_SYS_TRANS_HALF_TOPIC, where
// consumers do not see it. When the transaction ends, the broker records that fact in RMQ_SYS_TRANS_OP_HALF_TOPIC. This
// record is called an op (operation) message, and contains the queue offset of the half message. For a commit, the
// broker also stores the message that consumers receive, directly before the op message in the log.
//
// The corresponding classes of RocketMQ are TransactionalMessageServiceImpl and TransactionalMessageBridge.
//
// # Ending a transaction
//
// The type Manager keeps a list of the pending transactions in memory. It adds a transaction as soon as the half
// message is readable in the log, before the producer gets the response to its send. So a producer's commit or rollback
// cannot arrive before the Manager knows the transaction.
//
// A rollback appends only the op message to the log. A commit appends the message for consumers and the op message in
// one call of the store's AppendTogether.
//
// After a restart, Manager.Load finds the pending transactions in the store. It also detects a commit that a crash has
// interrupted between its two messages.
//
// Manager.Run checks the transactions that have been pending for long, see schedule.go. For each of them, the
// broker asks a producer of the same producer group whether to commit or to roll back.
package transaction
