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
// The package corresponds to RocketMQ's DefaultHAService, DefaultHAConnection, DefaultHAClient and
// GroupTransferService.
//
// # Groups with a controller
//
// The master acknowledges a message only when every broker that could be elected has it. The setting
// allAckInSyncStateSet=false relaxes this rule. Start reading at the type Replica, which decides:
//   - which followers a message must wait for (Replica.Needed),
//   - when a follower joins the in-sync set (Replica.Tick),
//   - when a master refuses sends, because it seems to be cut off from the cluster (Replica.Isolated).
//
// An epoch is the term of office of one master. The EpochFile records where each epoch begins in the log.
//
// When a replica moves to another server, the code in pace.go limits how fast it catches up with the master.
package replication
