// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package replication copies the message log of a master to the other brokers of its replica group.
//
//	master      the broker that accepts messages
//	follower    a broker that copies the log of the master (RocketMQ: slave)
//	report      the end of a follower's log, which the follower sends to the master
//	replica     the master or a follower
//
// A follower connects to the master's replication port (haListenPort) and reports the end of its log. The master sends the log from
// there on, and everything that is written later. The follower reports each time that its log has grown. See frame.go for the
// format, which is that of RocketMQ brokers without a controller.
//
// The protocol has no handshake, no authentication and no checksums. A Follower therefore checks before it copies that both logs
// are the same up to the end of its own, and the log checks the records. A Master closes connections whose reports cannot be true.
//
// RocketMQ: DefaultHAService, DefaultHAConnection, DefaultHAClient, GroupTransferService.
//
// # Decisions
//
//   - The master waits for the in-sync set that it knows, for the one that it has requested, and for brokers that are about to join
//     (Replica.Needed). Reason: the controller may have accepted the request already.
//   - A broker joins when it has everything that did not wait for it (Replica.Tick). Reason: the confirm offset moves constantly, so it
//     could not be reached under load.
//   - Epochs have no record of their own; of two epochs that begin at the same offset, the file has the newer one (EpochFile.Begin).
//     Reason: the older one has no records.
//   - The rate of a move limits how fast the gap to the master shrinks (pace.go). Reason: a limit on bytes would never catch up with a
//     group that receives more.
//   - A master counts as isolated when nobody answers its request to remove a follower (Replica.Isolated). Reason: heartbeats are also
//     answered by controllers without a leader.
package replication
