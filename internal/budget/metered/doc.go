// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metered applies the memory budget to gRPC and HTTP connections. Libraries read and write these connections,
// so Goddard's own code cannot count their bytes directly.
//
// A [Conn] wraps a connection and holds its budget.Account. Bytes that wait in the socket's send buffer count against
// that account. The Conn also reports whether the peer still sends or receives data. When memory is short, the budget
// closes the connections that make no progress.
//
// A [Fetch] is the memory that a gRPC or HTTP handler reserves before it gets messages from a broker. Their size is
// still unknown then, so Fetch estimates it from the messages that were last fetched for the same connection.
package metered
