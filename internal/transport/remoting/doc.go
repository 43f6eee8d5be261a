// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package remoting sends and receives commands over TCP connections.
//
// A command is a request or a response. Each request has an id, which RocketMQ calls "opaque", and the response repeats
// that id. A frame is an encoded command: its length, a header (JSON or binary) and a body. Both sides of a connection
// may send requests, so clients and servers share the type Conn. This package does not interpret request codes; they
// are defined in package protocol.
//
// RocketMQ's classes are RemotingCommand, NettyDecoder, NettyRemotingServer and NettyRemotingClient.
//
// # Reading
//
// The first connections of a server each have their own goroutine. Later connections are read by event loops (package
// eventloop, Linux only). An event loop handles the input of all connections that have received something, and then
// calls Config.AfterBatch once for all of them, so that a broker can commit their messages together. A connection
// leaves its event loop and gets its own goroutine when it carries much data, uses TLS, or has a slow peer.
//
// # Locks
//
// Code that holds a lock of this package takes no other lock, with two exceptions. The lock of the memory budget may be
// taken at any time. And the goroutine that reads a connection holds readTurn.mu while it takes other locks. That
// cannot cause a deadlock, because other goroutines only call TryLock on readTurn.mu, and so never wait for it.
//
// # Rules for handlers
//
//   - An inline handler runs on the goroutine that reads the connection. It must copy any part of Exchange.Request that
//     it keeps, because the memory is reused when the handler returns. string(b) makes a copy, but slicing does not. A
//     handler that runs on a lane (a worker queue of package router) owns its request, so it may keep parts of it
//     without copying.
//   - A handler that returns nil, nil must answer later, through the ReplyTo. If it never answers, the connection
//     always has an unanswered request, and a stopping server waits for that connection.
//   - A ReplyTo may be used only once. ReplyTo.Queue only buffers the response, so call Flush afterwards. An inline
//     handler need not do that, because the reading goroutine flushes after it has handled the requests.
//   - Some responses, such as okAnswer, are shared between requests and must not be changed.
//   - The callbacks of Conn.Go, Conn.Queue and store.Waiter must not block. They run on other goroutines, some of which
//     hold the store's locks Log.writing or releaser.releasing.
//
// # Stopping
//
// Server.Shutdown asks Goddard's own clients to close their connections, and waits until all requests are answered
// (go_away.go). For other clients, the server first makes the client stop sending, and then closes the connection
// (Conn.drain). A request that is still on its way at that moment gets no response. That can happen with a Java
// client that has sent a request in the last 5 s. So the server makes such a client repeat its unanswered requests
// at another broker (outgoing.failPending).
//
// # Decisions
//
//   - If a handler blocks an event loop, another goroutine takes over the loop (eventloop/group_linux.go). Reason: one
//     client must not delay the others, even if a handler has a bug.
//   - Sockets are read and written directly, and buffers are borrowed only while they hold data (incoming.go,
//     socket_raw.go). Reason: one system call moves many frames, and idle connections need no buffers.
//   - One goroutine checks all connections of a server for timeouts (watchdog.go). Reason: setting a deadline for each
//     read would cost more than the read.
//   - The server stops reading the requests of a client that does not read its responses. If the unwritten bytes still
//     grow too much, the client is disconnected (outgoing_wait.go). Reason: when the server stops reading, TCP blocks
//     the client's writes. That slows down every kind of client, and needs no support in the protocol.
//   - TLS, PROXY headers and RocketMQ frames share a port, and the first bytes tell them apart (detect_protocol.go).
//     Reason: a frame never starts with the same bytes as a TLS handshake or a PROXY header.
//   - The server reports the language JAVA and the version number 513 (config.go). Reason: clients derive from these
//     values which requests they may send.
//   - While a client sends one request at a time, each calling goroutine reads its own response (turn.go). Reason: the
//     reader goroutine need not wake up only to pass the response on, which saves a fifth of the CPU time.
package remoting
