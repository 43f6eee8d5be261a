// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package auth authenticates callers and decides what they may do. It corresponds to RocketMQ's modules acl and auth.
//
// A User has credentials (an access key and a secret key), a role and a list of entries. Each Entry allows or denies
// some actions on some resources. A role is a predefined list of entries.
//
// Users are defined in one of two places:
//   - The cluster's metadata. A Directory reads and changes these users.
//   - RocketMQ's file plain_acl.yml. PlainFiles holds its location.
//
// A Guard holds all users of a process and their rights, in a form that is fast to check. When a user changes, the
// Guard replaces this data atomically. For each request, the Guard creates a value of the type Check, which decides
// whether the request is allowed.
//
// Some requests keep running long after their rights were checked. For example, a pull may wait at the broker for new
// messages. For each connection, the Guard remembers the rights that such requests needed. If the user loses one of
// these rights, the Guard closes the connection.
//
// A process creates a Guard only if access control is turned on.
package auth
