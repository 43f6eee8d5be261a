// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package transaction keeps the transactions that are neither committed nor rolled back.
//
// A message that is sent in a transaction is first stored as a half message, in RMQ_SYS_TRANS_HALF_TOPIC. When the transaction ends,
// an op message in RMQ_SYS_TRANS_OP_HALF_TOPIC names the queue offset of its half message. After a commit, the final message, which
// consumers receive, is stored directly before the op message. The group CID_RMQ_SYS_TRANS commits an offset in both topics;
// transactions of earlier half messages are ended.
//
// RocketMQ: TransactionalMessageServiceImpl, TransactionalMessageBridge.
//
// # Ending a transaction
//
// transaction.Manager keeps the half messages of pending transactions in memory; it learns of them when they become readable, before the
// producer is answered. A commit appends the final message and an op message, which says that the transaction has ended, with one
// Store.AppendTogether. A rollback appends only the op message. If a crash separates the two, the final message is the last record of the
// log, and Manager.Load writes the op message. Old transactions are checked in rounds (Manager.CheckNow): a producer of the group is asked
// for the outcome.
package transaction
