// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package replication copies the message log of a master to the other brokers of its replica group.
//
// # Terms
//
//   - The master is the broker that accepts messages.
//   - A follower is a broker that copies the log of the master. RocketMQ calls it a slave.
//   - A replica is the master or a follower.
//   - A report is the offset at which the log of a follower ends. The follower sends it to the master.
//   - The in-sync set lists the in-sync replicas: the brokers that have every acknowledged message.
//
// A follower connects to the master's replication port (haListenPort), and reports the end of its log. The master sends
// its log from that offset on, and then everything that is written later. The follower sends a new report each time its
// log has grown. frame.go describes the format, which is the format of RocketMQ brokers without a controller.
//
// RocketMQ's replication format has no handshake, no authentication and no checksums, so both sides make their own
// checks. Before a follower copies anything, it checks that the last bytes of its log match the master's log. It then
// checks each record that it receives. The master closes the connection of a follower that reports an impossible
// offset.
//
// The package corresponds to RocketMQ's DefaultHAService, DefaultHAConnection, DefaultHAClient and
// GroupTransferService.
//
// # Decisions
//
//   - The master acknowledges a message only when every broker that could be elected has it (Replica.Needed). These are
//     the members of the in-sync set, and the followers that are about to join it. While a request to change the set is
//     unanswered, the members of both the old and the new set count, because the controller may be using either.
//
//   - A follower that has almost caught up joins the in-sync set in two steps (Replica.Tick). First, new sends begin to
//     wait for this follower too, which can delay them briefly. Second, the follower joins when it has all messages
//     from before the first step. Reason: a busy master acknowledges new messages all the time. Without the first step,
//     the follower might never have all acknowledged messages.
//
//   - If two epochs (terms of a master) begin at the same offset, the EpochFile keeps only the newer one. For example,
//     A becomes the master at offset 100, and gets no messages. Starting an epoch writes nothing to the log, so when B
//     replaces A, B's epoch begins at 100 too. A's epoch has no records, so dropping it loses nothing.
//
//   - When a replica moves to another server, pace.go limits how fast it catches up with the master. New messages do
//     not count against the limit. For example, with a limit of 10 MB/s and producers that send 20 MB/s, the replica
//     receives 30 MB/s. Reason: at 10 MB/s in total, it would never catch up.
//
//   - A master refuses sends while it seems to be cut off from the cluster (Replica.Isolated). Reason: another broker
//     may have become the master. Three conditions must all hold. First, a follower has stopped responding. Second, the
//     controllers do not answer the request to remove that follower from the in-sync set. Third, the master has no
//     valid lease (a time-limited right to act as master).
//
//   - Answered heartbeats do not convince a master that it is still connected to the cluster. It relies on the answer
//     to its request to change the in-sync set instead. Reason: any controller answers heartbeats, even one that is
//     itself cut off. Only the controllers' leader can answer a request to change the set.
package replication
