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
// # Rules for handlers
//
// An inline handler is a handler that runs on the goroutine that reads the connection. It must copy any part of
// Exchange.Request that it keeps, because the request's memory is reused when the handler returns. string(b) makes a
// copy, but slicing does not.
//
// A handler that runs on a worker of package router gets its own copy of the request. So it may keep any part of the
// request after it returns.
//
// To answer a request later, a handler saves the result of Exchange.ReplyTo and returns neither a response nor an
// error. It must then send exactly one response through the saved value. If the response is never sent, a stopping
// server keeps waiting for it.
//
// ReplyTo.Queue only buffers a response, so call Conn.Flush afterwards. A handler that runs on the goroutine that reads
// the connection can omit Flush, because that goroutine flushes after it has handled the requests.
//
// Do not modify a response that your own code has not created. Some responses are global values that many requests
// share, such as the broker's empty success response okAnswer.
//
// A callback that is passed to Conn.Go or Conn.Queue must not block. It runs on a goroutine that serves other requests
// too, so these requests would all have to wait.
//
// The same rule applies to the callback of type store.Waiter, through which a broker's handler learns that its message
// is stored. It must not block, because it may run while a lock of the commit log is held.
//
// # Stopping
//
// Server.Shutdown sends Goddard's own clients a notice that asks them to close their connections. It then waits until
// all requests are answered. The code is in go_away.go.
//
// RocketMQ's clients do not understand the shutdown notice. So Conn.drain first makes such a client stop sending, and
// then closes its connection. To stop the client, the server answers its next requests with the code GO_AWAY. If the
// client is too old for GO_AWAY, the server delays the responses instead. Each thread of the client then waits for the
// response to its last request, and sends no new request.
//
// A client may still send a request just as the server closes the connection, and would then wait for its timeout. The
// server prevents this wait for each Java client that was active in the last 5 s:
//  1. The server deliberately sends an invalid frame (outgoing.failPending).
//  2. The client cannot decode the frame, so it closes the connection itself.
//  3. When a Java client closes a connection in this way, it stops waiting for the responses. It repeats the unanswered
//     requests at another broker at once.
//
// # Decisions
//
// One client must not delay the others, even if a handler has a bug. So if a handler blocks an event loop, another
// goroutine takes over the loop. The code is in eventloop/group_linux.go.
//
// The package does its own buffering, so that one system call reads or writes many frames. A connection borrows a
// buffer from a pool only while it has data, so idle connections need no buffers. The code is in incoming.go and
// socket_raw.go.
//
// One goroutine, the watchdog, checks all connections of a server for timeouts. The usual alternative, a deadline for
// each read, is too slow: setting the deadline costs more than the read itself.
//
// If a client does not read its responses, the server stops reading the client's requests. TCP flow control then blocks
// the client's writes. This works with every client, because it needs no support in the protocol. If the unsent
// responses still grow too large, the server closes the connection. The code is in outgoing_wait.go.
//
// On the same port, a connection may begin with a TLS handshake, a load balancer's PROXY header or a RocketMQ frame. No
// two of these can start with the same bytes, so the server recognizes each from the first bytes that it receives. The
// code is in detect_protocol.go.
//
// The server presents itself as a Java server of RocketMQ 5.5.0: it reports the language JAVA and the version number
// 513, which DefaultConfig sets. Clients use these values to decide which requests they may send.
//
// While a client sends one request at a time, the goroutine that has sent a request also reads the response from the
// socket. No second goroutine has to wake up just to pass the response on, which saves a fifth of the client's CPU
// time. The code is in turn.go.
package remoting
