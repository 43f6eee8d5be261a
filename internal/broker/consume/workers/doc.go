// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package workers counts the unacknowledged messages of each member of a POP group, and keeps them within the group's attribute
// member.prefetch. See docs/develop/pop.md.
//
// The package uses these terms:
//   - A worker is a member of a consumer group, as one master sees it.
//   - The home of a consumer group is the master that adds up what the group's members hold at all broker groups. A hash of the
//     names chooses it.
//   - Credit is a number of messages that the home has allowed a master to give to a worker.
//
// In a group with a limit, a master asks for credit before each delivery, and reports each change of what the worker holds. If the
// worker is at its limit, the request waits at the home. So an acknowledgement at any broker group ends the wait. Groups without
// a limit cause no requests.
//
// Nothing is stored. Masters repeat their reports, and the home forgets those that are not repeated. A master that cannot reach
// the home applies the limit by itself. So a failure can let a member get too many messages, but does not stop it.
//
// The lock order is Set.mu, then Worker.mu. The package calls no other package while it holds one of them.
//
// RocketMQ has no counterpart.
package workers
