// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package quota limits what a user may send and read, how many connections a user has, and the traffic of a topic.
//
// The quotas are in the metadata of the cluster. Each server applies them by itself, to the requests that it serves.
//
//   - subject: the user or the topic that a quota is for
//   - default quota: has the name "*", and applies to each user or topic that has no quota of its own
//
// RocketMQ has no quotas. See docs/operate/quotas.md.
package quota
