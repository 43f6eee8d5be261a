// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package diagnostics saves the events of a process, such as starts and elections. It also serves the merged events of
// the whole cluster, and the files for debug bundles.
//
// # Decisions
//
//   - Each server keeps its own events, outside raft (history.go). Reason: the events that matter most happen while
//     there is no raft leader, and servers without controllers have events too. As a result, the events of a server
//     that is down are missing until the server returns.
//   - A tool asks only one server, and that server collects the data from the other servers (search.go). Reason: the
//     tool may be able to reach only one address.
//   - Only a process with brokers collects from other servers (routes.go). Reason: the collecting process asks the
//     other servers with the full rights of a server, so it must check the caller's rights itself. A process without
//     brokers may not have the list of users for that check.
//   - Profiles contain call stacks and counts, but not the arguments of calls (files.go). Reason: arguments could
//     contain secrets or message data, and a debug bundle is passed on to other people.
package diagnostics
