// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package topicplace chooses the broker groups of a new topic. Tools, the Kafka endpoint and name servers use it, each
// with what it knows about the groups. It sends no requests.
//
// A topic on every group of a large cluster would make routes, metadata and the connections of its clients grow with
// the cluster. So it gets a few groups, whose masters are in different racks.
//
// RocketMQ has no counterpart: its tools create a topic on all masters of a cluster, or on one.
package topicplace
