// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package admission holds the rules that apply to a client's connection, whichever protocol the client speaks. The
// servers for classic, gRPC and HTTP clients all use this package, so a client has the same address on every port.
//
//   - Peer finds the address of the client. Behind a trusted load balancer, that address is in the PROXY header.
//   - Conn is a net.Conn that reports this address, for servers that are built on a library.
//   - Eviction decides when a server that cannot serve its clients well closes their connections.
//
// Three more rules are shared through other packages: tlsconfig.Endpoint decides who needs TLS and which certificates
// are accepted, remoting.KeepReserve limits the number of connections, and package budget limits their memory.
//
// RocketMQ: the HAProxy handlers of NettyRemotingServer and of ProxyAndTlsProtocolNegotiator.
package admission
