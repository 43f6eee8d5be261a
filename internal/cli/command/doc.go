// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package command holds the code that all commands of the goddard program share, apart from the formatting of output.
//
//   - Connection and ClusterFlags hold the flags that select a cluster, and connect to that cluster. Their Explain
//     methods extend an error with advice on how to fix the problem.
//   - ReadContexts reads the user's contexts. A context holds the address and the credentials of a cluster, saved under
//     a name.
//   - The types Confirmation, Watching and Settling implement the flags --yes, --watch and --settle.
//   - CheckArgs and ParseValues set up argument checks, shell completion and the syntax of values for a whole command
//     tree.
//   - The types Attempt and UsageError distinguish invalid arguments from other errors. The program exits with code 2
//     if the arguments were invalid.
package command
