// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package takeover checks whether a replica or a mirror has all the messages of its master. The check runs before a
// planned switch makes the replica or mirror the new master. A mirror is a broker that copies a master in another
// cluster.
//
// Before a switch, the broker checks each part of its state, by calling the Compare function of every registered
// state.Table. To be called in the same way, this package's check is wrapped in a state.Table (see Queues.Table). That
// table holds no data, and has no callback other than Compare.
//
// The master may be a Java broker or run an earlier release of Goddard. The check sends only requests that these
// brokers also serve.
//
// RocketMQ has nothing like this package.
package takeover
