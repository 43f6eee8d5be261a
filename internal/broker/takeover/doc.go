// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package takeover checks whether a replica or a mirror has all the messages of its master. The check runs before a
// planned switch makes the replica or mirror the new master. A mirror is a broker that copies a master in another
// cluster.
//
// Other checks run before a switch too, such as a comparison of the two brokers' settings. The method
// state.State.Compare runs them all, and each check must be registered with it as a state.Table. For this purpose,
// Queues.Table returns a state.Table that holds no data, only this package's check.
//
// The master may be a Java broker or run an earlier release of Goddard. The check sends only requests that these
// brokers also serve.
//
// RocketMQ has nothing like this package.
package takeover
