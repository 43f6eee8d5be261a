// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package outlet writes the gRPC responses that contain messages, and gives their bytes back to the server's memory
// budget when the responses have been written to the connection.
//
// In package grpc, a send only queues the response. If the client does not read, the response stays in memory even
// after its call has ended. Package grpc does not report when a response is gone, but it returns each buffer to the
// buffer's pool after it has written or discarded the buffer. So the Codec gives the last buffer of a response a
// special pool, which learns in this way that the response is gone. The pool then gives the bytes of the response back
// to the budget.
package outlet
