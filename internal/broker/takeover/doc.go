// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package takeover checks whether a replica or a mirror has all the messages of its master. The check runs before a
// planned switch makes the replica or mirror the new master. A mirror is a broker that copies a master in another
// cluster.
//
// The check for missing messages is registered as a state.Table, so State.Compare runs it together with the checks of
// the broker's other data. The master may be a Java broker or run an earlier release of Goddard: the check sends only
// requests that these brokers also serve.
//
// RocketMQ has nothing like this package.
package takeover
