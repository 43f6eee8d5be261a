// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package identity checks which server a new connection has reached.
//
// A host name can lead to the wrong server: DNS may still return an old address that now belongs to another server. A
// connection to the wrong server works at the TCP level, so the caller would keep it, and would never look up the name
// again. Therefore a server that connects to a member of its cluster by name first asks the other side for its id
// (GET_SERVER_IDENTITY). There are three outcomes:
//
//   - Confirmed: the expected server has answered.
//   - Refused: another server has answered, and that server does not advertise the host name as its own. So the name
//     has led to the wrong server. The attempt fails as if the expected server were down.
//   - Unconfirmed: all other cases. For example, the other side runs an older release or has replaced the expected
//     server, or the caller has no controller. The connection is used, but it is closed if the name later resolves to
//     another address.
//
// A connection to an IP address is not checked here. If it reached the wrong server, another attempt would reach
// the same server, so closing it would not help. Two other mechanisms cover this case. Requests name the cluster,
// controller or broker group that they are meant for, so a wrong receiver can refuse them. And the controllers find
// the new addresses of servers that have moved.
//
// This check does not authenticate the other server. Package clusterkey does that.
package identity
