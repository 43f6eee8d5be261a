// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package admission holds the connection handling that the servers for the remoting protocol, gRPC and HTTP share. For
// example, it finds the real address of a client that connects through a load balancer. So a client has the same
// address whichever protocol it speaks.
//
// The package has three main types:
//   - Peer finds the address of the client. Behind a trusted load balancer, that address is in the PROXY header.
//   - Conn is a net.Conn whose RemoteAddr returns the client's address instead of the load balancer's. Libraries such
//     as gRPC need it, because they take the client's address from the net.Conn.
//   - Eviction decides when a server that works badly, for example because of a slow network link, disconnects its
//     clients. The clients then move to a healthy server.
//
// Other rules that apply to the connections of all protocols are in other packages:
//   - tlsconfig.Endpoint decides who needs TLS and which certificates are accepted.
//   - remoting.KeepReserve limits the number of connections.
//   - Package budget limits the memory that connections use.
//
// In RocketMQ, the classes NettyRemotingServer and ProxyAndTlsProtocolNegotiator read the PROXY header, in their
// HAProxy handlers.
package admission
