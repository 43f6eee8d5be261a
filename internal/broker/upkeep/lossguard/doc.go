// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lossguard keeps a change of a setting, a topic or a group from removing unread messages by mistake.
//
// A limit is a time or a size beyond which the broker removes messages, see Limits. A change is lossy if it lowers a
// limit so far that unread messages or undecided transactions are beyond it, or below its floor (floors.go).
// The package has four parts:
//   - Guard assesses a change (assess.go), and refuses a lossy one without protocol.Consent (guard.go). A change for several
//     broker groups is decided by one broker, which asks the masters of the others (peers.go).
//   - Guard also decides which change of an ordered topic begins a growth (package growth). It refuses the others that
//     move keys, unless they have consent to that, or the topic is idle and consumed (order.go). The same holds for a
//     topic that a group reads in order, and for a compacted one, whose values are never consumed.
//   - Queues turns a request for fewer queues into two steps. Producers lose the queues at once, and consumers when
//     they have read them. The attribute attr.ReadQueuesTarget is the only state, so it survives a failover.
//   - Keeper covers the limits that get lower without a request, as at a start. It keeps the old values in force until
//     the Guard would accept the new ones, or a request forces them (keeper.go).
//
// Without the setting refuseLossyChanges, all changes take effect at once, and the package only logs warnings. A growth
// still keeps the order.
//
// Deleting and purging say what they do, so they do not pass this package. RocketMQ has no counterpart.
package lossguard
