// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package intake reads the requests of gRPC calls within the memory budget of the server.
//
// Package grpc would buffer and decode a whole request before the server sees any part of it, and two bytes of protobuf
// can become a struct of hundreds of bytes. So clients could make the server use far more memory than the budget
// allows. A Reader therefore reserves the announced size of a request before it reads the request, and counts the
// values and nested messages in the request to limit the memory that decoding will need.
//
// If the memory budget has too few free bytes for a request, the request waits and is not read. Package grpc still
// buffers up to one flow control window for each waiting call. That memory is outside the budget. To bound it, the
// window is small, and only a limited number of calls may wait.
package intake
