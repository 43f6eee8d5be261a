// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package diagnostics saves the events of a process, such as starts and elections. It also serves the merged events of
// the whole cluster, and the diagnostic files that the command 'goddard debug bundle' collects.
//
// # Decisions
//
//   - Each server stores its own events, and does not replicate them through raft (history.go). So the events of a
//     server that is down are missing until the server returns.
//     Reason: raft cannot replicate without a leader, and that is when the most important events happen. Also, servers
//     without controllers do not run raft, but must still save their events.
//   - A tool asks only one server, and that server collects the data from the other servers (search.go).
//     Reason: the tool may be able to reach only one address.
//   - Only a process that runs brokers collects data from other servers (routes.go).
//     Reason: the other servers trust the collecting process, so that process must check the caller's rights itself.
//     The check needs the list of users, which a process without brokers may not have.
//   - Profiles contain call stacks and counts, but not the arguments of calls (files.go).
//     Reason: arguments could contain secrets or message data, and a debug bundle is passed on to other people.
package diagnostics
