// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clusterkey authenticates the servers of a cluster to each other with a shared key.
//
// With a key, servers connect to each other with TLS 1.3. Both sides present a certificate with the same Ed25519 key pair, which is
// derived from the shared key, and prove that they have its private key. So the shared key is never sent, and what is sent can neither be
// read, changed, repeated nor taken over by others.
//
// Clients and tools use the same ports, without TLS or with the certificates of package tlsconfig. The name of the protocol in the
// handshake (ALPN) selects the key. router.Gate refuses their requests if only servers may send them. Servers without a shared key
// connect to each other as clients do.
package clusterkey
