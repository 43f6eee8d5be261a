// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package outlet writes the gRPC responses that contain messages, and gives their bytes back to the server's memory
// budget when the responses have been written to the connection.
//
// In package grpc, a send only queues the response. If the client does not read, the response stays in memory even
// after its call has ended. Package grpc does not report when a response is gone, but it returns each buffer to the
// buffer's pool after writing or dropping it. So the Codec gives the last buffer of a response a special pool, which
// releases the memory when the buffer comes back.
package outlet
