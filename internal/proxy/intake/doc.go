// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package intake reads the requests of gRPC calls within a memory budget that all calls share.
//
// Package grpc buffers and decodes a whole request before the server sees any part of it, and two bytes of protobuf can become a struct
// of hundreds. A Reader charges the bytes to the budget as they arrive, and counts the entries of a request before it builds them.
//
// A request that does not fit is refused instead of delayed, because package grpc buffers a flow control window for each delayed call.
package intake
