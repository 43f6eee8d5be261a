// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package outlet writes the gRPC responses that contain messages. Each response counts against the server's memory
// budget, and this package returns its memory to the budget once the response is written to the connection.
//
// In package grpc, a send only queues the response. If the client does not read, the response stays in memory even
// after its call has ended. So the response must count against the memory budget until package grpc has written or
// discarded it.
//
// Package grpc has no callback for that moment, so this package uses a buffer pool as the callback:
//  1. Codec gives the last buffer of each response a special pool.
//  2. When package grpc has written or discarded that buffer, it calls the pool's method Put.
//  3. Put returns the memory of the whole response to the budget.
package outlet
