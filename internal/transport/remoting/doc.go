// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package remoting implements RocketMQ's remoting protocol: it sends and receives requests and responses over TCP.
//
// A command is a request or a response. Each request has an id, which RocketMQ calls "opaque", and the response repeats
// that id. A frame is an encoded command: its length, a header (JSON or binary) and a body. Both sides of a connection
// may send requests, so clients and servers share the type Conn. This package does not interpret request codes; they
// are defined in package protocol.
//
// The corresponding classes of RocketMQ are RemotingCommand, NettyDecoder, NettyRemotingServer and NettyRemotingClient.
//
// Start reading at the type Conn. Before you write a request handler, read the rules at the type Handler.
//
// # Reading
//
// A server with few connections reads each connection on its own goroutine. Once it has Config.EventLoopsFrom
// connections, it passes new ones to event loops. An event loop is a goroutine that reads many connections (package
// eventloop, Linux only).
//
// An event loop first handles the requests of all connections that have received data. It then calls Config.AfterBatch
// once, so that a broker can write the messages of all these requests to its commit log together.
//
// A connection leaves its event loop and gets its own goroutine if it carries much data, uses TLS, or has a slow peer.
//
// # Locks
//
// To prevent deadlocks, code that holds a lock of this package takes no other lock. There are two exceptions:
//   - The lock of Config.Memory, which limits the memory of all connections, may be taken at any time.
//   - On the client side, the lock readTurn.mu decides which goroutine may read the socket. The goroutine that holds
//     this lock may take other locks.
//
// The second exception is safe. Only the connection's reader goroutine ever blocks to get readTurn.mu, and it holds no
// other lock at that time. All other goroutines use TryLock.
//
// # Stopping
//
// A stopping server avoids closing a connection while a request may be on its way. Server.Shutdown treats two kinds of
// clients differently:
//   - Goddard's own clients get a notice that asks them to close their connections (go_away.go).
//   - RocketMQ's clients do not understand that notice. So the server first makes such a client stop sending, and then
//     closes the connection itself (Conn.drain).
//
// # Decisions
//
// One client must not delay the others, even if a handler has a bug. So if a handler blocks an event loop, another
// goroutine takes over the loop (eventloop/group_linux.go).
//
// The package does its own buffering, so that one system call reads or writes many frames (incoming.go, socket_raw.go).
// Package nowait extends that to TLS.
//
// One goroutine checks all connections of a server for timeouts (watchdog.go). A deadline for each read would be too
// slow: setting the deadline costs more than the read itself.
//
// If a client does not read its responses, the server stops reading the client's requests (outgoing_wait.go). TCP flow
// control then blocks the client's writes. This works with every client, because it needs no support in the protocol.
// If the unsent responses still grow too large, the server closes the connection.
//
// One port accepts a TLS handshake, a load balancer's PROXY header or a RocketMQ frame. Their first bytes always
// differ, so the server can tell them apart (detect_protocol.go).
//
// The server presents itself as a Java server of RocketMQ 5.5.0 (DefaultConfig), because clients decide by the reported
// language and version which requests they may send.
//
// Servers compress large responses to each other if the receiver asks for that (compression.go). Such a response is
// compressed on a goroutine of its own, so later responses may overtake it.
//
// While a client sends one request at a time, each caller reads its own response from the socket, which saves CPU time
// (turn.go).
package remoting
