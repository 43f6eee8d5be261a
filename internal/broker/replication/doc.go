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
// That format has no handshake, no authentication and no checksums. Before a Follower copies anything, it therefore
// checks that its log ends with the same bytes that the master has there. The log itself checks each record. A Master
// closes a connection whose reports cannot be true.
//
// The package corresponds to RocketMQ's DefaultHAService, DefaultHAConnection, DefaultHAClient and
// GroupTransferService.
//
// # Decisions
//
//   - Before it acknowledges a message, the master waits for three kinds of brokers (Replica.Needed): the members
//     of the current in-sync set, the members of a new set that it has requested from the controller, and brokers
//     that are about to join. Reason: the controller may have accepted the new set although its response has not
//     arrived yet. It could then elect any broker of that set, so each of them must have the message.
//   - A broker joins the in-sync set in two steps (Replica.Tick). First the master begins to wait for this broker
//     before it acknowledges new messages. The broker then joins as soon as it has all earlier messages. Reason: this
//     gives the broker a fixed offset to reach. Under load, the master acknowledges new messages all the time, so the
//     broker might otherwise never have them all.
//   - An epoch is the term of one master. A new master writes no record to the log to mark the start of its epoch. If
//     two epochs begin at the same offset, the epoch file keeps only the newer epoch (EpochFile.Begin). Reason: the
//     older epoch then has no records, so nothing is lost.
//   - When a replica moves to another server, the rate limit of the move does not count all copied bytes. It limits
//     only how fast the replica's lag shrinks (pace.go). Reason: if all bytes counted, the replica would never
//     catch up with a broker group whose producers send faster than the limit.
//   - A master counts as isolated (cut off from the cluster) when it asks to remove a follower from the in-sync set
//     and gets no answer (Replica.Isolated). Reason: only the leader of the controllers can answer that request.
//     Heartbeats would not show the isolation, because any controller answers them. They still succeed if the
//     master is cut off together with a minority of the controllers.
package replication
