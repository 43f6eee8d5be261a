// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package command holds the code that all commands of the goddard program share, apart from the formatting of output.
//
//   - Connection and ClusterFlags hold the flags that select a cluster, and connect to that cluster. Their Explain
//     methods extend an error with advice on how to fix the problem.
//   - ReadContexts reads the user's contexts. A context holds the address and the credentials of a cluster, saved under
//     a name.
//   - Confirmation and Watching implement the flags --yes and --watch.
//   - Settling implements the flag --settle. Some commands take queues away from producers, and then wait for the
//     producers to refresh their routes. The flag sets the length of that wait.
//   - CheckArgs sets up argument checks and shell completion for a whole command tree.
//   - ParseValues makes all flags of a command tree parse durations and numbers with package textvalue.
//   - Attempt decides whether a command has failed because of invalid arguments. If so, the program exits with
//     code 2. A command can mark an error as an invalid argument by returning a UsageError.
package command
