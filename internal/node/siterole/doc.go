// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package siterole decides whether a server obeys the flag --mirror. The flag makes the server's cluster a mirror,
// which copies the cluster that the flag names. Each of the two clusters is called a site.
//
// An operator can swap the roles of the sites in two steps:
//  1. Promote the mirror. It stops copying, and serves the clients itself.
//  2. Demote the other site, by restarting it with a --mirror flag that names the promoted site. The demoted site
//     renames its old files, and becomes a mirror (package oldsite).
//
// # When a server ignores the flag
//
// After a promotion, the flag --mirror often stays in the start command. The code calls it a kept flag. A kept flag can
// look like a request for demotion. For example:
//  1. Site A starts as a mirror, with a --mirror flag that names site B.
//  2. An operator swaps the roles. Now site A serves the clients, and site B is its mirror. Site A keeps its flag.
//  3. The operator promotes site B, only to test disaster recovery. The clients stay at site A.
//  4. Site A restarts. Its flag names a promoted site, just as in a demotion.
//
// Site A has the real data, and must not become a mirror. So its servers ignore the flag if both conditions hold:
//   - The flag names the same site as at the server's previous start.
//   - Site A has served clients since site B was promoted. After a real takeover, site A would normally have stopped
//     serving them.
//
// An operator can still demote site A, by adding the flag --mirror-demote with the id of site A.
//
// # Conflicts
//
// The package also detects conflicts, in which both sites accept messages for the same broker group (see Watch). Only
// an operator can end a conflict, because two sites cannot form a majority that decides which site is right.
package siterole
