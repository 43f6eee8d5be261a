// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package command holds the code that all commands of the goddard program share, apart from the formatting of output.
//
//   - Connection and ClusterFlags hold the flags that select a cluster, and connect to that cluster. Their Explain
//     methods extend an error with advice on how to fix the problem.
//   - ClusterFlags.Broker and ClusterFlags.Queues supply the name of a broker group that the user has left out.
//   - ReadContexts reads the user's contexts. A context holds the address and the credentials of a cluster, saved under
//     a name.
//   - Confirmation and Watching implement the flags --yes and --watch.
//   - Settling implements the flag --settle. For example, 'goddard topic shrink' makes some queues read-only before it
//     removes them. Producers notice that only when they refresh their routes. The flag sets how long the command waits
//     for the producers.
//   - CheckArgs sets up argument checks and shell completion for a whole command tree.
//   - ParseValues makes all flags of a command tree parse durations and numbers with package textvalue.
//   - Attempt helps to choose the exit code after an error. It reports whether invalid arguments caused the error, in
//     which case the code is 2. A command can report invalid arguments explicitly by returning a UsageError.
package command
