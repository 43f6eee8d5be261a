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
//   - Leftover flag, or kept flag: a --mirror flag that names the same site as it did at the server's previous start.
//     The operator may simply have forgotten to remove the flag after the promotion.
//   - Demotion: a site stops serving clients, renames its old files, and becomes a mirror (package oldsite).
//   - Conflict: both sites accept messages for the same broker group. Only an operator can end a conflict, because two
//     sites cannot form a majority that decides which site is right.
//
// If a cluster has kept serving clients after the other cluster was promoted, its servers ignore a --mirror flag that
// is left over from an earlier start. For example:
//
// Site A began as a mirror of site B, and was promoted. A's servers still have the --mirror flag that names B. Later, B
// becomes a mirror of A, and is promoted to test disaster recovery, while A keeps serving the clients. A has the real
// data, so a restart must not turn A into a mirror of B.
package siterole
