// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package replication copies the message log of a master to the other brokers of its broker group.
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
// Once the upgrade to data format 8 is finished, a master adds summaries to the frames for followers that understand
// them. A summary has a checksum of its records, and what the master has derived from them (package store/summary).
//
// Between racks, a follower asks for compression when it connects. The master then sends the log as a Zstandard stream
// (compress.go). The follower unpacks each frame before it does anything else, so offsets and limits count plain bytes.
//
// The package corresponds to RocketMQ's DefaultHAService, DefaultHAConnection, DefaultHAClient and
// GroupTransferService.
//
// # The path of a record
//
//  1. The store reports each write of the log through store.Deps.Written, which wakes a goroutine for each follower. If
//     producers wait for the followers, the goroutine that writes the log first tries to do step 2 itself
//     (Master.Forward).
//  2. Master writes these bytes to the socket, directly from the tail of the log (Store.ViewLog). The tail never waits
//     for a slow follower: it takes new memory in place of the chunks that are still being sent. A follower that has
//     fallen behind the tail gets the log from the files.
//  3. Follower reads into its own tail (Copier.Buffer), appends the bytes with Copier.AppendReplicated, and reports the
//     new end of its log.
//  4. With SYNC_MASTER, the master's log holds the message back until enough followers have it
//     (store/commitlog/release.go). Package role then releases it: consumers can read it, and the producer gets its
//     response.
//
// # Groups with a controller
//
// The master acknowledges a message only when every broker that could be elected has it. With
// allAckInSyncStateSet=false, a majority can suffice (majority.go). Start reading at the type Replica, which decides:
//   - which followers a message must wait for (Replica.Needed),
//   - when a follower joins the in-sync set (Replica.Tick),
//   - when a master refuses sends, because it seems to be cut off from the cluster (Replica.Isolated).
//
// An epoch is the term of office of one master. The EpochFile records where each epoch begins in the log.
//
// When a follower connects, it compares the epochs of its log with those of the master's (receiver.handshake). It then
// truncates the records that the master does not have (Copier.Cut).
//
// When a replica moves to another server, the code in pace.go limits how fast it catches up with the master.
package replication
