// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package ca is the certificate authority (CA) of a cluster. It gives each server a certificate that clients can verify.
//
// # Design
//
// The CA is one secret entry of the cluster's metadata, with its certificate and its private key. A new cluster has it
// from its creation (Service.FirstEntries). Otherwise the leader of the controllers creates it (Service.Run). So the CA
// takes the same paths as the secret keys of users:
//   - Each server has a copy on its disk, which it reads before it serves any port, without a majority.
//   - A recovery keeps it, a mirror copies it, and a backup has it only encrypted.
//   - It is independent of the cluster key, which protects it on the network.
//
// Each server signs its own certificate, during the first handshake that needs one (Service.Certificate). It signs
// another one when its names or the CA have changed, or when the certificate is renewAfter old. These certificates and
// their keys exist only in memory. So there is no request for a certificate, and no renewal that could be missed.
//
// The price is that each server can sign any name. That gives an intruder little, because whoever has a server's disk
// also has the cluster key and the secret keys of all users.
//
// # Replacement
//
// The entry has a current CA, and during a replacement a next one. Clients get both certificates, and servers sign with
// the current CA. Service.Finish makes the next CA the current one. If the current CA expires first, servers sign with
// the next one.
//
// Most clients read their CA file only once. So Finish lets the old CA sign the new one, before it deletes the old key.
// Servers send this certificate, a link, after their own, together with the links of earlier replacements. A client that
// trusts any of these CAs then finds a chain. The old CA never gets a signature of the new one, so a client that trusts
// only the new CA accepts nothing that the old key signs. Neither do the servers.
//
// RocketMQ has no counterpart of this package.
package ca
