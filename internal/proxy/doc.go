// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package proxy is the gRPC endpoint for the clients of RocketMQ 5. It implements the service
// apache.rocketmq.v2.MessagingService. It corresponds to the class GrpcMessagingApplication in RocketMQ's proxy module.
//
// The proxy stores nothing on disk. It turns each call into requests to the master of a broker group. It calls a master
// in the same process directly, and reaches other masters over the remoting protocol. The routes that the proxy returns
// contain only the address that the client has connected to, so a client needs just that one address.
//
// A failed call normally still has the gRPC status OK. Its response has a status field with RocketMQ's error code.
//
// # Terms
//
//   - A session is what the proxy knows about one client id.
//   - Telemetry is the long-lived stream on which a client sends its settings and receives commands.
//   - A receipt handle identifies one delivery of a message. The client needs the handle to acknowledge the message.
//   - To renew a handle means to extend the invisible time of its message, so that other consumers do not get the
//     message. The proxy renews the handles of a push consumer for as long as that client is alive.
package proxy
