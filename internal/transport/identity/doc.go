// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package identity checks which server a new connection has reached.
//
// A host name can lead to the wrong server, because DNS may return an old address that now belongs to another server.
// The TCP connection still succeeds, so the caller would keep using the wrong server.
//
// So a server checks who has answered whenever it dials another cluster member by host name. The dialing server sends
// GET_SERVER_IDENTITY as its first request. The answer contains the other server's id and host names.
//
// The check has three possible outcomes:
//   - Confirmed: the answer has the expected id. The connection is used.
//   - Refused: the answer has neither the expected id nor the expected host name. The connection is closed, as if the
//     expected server were down.
//   - Unconfirmed: the dialing server cannot tell whether it has reached the right server. The connection is used, but
//     it is closed if the host name later resolves to another address.
//
// For example, a connection is unconfirmed in these cases:
//   - The other server runs an older release, which reports no server id.
//   - The other server has a different id but the expected host name. It may have replaced the expected server.
//   - The dialing server does not know which id to expect. Only servers that run a controller have the list of ids.
//
// Connections to IP addresses are not checked. Closing a connection to the wrong server would not help, because the
// next attempt would reach the same server.
//
// Two mechanisms outside this package handle an IP address that leads to the wrong server:
//   - A request names the cluster, controller or broker group that it is meant for, so a wrong receiver can refuse it.
//   - The controllers find the new addresses of servers that have moved.
//
// This package only detects outdated addresses. It trusts the id that the other server reports. To authenticate
// servers, use package clusterkey.
package identity
