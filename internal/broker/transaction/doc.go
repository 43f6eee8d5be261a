// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package transaction tracks the transactions that are neither committed nor rolled back yet.
//
// A message that is sent in a transaction is first stored as a half message in RMQ_SYS_TRANS_HALF_TOPIC, where
// consumers do not see it. When the transaction ends, the broker records that fact in RMQ_SYS_TRANS_OP_HALF_TOPIC. This
// record is called an op (operation) message, and contains the queue offset of the half message. For a commit, the
// broker also stores the message that consumers receive, directly before the op message in the log.
//
// After a restart, the broker resumes reading these topics at two saved offsets, H and P. They are consumer
// offsets of the system group CID_RMQ_SYS_TRANS:
//   - Offset H is in the topic of half messages. Every half message below H belongs to a transaction that has ended.
//   - Offset P is in the topic of op messages. Every op message below P refers only to half messages below H.
//
// The corresponding classes of RocketMQ are TransactionalMessageServiceImpl and TransactionalMessageBridge.
//
// # Ending a transaction
//
// The type Manager keeps a list of the pending transactions in memory. It adds a transaction as soon as the half
// message is readable in the log, before the producer gets the response to its send. So a producer's commit or rollback
// cannot arrive before the Manager knows the transaction.
//
// A rollback appends only one message to the log: the op message, which marks the transaction as ended. A commit
// appends two messages in one call of the store's AppendTogether: first the message for consumers, and then the op
// message.
//
// A crash can interrupt a commit, so that the log has the first of these two messages, but not the op message. The
// transaction would then look pending, and could be committed twice. So at the next start, Manager.Load checks whether
// the log ends with an incomplete commit, and treats that transaction as ended. Manager.Run then writes the missing op
// message.
//
// Manager.CheckNow runs periodically and checks the transactions that have been pending for long. For each of them, the
// broker asks a producer of the same producer group whether to commit or to roll back.
package transaction
