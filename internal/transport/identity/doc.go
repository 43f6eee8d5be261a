// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package identity checks which server a new connection has reached.
//
// A host name can lead to the wrong server, because DNS may return an old address that now belongs to another server.
// The TCP connection still succeeds, so the caller would keep using the wrong server.
//
// To detect a wrong server, a server (the caller) checks each connection that it opens to another member of its cluster
// by host name. It first sends the request GET_SERVER_IDENTITY, which asks for that member's server id.
//
// The caller compares the id that the other server reports with the id that it expects. There are three outcomes:
//   - Confirmed: it is the id of the expected server. The connection is used.
//   - Refused: it is the id of another server, which has a different host name. The connection is closed, as if the
//     expected server were down.
//   - Unconfirmed: the caller cannot tell whether it has reached the right server. The connection is used, but it is
//     closed if the host name later resolves to another address.
//
// In these cases, for example, the caller cannot tell whether it has reached the right server:
//   - The other server runs an older release, which reports no server id.
//   - The other server has replaced the expected server, and uses the same host name.
//   - The caller does not know which server id to expect. Controllers keep the list of ids, and the caller runs none.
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
