// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package controller elects the master of each broker group (RocketMQ: controller, DLedgerController).
//
// The controllers of a cluster agree on a State with raft. It changes only by events: State.Apply is a pure function, and so
// are the functions of Liveness, which decide when a master has failed and which broker follows it. Package
// broker/replication is the counterpart in the brokers.
//
//   - in-sync set: the brokers that have every acknowledged message. Only they can be elected
//   - epoch: number of a master's term. Each election begins a new one
//   - registration number: counts the starts of a broker process
//   - suspect broker: may have lost messages that it had confirmed
//   - voter: a controller that takes part in raft's elections
//   - leader: the voter that decides at present
//
// # Decisions
//
//   - A broker is recognized by the random texts of its last starts, not by a counter (controller.State.register). Reason: the counter of a
//     restored backup became high enough by starting twice.
//   - A change of the in-sync set that was refused is refused forever (controller.State.alter). Reason: its sender may forget it, although
//     copies may still arrive. So a request that would leave a master alone is amended instead (Controller.proposeSet).
//   - The first master of a group is the only broker with messages; if several have some, an operator decides (Liveness.chooseFirst).
//     Reason: the others copy its log, and their own messages may differ.
//   - A server that has moved is found by its id without a leader, and its address is stored later (addresses.go). Reason: all servers may
//     have moved, and raft messages name their receiver by id.
//   - If all members of the in-sync set have lost power with ASYNC_FLUSH, the one with the longest log is elected when all are back
//     (Liveness.allLostMemory). Reason: this is the loss that the setting accepts.
//   - Without placement, groups have no fixed preferred master; a server hands one over to a server that has at least two masters less
//     (spread.go). Reason: each switch makes the difference smaller, so masters do not move back and forth, for any number of servers and
//     groups.
//   - A placed group has a preferred master (placement/masters.go). Reason: a server with too many masters may share no group with one that
//     has too few.
//   - --replicas applies to a new cluster only (newPlacement). Reason: a changed flag or an upgraded chart must not delete
//     copies, and servers with different flags must not contend.
//   - Two servers have one vote, three have three (controller.voters). Reason: with two votes, both would have to run.
//   - The controllers with the lowest ids start an election when the leader's port refuses connections (Controller.ended). Reason: waiting
//     for raft's timeout would take a second.
//   - A server that was paused restarts all timeouts (Liveness.Check). Reason: it has not read the heartbeats that arrived meanwhile.
//   - A server with only itself in --join waits 1.5 s before it creates a cluster (Controller.join). Reason: it may have lost its disk.
//     Then the controllers of its cluster send it messages, and it joins there.
//   - Requests of brokers to controllers contain the id of the cluster (Controller.ofThisCluster). Reason: a server with a wrong data
//     directory would give them another master.
//   - A server with an empty disk gets a new controller id (Controller.admit). Reason: its old one may have voted.
package controller
