// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package remoting sends and receives commands over TCP connections.
//
// A command is a request or a response. The opaque number of a response is that of its request. A frame is an encoded
// command: its length, a header (JSON or binary) and a body. Both sides of a connection may send requests, so clients and
// servers share the type Conn. The package does not know any request code; those are in package protocol.
//
// RocketMQ's classes are RemotingCommand, NettyDecoder, NettyRemotingServer and NettyRemotingClient.
package remoting
