// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package outlet writes the gRPC responses that contain messages, and gives their bytes back to the server's memory
// budget when the responses have been written to the connection.
//
// In package grpc, a send only queues the response. If the client does not read, the response stays in memory even
// after its call has ended. So its bytes may return to the budget only when package grpc has written or discarded
// it.
//
// Package grpc does not report that moment directly. But it then returns each buffer of the response to the pool
// that the buffer names. So the Codec gives the last buffer of a response a special pool. When that pool gets the
// buffer back, it gives the bytes of the response back to the budget.
package outlet
