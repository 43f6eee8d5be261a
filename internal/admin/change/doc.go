// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package change plans administrative changes, and executes them as planned. The commands, the console's API, mqadmin
// and Kafka's endpoint all use it.
//
// A Change is a value such as DeleteTopic. Make reads the cluster and returns its Plan, which lists what would be lost
// and what stays. Plan.Apply refuses a loss that the user's Answer does not cover:
//
//   - No answer covers no loss, and no change whose consequences could not be checked.
//   - Yes covers everything.
//   - The token of an earlier plan covers what that plan has announced.
//
// The requests of a change carry only the protocol.Consent that its plan has shown. So a yes to disorder hides no queue.
// A token holds only for the same subject, the same content (Plan.Bind) and the same objects (OfTopics, OfGroup).
//
// A token holds the figures, the positions and the clock of its plan, so no server keeps a plan. With a token, Make plans
// the change again, but stops at the earlier positions: a reset skips no newer message, and a purge removes none. If a
// figure would still be higher than announced, the user has to answer the new plan. If traffic is the cause, that plan
// says which figures grow, and its token also covers their further growth.
//
// A token grants no right. It is not signed, because whoever may send it may also answer Yes.
package change
