// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package takeover checks whether a broker has all the messages of the master that it copies. The check runs before a
// planned switch, in which the broker replaces that master. The broker is either a slave, or belongs to a mirror (a
// standby cluster).
//
// The type Queues implements the check, by comparing the offset ranges of the queues at the two brokers.
// The type Waiting covers the messages that are in no such queue yet, such as timed ones.
//
// A Goddard master gives the ranges of many topics in one response. A Java broker is asked for each topic: see
// state.RangesAt.
//
// RocketMQ has nothing like this package.
package takeover
