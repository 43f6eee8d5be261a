// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package outlet writes the gRPC responses that contain messages. Each response counts against the server's memory
// budget, and this package returns its memory to the budget once the response is written to the connection.
//
// In package grpc, a send only queues the response. If the client does not read, the response stays in memory even
// after its call has ended. So the response must count against the memory budget until package grpc has written or
// discarded it.
//
// Package grpc has no callback for a written or discarded response. But when it has finished with a buffer, it calls
// Put on the buffer's pool. So Codec gives the last buffer of each response a special pool, whose Put method returns
// the response's memory to the budget.
package outlet
