// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package takeover checks whether a replica or a mirror has all the messages of its master. The check runs before a
// planned switch makes the replica or mirror the new master. A mirror is a broker that copies a master in another
// cluster.
//
// The caller of the check is state.State.Compare. That method goes through all registered values of the type
// state.Table, and calls the function in their field Compare. So this package wraps its check in a state.Table,
// although it has no data to store. Queues.Table returns that wrapper.
//
// The master may be a Java broker or run an earlier release of Goddard. The check sends only requests that these
// brokers also serve.
//
// RocketMQ has nothing like this package.
package takeover
