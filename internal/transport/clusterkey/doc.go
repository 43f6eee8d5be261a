// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clusterkey authenticates the servers of a cluster to each other with a shared secret, the cluster key.
//
// If a cluster key is set, servers connect to each other with TLS 1.3. Each server derives the same Ed25519 key pair
// from the cluster key. In the handshake, both sides present a certificate for that pair and prove that they have the
// private key. So both must know the cluster key.
//
// The cluster key itself is never sent. A third party cannot read, change, replay or take over the traffic between
// servers.
//
// Servers, clients and tools all connect to the same ports. A server that wants to authenticate with the cluster key
// says so in the TLS handshake, by sending a special protocol name (ALPN). Clients and tools do not send that name.
// They connect without TLS, or with the certificates of package tlsconfig.
//
// Some requests may be sent only by servers. If a cluster key is set, router.Gate refuses these requests on every
// connection that was not authenticated with the key.
//
// If no cluster key is set, servers connect to each other in the same way as clients connect to them: without TLS, or
// with the certificates of package tlsconfig.
package clusterkey
