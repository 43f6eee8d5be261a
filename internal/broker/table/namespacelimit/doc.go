// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package namespacelimit limits the retention, the topics and the queues of each namespace.
//
// The limits are stored in the metadata. Limiter.Check holds the one rule: a change is refused if it raises an amount,
// and leaves it above its limit. So a namespace that is above a new limit keeps working, and can shrink.
//
// A topic can change in two places, and both apply the rule:
//   - A master changes its own table, and calls Limiter.Check with the lock of the table held. Other masters count the
//     change once it has been reported to the controllers.
//   - The controllers decide a change for several masters. Limiter.Admit makes that decision also rewrite the entry with
//     the limits. So two concurrent decisions conflict, and the later one is checked again. A request to one master
//     also goes this way if it adds topics or queues (Limiter.NeedsDecision), unless the controllers do not answer.
//
// Without shared metadata, each broker counts only its own topics.
package namespacelimit
