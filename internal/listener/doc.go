// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package listener serves everything that clients need on one port: the name server, all brokers and gRPC. It does the
// job of the remoting port of RocketMQ's proxy. Unlike that proxy, it keeps no consumer state: the members of consumer
// groups, queue locks and message leases stay at the brokers.
//
// # Terms
//
//   - A listener has a name, a main port and an advertised address. In the routes that the listener returns, the
//     advertised address replaces the address of every broker (names.go). So clients send their requests for all
//     brokers to the listener.
//   - A group port is an additional port that leads to one broker group. It serves old clients, whose requests do not
//     name the broker.
//   - A session is the connection of one client (session.go).
//   - A link connects a session with one broker group (link.go). After a failover, the link leads to the new master.
//   - The directory knows the current master of each broker group (directory.go).
//   - A peer is the way in which a link reaches the current master: either a function call in this process, or a
//     connection that belongs to this session alone (peer.go).
//   - A tunnel is a session that leads to one particular server (tunnel.go). The goddard commands use tunnels, because
//     they also send requests to replicas and controllers.
//
// # Rules
//
//   - The server that executes a request checks the client's rights. A relayed request keeps all of its fields, so its
//     signature stays valid. Before it relays the first request, the listener sends DECLARE_ORIGIN on its connection to
//     that server. That request tells the server who the client is. From then on, the server grants the connection only
//     the rights of that client, and not those of a server.
//   - A request that may have reached a broker is never sent again, because the broker might execute it twice.
//     Heartbeats are the exception, since repeating them is harmless (presence.go).
//   - A request that names no broker either goes to all broker groups (all_groups.go) or is refused.
//   - The store host of a message, and so its offset id, names the address that the listener's routes have for the
//     message's broker group (store_host.go). The stored message keeps the broker's own address.
//   - No lock is held during a call to a peer or to a connection.
package listener
