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
//   - Unconfirmed: the dialing server cannot tell whether it has reached the right server, for example because that
//     server runs RocketMQ. The connection is used, but it is closed if the host name resolves to another
//     address within the next 10 minutes.
//
// Connections to IP addresses are not checked (see Checker.Check).
//
// This package only detects outdated addresses. It trusts the id that the other server reports. To authenticate
// servers, use package clusterkey.
package identity
