// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package siterole decides which of two sites stores new messages, when a mirror was promoted but its servers still run
// with the flag --mirror. A site is a cluster, and a mirror is a site that copies another site until it is promoted.
//
// # Terms
//
//   - Kept flag: a flag --mirror that names the same site as at the last start. Such a flag may simply be left over
//     from the time before the promotion.
//   - Demotion: the site renames its files and becomes a mirror again; see package oldsite.
//   - Conflict: both sites accept messages for the same broker group. With only two sites, no majority can decide which
//     of them is right. So only an operator can end a conflict.
//
// A kept flag never demotes a site that has continued to serve clients after the other site was promoted. That
// promotion may have been only a test of disaster recovery, and the site with the kept flag may have the real data.
package siterole
