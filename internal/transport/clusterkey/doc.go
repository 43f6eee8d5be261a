// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clusterkey authenticates the servers of a cluster to each other with a shared secret, the cluster key.
//
// If a cluster key is set, servers connect to each other with TLS 1.3. Each server derives the same Ed25519 key pair
// from the shared key. Both sides present a certificate for that pair, and prove that they have its private key. Only a
// server that knows the shared key can do that. The shared key itself is never sent, and a third party cannot read,
// change, replay or take over the traffic.
//
// Clients and tools use the same ports as servers, either without TLS or with the certificates of package
// tlsconfig. So a connecting server must show that it is a server. It sends a special protocol name in the TLS
// handshake (ALPN), which asks for authentication with the cluster key. On a connection that was not authenticated
// in this way, router.Gate refuses the requests that only servers may send. Servers that have no shared key connect
// to each other like clients.
package clusterkey
