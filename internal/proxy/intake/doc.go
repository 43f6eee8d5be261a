// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package intake reads the requests of gRPC calls without exceeding the server's memory budget. That budget limits the
// total size of the requests and responses in progress, and is implemented by package budget.
//
// This package is needed because package grpc, left to itself, buffers and decodes a whole request before the server
// can refuse it. Decoding can turn two bytes of protobuf into a struct of hundreds of bytes. So clients could make the
// server use far more memory than its limit allows.
//
// A Reader reserves memory in the budget in two steps. Before it reads a request, it reserves the request's size.
// Before it decodes the request, it reserves the memory that decoding will need. It estimates that amount by counting
// the request's values and nested messages.
//
// If the budget has too few free bytes for a request, the Reader waits before it reads that request.
package intake
