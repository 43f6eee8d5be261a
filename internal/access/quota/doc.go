// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package quota limits how much a user may send and read, how many connections a user may have, and how much
// traffic a topic or a namespace may have.
//
// The quotas are stored in the metadata of the cluster. Each server applies them independently, to the requests
// that it serves. So a client that spreads its requests over three servers can get three times its quota.
//
// The package uses these terms:
//   - The subject of a quota is the user, the topic or the namespace to which the quota applies.
//   - A default quota has the name "*". It applies to each user or topic that has no quota of its own.
//
// RocketMQ has no quotas. See docs/operate/quotas.md.
package quota
