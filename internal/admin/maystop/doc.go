// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package maystop answers whether a server of a cluster may stop now. RocketMQ has nothing like it.
//
// An obstacle is a reason why the server may not stop. A permanent obstacle remains even when all servers are healthy,
// such as a broker group with one replica.
//
// An answer is outdated as soon as another server stops. A reservation keeps two callers from both acting on a "yes".
// Each caller first marks its own server as reserved, and then reads the marks of all other servers. Of two callers, at
// least one therefore sees the mark of the other, and counts that server as stopped. A mark is in the memory of the
// marked server. So reservations need no raft entry, and a change of the leader does not lose them.
package maystop
