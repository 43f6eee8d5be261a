// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package transaction tracks the transactions that are neither committed nor rolled back yet.
//
// A message that is sent in a transaction is first stored as a half message in RMQ_SYS_TRANS_HALF_TOPIC, where
// consumers do not see it. When the transaction ends, the broker stores an op message in RMQ_SYS_TRANS_OP_HALF_TOPIC,
// which contains the queue offset of the half message. After a commit, the broker also stores the final message, which
// is the message that consumers receive. It is directly before the op message in the log.
//
// The consumer group CID_RMQ_SYS_TRANS commits an offset in both topics. The transactions of all half messages below
// the committed offset have ended.
//
// The corresponding classes of RocketMQ are TransactionalMessageServiceImpl and TransactionalMessageBridge.
//
// # Ending a transaction
//
// The Manager tracks the half messages of pending transactions in memory. It learns of a half message when the message
// becomes readable, which is before the producer gets its response. So when the producer's commit or rollback arrives,
// the Manager already knows the transaction.
//
// A commit appends the final message and the op message with one call of AppendTogether on the store. A rollback
// appends only the op message. If a crash keeps the final message but loses the op message, the final message is the
// last record of the log. The transaction would then look pending, and could be committed twice. So Manager.Load checks
// the last record, and writes the missing op message.
//
// Transactions that stay pending for long are checked periodically (Manager.CheckNow): the broker asks a producer of
// the same producer group for the outcome.
package transaction
