// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metered applies the memory budget to gRPC and HTTP connections. A library reads and writes these connections,
// not Goddard's own code.
//
// A [Conn] wraps a connection and holds its budget.Account. It counts the unsent bytes in the socket, and reports to
// the budget whether the peer makes progress. A [Fetch] chooses how much memory to reserve before a request asks a
// broker for messages.
package metered
