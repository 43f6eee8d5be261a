// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metered applies the memory budget to gRPC and HTTP connections. Libraries read and write these connections,
// so Goddard's own code cannot count their bytes directly.
//
// A [Conn] wraps a connection and holds its budget.Account. It counts the unsent bytes in the socket, and reports to
// the budget whether the peer keeps reading them. The budget closes stalled connections when memory is short. A [Fetch]
// chooses how much memory to reserve before a request asks a broker for messages.
package metered
