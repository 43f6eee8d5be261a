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
//   - Leftover flag, also called kept flag: the --mirror flag of a promoted site, if it still names the same source as
//     at the server's previous start. The operator may simply have forgotten to remove it.
//   - Demotion: a site stops serving clients, renames its old files, and becomes a mirror (package oldsite).
//   - Conflict: both sites accept messages for the same broker group. Only an operator can end a conflict, because two
//     sites cannot form a majority that decides which site is right.
//
// # When a site ignores the flag
//
// The flag --mirror names the site to copy from. An operator also uses it to demote a site: after the mirror has been
// promoted, the operator restarts the old source with a --mirror flag that names the promoted site. But a leftover flag
// can look the same by accident:
//
//  1. Site A starts as a mirror, with a --mirror flag that names site B.
//  2. Site A is promoted, and serves the clients. Nobody removes the flag, so it is now a leftover flag.
//  3. Site B becomes a mirror of site A.
//  4. An operator promotes site B, only to test disaster recovery. The clients stay at site A.
//  5. Site A restarts, still with the flag from step 1. This looks like a request to demote site A.
//
// Site A has the real data, and must not become a mirror of site B. So a site ignores the flag if both of these
// conditions hold:
//   - The flag is a leftover flag.
//   - The site has kept serving clients since the other site was promoted.
package siterole
