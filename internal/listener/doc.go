// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package listener serves everything that clients need on one port: the name server, all brokers and gRPC. It does the
// job of the remoting port of RocketMQ's proxy. Unlike that proxy, it keeps no consumer state. The brokers keep the
// queue locks, the invisible times of popped messages, and the list of each consumer group's members.
//
// # Terms
//
//   - A listener has a name, a main port and an advertised address. In the routes that the listener returns, the
//     advertised address replaces the address of every broker (names.go). So clients send their requests for all
//     brokers to the listener. The broker name in a request's header says which broker group the request is for.
//   - A group port is an additional port that leads to only one broker group. It serves old clients, which do not send
//     the broker name.
//   - The directory holds the current master of each broker group (directory.go).
//
// # The path of a request
//
// A client's request passes through a session, a link and a peer, in this order:
//
//  1. A session is the connection of one client (session.go).
//  2. A link connects a session with one broker group (link.go). The link stays the same after a failover.
//  3. A peer is the link's connection to the current master (peer.go). After a failover, the link gets a new peer. A
//     peer uses function calls if the master runs in this process. Otherwise it uses a network connection, which no
//     other session shares.
//
// A tunnel is a session that leads to one particular server (tunnel.go). The goddard commands use tunnels, because they
// also send requests to replicas and controllers.
//
// Start reading at session.serve, which decides where each request goes.
//
// # Rules
//
//   - The client's rights are checked by the server that executes a request. The listener relays the request with all
//     of its fields, so the client's signature stays valid. A connection to another server has only the rights of its
//     client (see peer.dial).
//   - In the messages that it relays, the listener normally replaces the broker's address with its own (store_host.go).
//   - A request that may have reached a broker is never sent again, because the broker might execute it twice. The
//     exceptions are heartbeats and UNREGISTER_CLIENT, since repeating them is harmless (presence.go). A send that a
//     stopping broker has refused without executing it goes to the next master (repeat.go).
//   - In a cluster of more than three groups, a client is a member only at the groups that it needs (needs.go), and at
//     those that it has used lately (membership.go). Each open link carries the client's heartbeats.
//   - Brokers answer all requests about members, except while the pulls of a Java 4.9 client restart (lost_pulls.go).
//   - The listener holds no lock while it calls a method of a peer or of a network connection.
package listener
