// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package admission holds the rules that apply to a client's connection, whichever protocol the client speaks. The
// servers for classic, gRPC and HTTP clients all use this package, so they all see the same address for a client.
//
//   - Peer finds the address of the client. Behind a trusted load balancer, that address is in the PROXY header.
//   - Conn is a net.Conn whose RemoteAddr returns the client's address instead of the load balancer's. It is for
//     servers that are built on a library, such as gRPC, which takes the address from the net.Conn.
//   - Eviction decides when a server closes the connections of its clients because it cannot serve them well, for
//     example over a slow link. The clients then move to a healthy server.
//
// Three more rules are shared through other packages: tlsconfig.Endpoint decides who needs TLS and which certificates
// are accepted, remoting.KeepReserve limits the number of connections, and package budget limits the memory that
// connections use.
//
// RocketMQ: the HAProxy handlers of NettyRemotingServer and of ProxyAndTlsProtocolNegotiator.
package admission
