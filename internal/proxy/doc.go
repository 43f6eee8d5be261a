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
//
// # Where to start reading
//
//   - Broker is the way of sends, pops and acks to a master. broker/in_process.go serves it for a master in the same
//     process, and remote.go for the others.
//   - requests.go authenticates a call before it reads the request. access.go checks rights, and namespaces.go
//     translates names.
//   - intake/send.go is a special decoder for small send requests with one message. The code that is generated from the
//     protobuf definitions decodes all other requests.
//   - send_masters.go divides the messages of a send among the broker groups, and keeps their order.
//   - presence.go tells the brokers which clients are connected.
//   - renewal.go and reconnect.go extend the invisible time of a message while a push consumer works on it.
//   - failover.go ends the requests that wait for a hung master, once a new master has been elected.
//   - watch.go lets the receive call of a simple consumer wait for all broker groups of a topic at once. It sends each
//     master a notification request, which the master answers when it has a message. Receive calls that wait for the
//     same messages share these requests.
//
// The broker's lite.Service tracks which lite topics may have a message for a client.
package proxy
