// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package intake reads the requests of gRPC calls within the memory budget of the server.
//
// Package grpc would buffer and decode a whole request before the server could refuse it. Decoding can turn two bytes
// of protobuf into a struct of hundreds of bytes. So clients could make the server use far more memory than the budget
// allows.
//
// A Reader enforces the memory budget in two steps. Before it reads a request, it reserves the request's size in the
// budget. Before it decodes the request, it counts the values and nested messages, to limit the memory that decoding
// needs. The second step is skipped for a small SendMessage request with one message. These requests have a special
// decoder, which limits their memory itself (send.go).
//
// If the memory budget has too few free bytes for a request, the Reader waits before it reads the request. During that
// wait, the client can still send as many bytes as the HTTP/2 flow control window allows. Package grpc buffers these
// bytes outside the budget. To limit this uncounted memory, the window is small, and only a limited number of calls may
// wait.
package intake
