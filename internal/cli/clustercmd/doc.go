// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clustercmd implements the commands that operate a cluster as a whole.
//
//   - "cluster" describes the servers, elects masters, moves replicas, removes servers and finishes upgrades.
//   - "broker clean", "broker drain" and "broker promote" act on a running broker.
//   - "mirror" manages a cluster at a second site that copies the messages of the first site.
//   - "migrate" checks whether a RocketMQ cluster can move to Goddard.
//   - "listener" manages the addresses that clients in other networks use to connect to the cluster.
//   - "debug" collects the information for a bug report.
package clustercmd
