// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package auth authenticates callers and decides what they may do (RocketMQ: the modules acl and auth).
//
// A User has keys, a role and entries. An Entry allows or denies actions on resources. A role is a predefined list of entries. Users come
// from the cluster's metadata (Directory) and from RocketMQ's plain_acl.yml (PlainFiles).
//
// A Guard holds the rules of a process: all users, compiled for fast checks. It replaces them as a whole. Each request is one Check. The
// Guard remembers which rights a connection has used for requests that last, such as held pulls, and closes the connection when one of
// these rights ends. Without access control there is no Guard.
package auth
