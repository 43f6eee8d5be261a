// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package identity checks which server a new connection has reached.
//
// A host name can lead to the wrong server, because DNS may return an old address that now belongs to another server.
// The TCP connection still succeeds, so the caller would keep using the wrong server.
//
// So a server checks the connection whenever it dials the host name of another member of its cluster. This server, the
// caller, first sends the request GET_SERVER_IDENTITY. The other server answers with its server id.
//
// The check has three possible outcomes:
//   - Confirmed: the answer has the expected id. The connection is used.
//   - Refused: the answer comes from another server, which has a different host name. The connection is closed, as if
//     the expected server were down.
//   - Unconfirmed: the caller has no ids to compare, or the comparison proves nothing. The connection is used, but it
//     is closed if the host name later resolves to another address.
//
// For example, a connection is unconfirmed in these cases:
//   - The other server runs an older release, which reports no server id.
//   - The other server has a different id but the expected host name. It may have replaced the expected server.
//   - The caller does not know which id to expect. The controllers keep the list of ids, and the caller's process does
//     not contain a controller.
//
// Connections to IP addresses are not checked. If an IP address leads to the wrong server, closing the connection would
// not help, because the next attempt would reach the same server.
//
// Two mechanisms outside this package handle an IP address that leads to the wrong server:
//   - A request names the cluster, controller or broker group that it is meant for, so a wrong receiver can refuse it.
//   - The controllers find the new addresses of servers that have moved.
//
// This package only detects outdated addresses. It trusts the id that the other server reports. To authenticate
// servers, use package clusterkey.
package identity
