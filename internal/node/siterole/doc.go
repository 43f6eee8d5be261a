// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package siterole decides which of two sites stores the messages, when a promoted mirror still runs with --mirror.
//
//	kept flag  --mirror names the same site as at the last start. It may only be left over from the time before the promotion
//	demotion   the site sets its files aside and becomes a mirror again, see package oldsite
//	conflict   both sites accept messages of a broker group. Two sites have no majority, so only an operator ends that
//
// A kept flag never demotes a site that has served after the promotion of the other one: that promotion may be a drill.
package siterole
