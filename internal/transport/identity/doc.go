// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package identity checks which server a new connection has reached.
//
// A host name leads to the wrong server while DNS has an old address that another server has got since. Such a connection would work, and so
// would never be replaced. Therefore a server that connects to a member of its cluster by name first asks for the id (GET_SERVER_IDENTITY).
//
//   - confirmed: the expected server has answered.
//   - refused: another server has answered, which does not advertise the name. The attempt fails like one to a server that is down.
//   - unconfirmed: all other cases, such as an older release, a replaced server, or a caller without a controller. The connection is used, and
//     is closed if the name turns out to have another address.
//
// A connection to an IP address is not checked here, because another attempt would reach the same server. For these, requests name the
// cluster, controller or broker group that they are meant for, and the controllers find the new addresses.
//
// This is no authentication, see package clusterkey.
package identity
