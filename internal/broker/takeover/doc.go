// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package takeover checks whether a replica or a mirror has all the messages of its master. The check runs before a
// planned switch makes the replica or mirror the new master. A mirror is a broker that copies a master in another
// cluster.
//
// Before a switch, the broker calls the Compare function of each table that is registered with package state. This
// package has no data to register. But Queues.Table returns a state.Table with only a Compare function, so that the
// check of the messages runs together with the others.
//
// The master may be a Java broker or run an earlier release of Goddard. The check sends only requests that these
// brokers also serve.
//
// RocketMQ has nothing like this package.
package takeover
