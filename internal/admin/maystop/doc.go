// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package maystop answers whether a server of a cluster may stop now. RocketMQ has nothing like it.
//
// A blocker is a reason why a server may not stop now. A blocker is permanent if it remains even when all servers
// are healthy. An example is that the server runs the only replica of a broker group.
//
// The answer "may stop" is valid only while the other servers keep running. If one of them stops, the caller must ask
// again.
//
// Two callers may ask at the same time, one about server A and one about server B. If only one of the two servers may
// stop, they must not both get the answer "may stop". So each caller takes two steps:
//  1. It marks its own server as about to stop. This mark is called a reservation.
//  2. It checks the other servers, and counts every server with a reservation as stopped.
//
// Because of this order, at least one of the two callers sees the other's reservation.
//
// A server keeps its reservation in its own memory, and the controllers do not store it. So a reservation needs no raft
// entry, and survives a change of the raft leader.
package maystop
