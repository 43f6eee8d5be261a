// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package siterole decides whether a server obeys the flag --mirror. The flag makes the server's cluster a mirror,
// which copies another cluster. An operator can promote the mirror to serve clients itself, but the flag often stays in
// the start command. Obeying such a leftover flag would turn the promoted cluster into a mirror again.
//
// # Terms
//
//   - Site: one of the two clusters, the source or its mirror.
//   - Promotion: the mirror stops copying the source, and begins to serve clients.
//   - Leftover flag, or kept flag: a --mirror flag on a promoted site that names the same source as at the server's
//     previous start. The operator may simply have forgotten to remove the flag after the promotion.
//   - Demotion: a site stops serving clients, renames its old files, and becomes a mirror (package oldsite).
//   - Conflict: both sites accept messages for the same broker group. Only an operator can end a conflict, because two
//     sites cannot form a majority that decides which site is right.
//
// Suppose that site B was a mirror of site A, and has been promoted. If A then starts with a --mirror flag that names
// B, A is normally demoted.
//
// There is one exception. A ignores the flag if it is a leftover flag, and A has kept serving clients since B's
// promotion. For example:
//
//  1. Site A starts with a --mirror flag that names site B.
//  2. A is promoted, and serves the clients. Nobody removes the flag.
//  3. B becomes a mirror of A.
//  4. An operator promotes B, only to test disaster recovery. The clients stay at A.
//  5. A restarts. Its flag now names its own promoted mirror, so it looks as if B had replaced A.
//
// A has the real data, so it must ignore the flag and must not become a mirror of B.
package siterole
