// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package namespace keeps apart the topics and groups of clients that name different namespaces. It does so at the
// edge of a server: a request is translated after its signature is verified, and the response is translated back.
// Rights, quotas, the audit log, forwarding and the handlers see only full names.
//
// # Terms
//
//   - A short name is the name that an application uses, such as "orders".
//   - A full name has the namespace in it, such as "test%orders" or "%RETRY%test%billing". Servers store full names.
//   - A client names its namespace in the header field "ns" (RocketMQ: namespaceV2). An older client writes full names
//     itself, and needs no translation. If a client sets "ns" and also writes full names, its responses keep the full
//     names.
//   - A push is a request that a broker sends to a client, such as a transaction check (push.go).
//
// # Rules
//
//   - requests.go has the table that says where each request and its response have names. If a request about topics,
//     groups or messages has no entry there, it is refused in a namespace. So a newly added request code cannot mix
//     namespaces.
//   - Every name gets the namespace, even the name of a system topic. The real system topics hold the messages of all
//     namespaces, so no namespace may reach them. The only exception is TBW102, the template for auto-created topics.
//   - The translation never modifies the memory of a request. A listener passes one request to several brokers.
//
// The gRPC endpoint translates its own messages with the functions of names.go. RocketMQ ignores the field "ns".
package namespace
